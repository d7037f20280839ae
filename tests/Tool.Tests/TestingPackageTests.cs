namespace OrleansKv.Tool;

/// <summary>The package with clusters for tests, used word for word as its README says.</summary>
[Collection(BuiltPackages.Name)]
[Trait("Part", "slow")]
public sealed class TestingPackageTests(BuiltPackages packages)
{
    [Fact]
    public async Task A_test_project_kills_a_node_as_the_readme_says()
    {
        var readme = new Readme("Libraries/OrleansKv.Testing/README.md");
        var shell = readme.Blocks("sh");
        await packages.RunAsync(packages.Directory, "bash", "-ec", shell[0]);
        var folder = Path.Combine(packages.Directory, "CartTests");
        await File.WriteAllTextAsync(Path.Combine(folder, "UnitTest1.cs"), readme.Blocks("csharp")[0]);
        Assert.Matches(@"Passed:\s+1\b", await packages.RunAsync(folder, "bash", "-ec", shell[1]));
    }
}
