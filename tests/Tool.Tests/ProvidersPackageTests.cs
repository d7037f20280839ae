using OrleansKv.Testing;

namespace OrleansKv.Tool;

/// <summary>The package with Orleans' providers, used word for word as its README says, but for ports.</summary>
[Collection(BuiltPackages.Name)]
[Trait("Part", "slow")]
public sealed class ProvidersPackageTests(BuiltPackages packages)
{
    [Fact]
    public async Task A_silo_has_a_stream_and_a_journal_as_the_readme_says()
    {
        var readme = new Readme("Libraries/OrleansKv.Providers/README.md");
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { Http = true });
        await packages.RunAsync(packages.Directory, "bash", "-ec", readme.Blocks("sh")[0]);
        var folder = Path.Combine(packages.Directory, "Bank");
        var program = readme.Blocks("csharp")[0]
            .Replace("http://127.0.0.1:8080", cluster.Urls["node-1"].ToString(), StringComparison.Ordinal)
            .Replace("11111", $"{TestPorts.Free()}", StringComparison.Ordinal)
            .Replace("30000", $"{TestPorts.Free()}", StringComparison.Ordinal);
        await File.WriteAllTextAsync(Path.Combine(folder, "Program.cs"), program);

        Assert.Equal("balance: 10\n", await packages.RunAsync(folder, "dotnet", "run"));
        await cluster.KillAsync("node-2");
        Assert.Contains("balance: 20\n", await packages.RunAsync(folder, "dotnet", "run", "--no-build"), StringComparison.Ordinal);
    }
}
