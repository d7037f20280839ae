using System.Net;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Catalog;

/// <summary>Node-3 is down while something changes. Then node-2 loses its disk, and node-1 stops.</summary>
public sealed class ForgetfulNodeTests(ITestOutputHelper output) : ServedClusterTest(output)
{
    private const string Lock = "buckets/one/keys/k";

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_new_disk_and_a_node_that_was_away_refuse_what_only_the_absent_node_knows()
    {
        await StartAllAsync(released: null);
        await Apis[0].AwaitPutAsync("buckets/plain/keys/old?w=all", 1);
        await Apis[2].AwaitAsync("cluster", "\"featureLevel\":3");
        await Nodes[2].StopAsync();
        await Apis[0].AwaitPutAsync("buckets/one", new { consistency = "linearizable" });
        await Apis[0].AwaitPutAsync(Lock, 17);
        await Apis[0].AwaitPutAsync("buckets/plain/keys/missed", 2);
        await ProcessCluster.EventuallyAsync(
            "Redis takes a write", async () => await RedisPortTests.CallAsync(Nodes[0].RedisPort, "SET k 1") == "+OK");

        await ForgetAsync();
        await Task.WhenAll(Apis[1..].Select(static api => FindAsync(api, "buckets/plain/keys/old")));
        string[] reads = [Lock, "buckets", "buckets/one", "buckets/one/keys", "buckets/one/changes", "buckets/plain/keys/missed", "keys"];
        foreach (var (node, api) in Nodes.Zip(Apis).Skip(1))
        {
            await Task.WhenAll(
            [
                .. reads.Select(path => AssertRefusedAsync(api, HttpMethod.Get, path)),
                AssertRefusedAsync(api, HttpMethod.Put, Lock, 99),
                AssertRefusedAsync(api, HttpMethod.Delete, Lock),
                AssertRefusedAsync(api, HttpMethod.Delete, "buckets/plain/keys/missed"),
                AssertRefusedAsync(api, HttpMethod.Post, Lock, new { increment = 1 }),
            ]);
            await api.AwaitAsync("cluster", "may have forgotten");
            Assert.Equal(HttpStatusCode.ServiceUnavailable, await api.StatusAsync("/health/majority"));
            string[] commands = ["GET k", "SET k 9", "DBSIZE", "SCAN 0"];
            var replies = await Task.WhenAll(commands.Select(command => RedisPortTests.CallAsync(node.RedisPort, command)));
            Assert.All(replies, static reply => Assert.StartsWith("-", reply));
            await api.AwaitPutAsync($"buckets/plain/keys/{node.Name}", 3);
        }

        await Nodes[0].StartAsync();
        foreach (var api in Apis) await api.AwaitAsync(Lock, "17");
        await FindAsync(Apis[2], "buckets/plain/keys/missed");
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task They_open_no_bucket_to_a_withdrawn_key_and_still_show_the_cluster_to_an_administrator()
    {
        // With only created keys, the node that loses its disk needs something to prove itself with.
        foreach (var node in Nodes) node.Settings["Kv__Access__PeerKey"] = new string('p', 32);
        await StartAllAsync(released: null);
        await Apis[0].AwaitPutAsync("buckets/plain/keys/old?w=all", 1);
        Key = (await Apis[0].AddKeyAsync("admin")).Key;
        var (id, withdrawn) = await Apis[0].AddKeyAsync("former");
        await Apis[2].AwaitAsync("keys", "former");
        await Nodes[2].StopAsync();
        await Apis[0].DeleteAsync($"keys/{id}");

        await ForgetAsync();
        foreach (var api in Apis[1..])
        {
            await api.AwaitAsync("cluster/nodes", "node-1");
            await api.GetAsync("cluster/plans");
            await AssertRefusedAsync(api with { Key = withdrawn }, HttpMethod.Get, "buckets/plain/keys/old");
            await AssertRefusedAsync(api with { Key = withdrawn }, HttpMethod.Put, "buckets/plain/keys/old", 2);
        }

        await Nodes[0].StartAsync();
        foreach (var api in Apis)
        {
            await FindAsync(api, "buckets/plain/keys/old");
            Assert.Equal(HttpStatusCode.Unauthorized, await (api with { Key = withdrawn }).StatusAsync("buckets/plain/keys/old"));
        }
    }

    /// <summary>A repeated write leaves siblings.</summary>
    private static Task FindAsync(Api api, string path) => ProcessCluster.EventuallyAsync(
        $"{api.Url} has {path}", async () => await api.StatusAsync(path) is HttpStatusCode.OK or HttpStatusCode.MultipleChoices);

    private static async Task AssertRefusedAsync(Api api, HttpMethod method, string path, object? body = null)
    {
        var (status, text) = await api.SendAsync(method, path, body);
        Assert.True(status == HttpStatusCode.ServiceUnavailable, $"{method} {path} at {api.Url}: {status} {text}");
    }

    private async Task ForgetAsync()
    {
        await Task.WhenAll(Nodes[0].KillAsync(), Nodes[1].KillAsync());
        Directory.Delete(Nodes[1].Store, recursive: true);
        await Task.WhenAll(Nodes[1].StartAsync(), Nodes[2].StartAsync());
    }
}
