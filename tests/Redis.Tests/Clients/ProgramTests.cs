using OrleansKv.Infra;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Clients;

/// <summary>Clients in other languages. <c>./kv test rest</c> installs them; a missing one fails its test.</summary>
[Collection(RedisCluster.Name)]
public sealed class ProgramTests(RedisCluster cluster)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Redis_cli_loads_scans_and_speaks_both_protocols()
    {
        var keys = Enumerable.Range(100, 200).Select(static i => $"cli:{i}").ToList();
        var load = string.Concat(keys.Select(static key => $"*3\r\n$3\r\nSET\r\n$7\r\n{key}\r\n$1\r\nv\r\n"));

        Assert.Contains("errors: 0, replies: 200", (await Cli(0, "--pipe").RunAsync(load)).Output);
        Assert.Equal(keys, (await Cli(1, "--scan", "--pattern", "cli:*").SucceedAsync()).TrimEnd().Split('\n').Order());
        Assert.Equal("1\nv\n", (await Cli(2).RunAsync("HSET cli-user name Ada\nGET cli:100\n")).Output);
        Assert.Equal("1# \"name\" => \"Ada\"\n", await Cli(0, "-3", "--no-raw", "HGETALL", "cli-user").SucceedAsync());
    }

    [Theory]
    [InlineData("/usr/bin/python3", "python/client.py")]
    [InlineData("/usr/bin/python3", "python/django_and_locks.py")]
    [InlineData("node", "node/rate-limits.cjs")]
    [InlineData("node", "node/ioredis.cjs")]
    [InlineData("node", "node/sessions.cjs")]
    [Trait("Part", "long")]
    public async Task A_client_works_with_two_nodes(string runtime, string script)
    {
        await Cli(0, "-e", "FLUSHDB").SucceedAsync();
        if (runtime != "node") runtime = Environment.GetEnvironmentVariable("KV_TEST_PYTHON") ?? runtime;
        var path = RepositoryFiles.PathOf($"tests/Redis.Tests/Clients/{script}");
        var program = new ChildProgram(runtime, path, $"{cluster.PortOf(0)}", $"{cluster.PortOf(1)}")
        {
            Environment = { ["NODE_PATH"] = RepositoryFiles.PathOf("artifacts/redis-clients/node_modules") },
            Timeout = Patience,
        };
        Assert.Equal("done\n", await program.SucceedAsync());
    }

    [Theory, Trait("Part", "slow")]
    [InlineData("/usr/bin/python3", "python/more_libraries.py")]
    [InlineData("node", "node/more-libraries.cjs")]
    public Task More_libraries_work_or_fail_as_the_manual_says(string runtime, string script) =>
        A_client_works_with_two_nodes(runtime, script);

    private ChildProgram Cli(int node, params string[] arguments) =>
        new(["redis-cli", "-h", "127.0.0.1", "-p", $"{cluster.PortOf(node)}", .. arguments]) { Timeout = Patience };
}
