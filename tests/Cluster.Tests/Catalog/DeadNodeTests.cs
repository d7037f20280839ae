using System.Diagnostics;
using System.Net;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Catalog;

public sealed class DeadNodeTests(ITestOutputHelper output) : ServedClusterTest(output)
{
    /// <summary>Generous, because a shared machine may be slow.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(15);

    [Fact]
    [Trait("Part", "slow")]
    public async Task All_metadata_can_change_as_soon_as_one_of_three_nodes_is_killed_and_it_agrees_when_it_returns()
    {
        await StartAllAsync(released: null);
        var (at, made) = (Apis[1], new Dictionary<string, string>());
        await Nodes[0].KillAsync();

        await SetAsync("one", new { consistency = "linearizable" });
        await SetAsync("count", new { conflict = "merge", type = "counter" });
        await SetAsync("fed", new { changes = true });
        await SetAsync("two", new { n = 2 });
        Assert.Equal("held", (await TimeAsync("lock", () => RunAsync(2, "lock", "report", "--", "echo", "held"))).Trim());
        Assert.Equal(":1", await TimeAsync("Redis", () => RedisPortTests.CallAsync(Nodes[2].RedisPort, "SELECT 3", "INCR k")));
        await TimeAsync("link", () => at.AddLinkAsync("linked", Far));
        foreach (var bucket in (string[])["one", "fed", "two", "linked"]) await at.PutAsync($"buckets/{bucket}/keys/k", 17);
        await at.PostAsync("buckets/count/keys/k", new { increment = 17 });
        Key = (await TimeAsync("access key", () => at.AddKeyAsync("admin"))).Key;
        await Far.AwaitAsync("buckets/linked/keys/k", "17");

        await Nodes[0].StartAsync();
        var back = Apis[0];
        await back.AwaitAsync("replication/links", "linked");
        Assert.Equal(HttpStatusCode.Unauthorized, await (back with { Key = null }).StatusAsync("buckets/fed/keys/k"));
        Assert.Contains("linearizable", await back.GetAsync("buckets/locks"));
        Assert.Equal(":2", await RedisPortTests.CallAsync(Nodes[0].RedisPort, $"AUTH {Key}", "SELECT 3", "INCR k"));
        foreach (var (path, properties) in made)
            Assert.Equal((properties, "17"), (await back.GetAsync(path), await back.GetAsync($"{path}/keys/k")));

        async Task SetAsync(string bucket, object wanted) =>
            made[$"buckets/{bucket}"] = await TimeAsync($"{wanted}", () => at.PutAsync($"buckets/{bucket}", wanted));
    }

    private async Task<T> TimeAsync<T>(string what, Func<Task<T>> change)
    {
        var watch = Stopwatch.StartNew();
        var result = await change();
        Output.WriteLine($"{what}: {watch.Elapsed.TotalSeconds:0.00} s");
        Assert.InRange(watch.Elapsed, TimeSpan.Zero, Limit);
        return result;
    }
}
