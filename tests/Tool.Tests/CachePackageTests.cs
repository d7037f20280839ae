namespace OrleansKv.Tool;

/// <summary>
/// The cache as users have it: a program as its README has it, built from the packages, on a cluster of processes that the installed tool
/// runs.
/// </summary>
[Collection(BuiltPackages.Name)]
[Trait("Part", "slow")]
public sealed class CachePackageTests(BuiltPackages packages)
{
    private const int Nodes = 3;

    [Fact]
    public async Task An_application_keeps_its_cache_and_its_sessions_while_a_node_dies()
    {
        var readme = new Readme("Libraries/OrleansKv.Caching/README.md");
        var (app, tools) = (Directory.CreateDirectory(Path.Combine(packages.Directory, "CachedApp")).FullName, Path.Combine(packages.Directory, "cache-tool"));
        await packages.RunAsync(packages.Directory, "dotnet", "tool", "install", "--tool-path", tools, "--source", packages.Own, "OrleansKv");
        await packages.RunAsync(app, "bash", "-ec", readme.Blocks("sh")[0]);
        // The front door and each node, then between nodes, for Orleans clients, and for the database.
        var (port, appPort) = (TestPorts.Free((3 * Nodes) + 2), TestPorts.Free());
        await File.WriteAllTextAsync(Path.Combine(app, "Program.cs"), readme.Blocks("csharp")[0].Replace(":8080", $":{port}", StringComparison.Ordinal));
        var run = readme.Blocks("sh")[1].Trim().Replace(":5000", $":{appPort}", StringComparison.Ordinal).Split(' ');

        var (kv, data) = (Path.Combine(tools, "kv"), Directory.CreateTempSubdirectory("kv-cached-"));
        // PostgreSQL, run by another user where this is root, must get to its own directory.
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(data.FullName, (UnixFileMode)Convert.ToInt32("755", 8));
        try
        {
            // What stays keeps the output open, which therefore is no pipe.
            var up = $"{kv} cluster up --detach --nodes {Nodes} --port {port} --silo-port {port + Nodes + 1} --gateway-port {port + (2 * Nodes) + 1} --postgres-port {port + (3 * Nodes) + 1} --data {data.FullName}";
            await packages.RunAsync(data.FullName, "bash", "-c", $"{up} >up.log 2>&1 || {{ cat up.log; exit 1; }}");

            using var browser = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{appPort}") };
            string price;
            await using (await packages.ServeAsync(app, "Application started.", run))
            {
                price = await browser.GetStringAsync("/price/apple");
                for (var visit = 1; visit <= 40; visit++)
                {
                    if (visit == 10) await packages.RunAsync(data.FullName, kv, "cluster", "kill", "node-2", "--data", data.FullName);
                    Assert.Equal($"{visit}", await browser.GetStringAsync("/visits"));
                }
            }

            // Another process has nothing in its own memory.
            await using (await packages.ServeAsync(app, "Application started.", run))
                Assert.Equal(price, await browser.GetStringAsync("/price/apple"));
        }
        finally
        {
            await packages.RunAsync(data.FullName, "bash", "-c", $"{kv} cluster stop --data {data.FullName} >stop.log 2>&1");
            data.Delete(recursive: true);
        }
    }
}
