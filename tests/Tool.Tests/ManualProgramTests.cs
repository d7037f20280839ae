namespace OrleansKv.Tool;

/// <summary>Whole programs of the manual, built from the packages. A comment after a <c>WriteLine</c> is what it must print.</summary>
[Collection(BuiltPackages.Name)]
[Trait("Part", "slow")]
public sealed class ManualProgramTests(BuiltPackages packages)
{
    [Theory]
    [InlineData("OrleansKv.Client.Http", "README.md", "docs/start/tutorial.md", "docs/develop/typed-buckets.md")]
    [InlineData("OrleansKv.Client.Http", "docs/develop/changes.md", "docs/develop/partitions.md")]
    [InlineData("OrleansKv.Caching", "Libraries/OrleansKv.Caching/README.md")]
    public async Task A_program_prints_what_its_page_says(string package, params string[] pages)
    {
        var (tool, folder, port) = (await packages.InstallToolAsync(packages.Own), packages.EmptyFolder(), TestPorts.Free());
        await packages.RunAsync(folder, "dotnet", "new", "console");
        await packages.RunAsync(folder, "dotnet", "add", "package", package, "--prerelease");
        await using var up = await packages.ServeAsync(
            packages.EmptyFolder(), "Ctrl-C stops it.", tool, "up", "--nodes", "3", "--store", "memory", "--port", $"{port}");

        var programs = pages.Select(static page => new Readme(page).Blocks("csharp").Where(static code => OutputOf(code) != "")).ToList();
        Assert.All(programs, Assert.NotEmpty);
        foreach (var program in programs.SelectMany(static page => page).Distinct())
        {
            var code = program.Replace(":8080", $":{port}", StringComparison.Ordinal);
            await File.WriteAllTextAsync(Path.Combine(folder, "Program.cs"), code);
            Assert.Equal(OutputOf(program), await packages.RunAsync(folder, "dotnet", "run"));
        }
    }

    private static string OutputOf(string program) => string.Concat(
        from line in program.Split('\n')
        where line.Contains("Console.WriteLine", StringComparison.Ordinal)
        from comment in line.Split("   // ").Skip(1)
        select comment + "\n");
}
