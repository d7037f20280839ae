namespace OrleansKv.Tool;

[Collection(BuiltPackages.Name)]
[Trait("Part", "slow")]
public sealed class ThreeNodesTests(BuiltPackages packages)
{
    [Fact]
    public async Task Three_lines_of_the_tutorial_start_a_cluster_that_keeps_an_import_when_its_node_is_killed()
    {
        var (tool, folder) = (await packages.InstallToolAsync(packages.Own), packages.EmptyFolder());
        // Other addresses of loopback, where the default ports are free.
        var network = $"127.{Random.Shared.Next(1, 255)}.0.";
        var lines = new Readme("docs/start/tutorial.md").Blocks("sh")
            .Single(static block => block.StartsWith("kv serve", StringComparison.Ordinal))
            .Replace("127.0.0.", network, StringComparison.Ordinal).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(3, lines.Length);
        string[] rows = [.. Enumerable.Range(1_000, 1_000).Select(static i => $"key-{i},value {i}")];
        await File.WriteAllLinesAsync(Path.Combine(folder, "in.csv"), ["key,value", .. rows]);

        await using var third = await ServeAsync(lines[2]);
        await using var second = await ServeAsync(lines[1]);
        await using (await ServeAsync(lines[0]))
            await packages.RunAsync(folder, tool, "import", "in.csv", "--bucket", "b", "--url", $"http://{network}1:8080");
        await packages.RunAsync(folder, tool, "export", "b", "--format", "csv", "--file", "out.csv", "--url", $"http://{network}2:8080");

        var exported = (await File.ReadAllLinesAsync(Path.Combine(folder, "out.csv"))).Select(static line => line.Split(',')).ToList();
        var (key, value) = (Array.IndexOf(exported[0], "key"), Array.IndexOf(exported[0], "value"));
        Assert.Equal(rows, exported.Skip(1).Select(row => $"{row[key]},{row[value]}").Order(StringComparer.Ordinal));

        Task<IAsyncDisposable> ServeAsync(string line) =>
            packages.ServeAsync(folder, "Application started.", [tool, .. line.TrimEnd(' ', '&').Split(' ')[1..]]);
    }
}
