using System.Net;
using OrleansKv.Cluster.Catalog;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Restarts;

public sealed class ScrubTests(ITestOutputHelper output) : ServedClusterTest(output)
{
    [Fact]
    [Trait("Part", "slow")]
    public async Task A_scrub_repairs_rot_and_names_the_lost_keys_which_are_errors_until_they_are_written()
    {
        await StartAllAsync(released: null);
        var at = Apis[0];
        Assert.Contains("no pass yet on 3 of 3 nodes", await RunAsync(0, "status"));
        await at.PutAsync("buckets/agreed", new { consistency = "linearizable" });
        await at.PutAsync("buckets/plain/keys/once?w=all", "rotten once");
        await at.PutAsync("buckets/plain/keys/lost?w=all", "rotten everywhere");
        await at.PutAsync("buckets/agreed/keys/lost", "rotten everywhere");
        Assert.Equal("+OK", await RedisAsync("SET lost rotten-everywhere"));
        await RunAsync(0, "status", "--wait-healthy");
        Rot.Flip(Nodes[1].Store, "rotten once");

        Assert.Matches("node-2: .* 1 damaged, 1 repaired, 0 lost", await RunAsync(0, "scrub", "--wait"));
        Assert.Contains("the oldest pass ended", await RunAsync(0, "status"));
        Assert.Contains("kv_scrub_age_seconds{", await Nodes[0].Http.GetStringAsync(new Uri("/metrics", UriKind.Relative)));

        foreach (var node in Nodes) await node.StopAsync();
        foreach (var node in Nodes) Rot.Flip(node.Store, "everywhere");
        await StartAllAsync(released: null);
        await RunAsync(0, "status", "--wait-healthy");
        var (code, said, _) = await ScrubAsync();
        Assert.Equal(1, code);
        Assert.Matches("node-3: .* 3 damaged, 0 repaired, 3 lost", said);
        Assert.Contains("  agreed lost", said);
        foreach (var bucket in (string[])["plain", "agreed"])
        {
            var (status, body) = await at.SendAsync(HttpMethod.Get, $"buckets/{bucket}/keys/lost");
            Assert.Equal(HttpStatusCode.InternalServerError, status);
            Assert.Contains("value-damaged", body);
        }

        Assert.StartsWith("-ERR The value is damaged on all replicas", await RedisAsync("GET lost"));
        Assert.Equal(":1", await RedisAsync("DEL lost"));
        await at.DeleteAsync("buckets/plain/keys/lost?w=all");
        await at.PutAsync("buckets/agreed/keys/lost", 2);
        await Nodes[2].KillAsync();
        (code, said, _) = await ScrubAsync();
        Assert.Equal(6, code);
        Assert.Matches("node-1: .* 0 lost", said);
        Assert.Contains("node-3: not scrubbed", said);
    }

    private Task<string> RedisAsync(string command) => RedisPortTests.CallAsync(Nodes[0].RedisPort, command);

    private Task<(int Code, string Output, string Error)> ScrubAsync() =>
        new ChildProgram("dotnet", ProcessCluster.Program("Tool", "kv"), "scrub", "--wait", "--url", $"{Apis[0].Url}").RunAsync();
}
