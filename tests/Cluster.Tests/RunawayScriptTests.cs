using System.Diagnostics;
using Xunit.Abstractions;
using static OrleansKv.Cluster.RedisPortTests;

namespace OrleansKv.Cluster;

[Trait("Part", "slow")]
public sealed class RunawayScriptTests(ITestOutputHelper output)
{
    private const string Count = "return redis.call('incr',KEYS[1])", CountSha1 = "6f5ade10a69975e903c6d07b10ea44c6382381a5";

    private static readonly string[] Runaways =
    [
        "while true do end",
        "return string.rep('x', 2^31 - 1)",
        "local function f() return 1 + f() end return f()",
        "return string.find(string.rep('a', 300), string.rep('a*', 30) .. 'b')",
        "local t = {} for i = 1, 1e9 do t[i] = string.rep('x', 1e5) .. i end",
        "local t = {string.rep('x', 1e5)} for i = 1, 40 do t = {t, t} end return t",
    ];

    [Fact]
    public async Task Other_keys_answer_while_runaway_scripts_fail_and_a_loaded_script_outlives_restarts()
    {
        var port = TestPorts.Free(3);
        var cluster = new ProcessCluster { Size = 3, Clustering = ["--redis", $"{port}"], HeapBytes = 512_000_000 };
        await cluster.InitializeAsync();
        try
        {
            await ProcessCluster.EventuallyAsync("it is written", async () => await CallAsync(port, "SET a 1") == "+OK");
            await cluster.DoAsync("kill", "node-3");
            await ProcessCluster.EventuallyAsync("it is loaded", async () => await CallAsync(port, $"SCRIPT LOAD \"{Count}\"") == "$40");
            for (var node = 3; node >= 1; node--)
            {
                await cluster.DoAsync("restart", $"node-{node}");
                await cluster.AwaitWholeAsync();
                Assert.Equal(":1", await CallAsync(port + node - 1, $"EVALSHA {CountSha1} 1 restart{node}"));
            }

            for (var kind = 0; kind < Runaways.Length; kind++) output.WriteLine(await RunAwayAsync(port, kind));
            var flood = Task.WhenAll(Enumerable.Range(0, 50).Select(async client =>
            {
                for (var i = 0; i < 3; i++) await RunAwayAsync(port + (client % 3), (3 * client) + i);
            }));
            var times = new List<long>();
            for (var i = 0; !flood.IsCompleted; i++)
            {
                var watch = Stopwatch.StartNew();
                Assert.Equal(":2", await CallAsync(port + (i % 3), $"INCR other{i}", $"EVALSHA {CountSha1} 1 other{i}"));
                times.Add(watch.ElapsedMilliseconds);
            }

            await flood;
            times.Sort();
            output.WriteLine($"{times.Count} other keys: median {times[times.Count / 2]} ms, slowest {times[^1]} ms");
            Assert.InRange(times[times.Count / 2], 0, 250);
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    private static async Task<string> RunAwayAsync(int port, int number)
    {
        var reply = await CallAsync(port, $"EVAL \"redis.call('set',KEYS[1],1) {Runaways[number % Runaways.Length]}\" 1 bad{number}");
        Assert.Matches("^-(ERR|UNAVAILABLE) .*changed nothing", reply);
        Assert.Equal(":0", await CallAsync(port, $"EXISTS bad{number}"));
        return reply;
    }
}
