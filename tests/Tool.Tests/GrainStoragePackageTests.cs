using OrleansKv.Testing;

namespace OrleansKv.Tool;

/// <summary>The package with grain storage, used word for word as its README says, but for ports.</summary>
[Collection(BuiltPackages.Name)]
[Trait("Part", "slow")]
public sealed class GrainStoragePackageTests(BuiltPackages packages)
{
    [Fact]
    public async Task A_silo_keeps_its_grains_as_the_readme_says_also_when_a_node_is_killed()
    {
        var readme = new Readme("Libraries/OrleansKv.GrainStorage/README.md");
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { Http = true });
        await packages.RunAsync(packages.Directory, "bash", "-ec", readme.Blocks("sh")[0]);
        var folder = Path.Combine(packages.Directory, "Visits");
        var program = readme.Blocks("csharp")[0]
            .Replace("http://127.0.0.1:8080", cluster.Urls["node-1"].ToString(), StringComparison.Ordinal)
            .Replace("Clustering()", $"Clustering({TestPorts.Free()}, {TestPorts.Free()})", StringComparison.Ordinal);
        await File.WriteAllTextAsync(Path.Combine(folder, "Program.cs"), program);
        await packages.RunAsync(folder, "dotnet", "build");

        Assert.Equal(Enumerable.Range(1, 10), await VisitsAsync(folder, () => cluster.KillAsync("node-2")));
        Assert.Equal(Enumerable.Range(11, 10), await VisitsAsync(folder, () => cluster.RestartAsync("node-2")));
    }

    /// <summary>Runs the program, and does something in the middle. Returns the visits that it counted.</summary>
    private static async Task<int[]> VisitsAsync(string folder, Func<Task> inTheMiddle)
    {
        const string Begin = "visits: ";
        using var process = new ChildProgram("dotnet", "bin/Debug/net10.0/Visits.dll") { Directory = folder }.Start();
        var error = process.StandardError.ReadToEndAsync();
        var (visits, other) = (new List<int>(), new List<string>());
        while (await process.StandardOutput.ReadLineAsync() is { } line)
        {
            if (!line.StartsWith(Begin, StringComparison.Ordinal))
            {
                other.Add(line);
                continue;
            }
            visits.Add(int.Parse(line[Begin.Length..]));
            if (visits.Count == 4)
                await inTheMiddle();
        }
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, $"It ended with {process.ExitCode}:\n{string.Join('\n', other)}\n{await error}");
        return [.. visits];
    }
}
