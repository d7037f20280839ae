using System.Net;
using OrleansKv.Cluster.Catalog;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Restarts;

[Trait("Part", "slow")]
public sealed class OldCopyTests(ITestOutputHelper output) : ServedClusterTest(output)
{
    private static readonly string[] Buckets = ["plain", "lww"];
    private static readonly string[] Deleted = PathsOf("deleted"), Kept = PathsOf("kept");

    [Fact]
    public async Task A_node_on_a_copy_from_before_a_reaping_brings_nothing_back_and_a_risky_removal_needs_consent()
    {
        await StartReapingSoonAsync();
        await Apis[0].PutAsync("buckets/lww", new { conflict = "lww" });
        foreach (var path in Deleted.Concat(Kept)) await Apis[0].AwaitPutAsync($"{path}?w=all&sloppy=false", "value");
        var (old, copy) = (Nodes[1], $"{Nodes[1].Store}-copy");
        await old.StopAsync();
        await new ChildProgram("cp", "-a", old.Store, copy).SucceedAsync();
        await old.StartAsync();
        await AwaitWholeAsync();
        foreach (var path in Deleted) await Apis[0].DeleteAsync($"{path}?w=all&sloppy=false");
        await AwaitReapedAsync(Deleted.Length);

        // The others have restarted, and the old node takes a write before it meets them.
        await Task.WhenAll(Nodes.Select(static node => node.KillAsync()));
        Directory.Delete(old.Store, recursive: true);
        Directory.Move(copy, old.Store);
        old.Launch();
        await ProcessCluster.EventuallyAsync("it listens", async () => await ProcessCluster.StatusAsync(old.Http) is not null);
        await Apis[1].AwaitPutAsync("buckets/lww/keys/new?w=1", "value");
        await Task.WhenAll(Nodes[0].StartAsync(), Nodes[2].StartAsync());
        await RunAsync(0, "status", "--wait-healthy");
        foreach (var api in Apis)
        {
            foreach (var path in Deleted) Assert.Equal(HttpStatusCode.NotFound, await api.StatusAsync($"{path}?r=all"));
            foreach (var path in Kept.Append("buckets/lww/keys/new"))
                Assert.Equal(HttpStatusCode.OK, await api.StatusAsync($"{path}?r=all"));
        }

        Assert.Contains($"has removed the reaped values of {Deleted.Length} keys", Log, StringComparison.Ordinal);
        await RemoveAtRiskAsync();
    }

    [Fact]
    public async Task Clusters_that_parted_before_a_reaping_are_linked_again_only_with_consent()
    {
        await StartReapingSoonAsync();
        await Apis[0].AwaitPutAsync("buckets/shared/keys/k", "value");
        await Apis[0].AddLinkAsync("shared", Far);
        await Far.AwaitAsync("buckets/shared/keys/k", "value");
        await Apis[0].DeleteAsync("replication/links/shared");
        await Apis[0].DeleteAsync("buckets/shared/keys/k?w=all");
        await AwaitReapedAsync(1);

        foreach (var (source, target) in new[] { (Apis[1], Far), (Far, Apis[1]) })
        {
            var link = new { name = "again", to = new[] { target.Url }, buckets = new List<string> { "shared" } };
            Assert.Contains("--allow-revive", (await source.SendAsync(HttpMethod.Post, "replication/links", link)).Body);
        }

        await Kv("replicate", "add", "again", "--to", $"{Far.Url}", "--buckets", "shared", "--allow-revive").SucceedAsync();
        await Far.AddLinkAsync("shared", Apis[0]);
    }

    private Task StartReapingSoonAsync()
    {
        foreach (var node in Nodes)
        {
            foreach (var setting in new[] { "Reaping__Interval", "Reaping__ConfirmedFor", "Handoff__MaxAge" })
                node.Settings[$"Kv__{setting}"] = "00:00:01";
            node.Settings["Kv__Reaping__Grace"] = "00:00:02";
        }

        return StartAllAsync(released: null);
    }

    private Task AwaitReapedAsync(int keys) =>
        ProcessCluster.EventuallyAsync("all are reaped", async () => (await Task.WhenAll(Nodes.Select(ReapedAsync))).Sum() >= keys);

    private async Task RemoveAtRiskAsync()
    {
        await Apis[0].PutAsync("buckets/single", new { n = 1 });
        await Nodes[2].KillAsync();
        await ProcessCluster.EventuallyAsync(
            "it asks first", async () => (await Kv("node", "remove", "node-3", "--now").RunAsync()).Error.Contains("Add --yes"));
        Assert.Matches(@"may lose acknowledged writes(?s:.+)single +\d+ +0", await Kv("node", "remove", "node-3").SucceedAsync());
        Assert.Contains("Add --yes", (await Kv("node", "commit").RunAsync()).Error, StringComparison.Ordinal);
        Assert.Contains("is committed", await Kv("node", "commit", "--yes").SucceedAsync(), StringComparison.Ordinal);
    }

    private ChildProgram Kv(params string[] words) =>
        new(["dotnet", ProcessCluster.Program("Tool", "kv"), .. words, "--url", $"{Apis[0].Url}"]);

    private static string[] PathsOf(string name) =>
        [.. from bucket in Buckets from key in Enumerable.Range(0, 5) select $"buckets/{bucket}/keys/{name}-{key}"];

    private static async Task<int> ReapedAsync(ServedNode node) => (await node.Http.GetStringAsync("metrics")).Split('\n')
        .Where(static line => line.StartsWith("kv_reaped_total", StringComparison.Ordinal))
        .Sum(static line => int.Parse(line.Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture));
}
