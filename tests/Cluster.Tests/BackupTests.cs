using System.Diagnostics;
using System.Text.RegularExpressions;

namespace OrleansKv.Cluster;

/// <summary>A backup of the five silos while clients write, brought into a cluster of three.</summary>
[Collection(ProcessCollection.Name)]
public sealed partial class BackupTests(ProcessCluster cluster) : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("orleanskv-backup-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    [Trait("Part", "slow")]
    [Trait("Part", "real")]
    public async Task Every_write_that_was_acknowledged_before_a_backup_began_is_in_the_cluster_that_it_is_restored_into()
    {
        await cluster.AwaitWholeAsync();
        var backup = Path.Combine(_directory.FullName, "backup");
        IReadOnlyCollection<string> acknowledged;
        await using (var load = Load.Start([.. Enumerable.Range(1, ProcessCluster.Nodes).Select(cluster.UrlOf)]))
        {
            await load.AwaitAsync(2_000);
            acknowledged = load.Acknowledged;
            var said = await ProcessCluster.CommandAsync(cluster.FrontDoor, "backup", backup, "--data", cluster.Data);
            Assert.Contains("Backed up 5 nodes", said);
            await load.AwaitAsync(100);
            Assert.Empty(load.Errors);
        }

        using var up = Start("up", "--nodes", "3", "--port", "0", "--data", Path.Combine(_directory.FullName, "data"), "--stop-with-input");
        var url = await FindUrlAsync(up.StandardOutput);
        Assert.Contains("Restored", await ProcessCluster.CommandAsync(url, "restore", backup));
        Assert.InRange(acknowledged.Count, 900, int.MaxValue);
        Assert.Empty(await Load.FindLostAsync(acknowledged, url));
        up.StandardInput.Close();
        await up.WaitForExitAsync();

        // A front door without a node takes it just so, and for the old cluster it is nothing new.
        Assert.Contains("Restored", await ProcessCluster.CommandAsync(cluster.FrontDoor, "restore", backup));
        Assert.Empty(await Load.FindLostAsync(acknowledged, cluster.FrontDoor));
    }

    private static Process Start(params string[] arguments) =>
        new ChildProgram(["dotnet", ProcessCluster.Program("Silo", "OrleansKv.Silo"), .. arguments]).Start(pipeError: false);

    private static async Task<Uri> FindUrlAsync(StreamReader output)
    {
        while (await output.ReadLineAsync() is { } line)
            if (Url().Match(line) is { Success: true } match) return new Uri(match.Groups[1].Value);
        throw new InvalidOperationException("The new cluster has not started.");
    }

    [GeneratedRegex(@"API +(http://[0-9.]+:\d+)/")]
    private static partial Regex Url();
}
