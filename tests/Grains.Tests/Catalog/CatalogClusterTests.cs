using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.DataTypes;
using OrleansKv.Membership;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Catalog;

public sealed class CatalogClusterTests
{
    private static readonly BucketProperties Plain = new CoordinationOptions().DefaultBucket;

    [Fact]
    [Trait("Part", "long")]
    public async Task Buckets_of_each_kind_are_made_with_a_node_dead_and_it_agrees_when_it_returns()
    {
        await using var kv = await KvTestCluster.StartAsync(3);
        kv.EntersByNode = "Silo_0";
        await kv.KillAsync("Silo_2");
        BucketProperties[] kinds =
        [
            BucketLookup.Linearizable, Plain with { N = 2 }, Plain with { Changes = true },
            Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Counter },
        ];
        foreach (var (i, kind) in kinds.Index()) Assert.Null((await kv.Coordinator.PutBucketAsync($"{i}", kind, default)).Error);

        await kv.RestartAsync("Silo_2");
        await Eventually.TrueAsync(() => Task.FromResult(kv.ServiceOf<NodeCatalog>("Silo_2").Known.IsCompleted), "it serves");

        Assert.Equal(kinds, kv.ServiceOf<NodeCatalog>("Silo_2").State.Buckets.Values.Select(static each => each.Properties));
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_change_among_ten_thousand_buckets_sends_only_itself()
    {
        var bytes = 0;
        await using var kv = await KvTestCluster.StartAsync(3, configureSilo: (_, silo) => silo.AddIncomingGrainCallFilter(async call =>
        {
            await call.Invoke();
            if (call.Result is CatalogNews news)
                Interlocked.Add(ref bytes, news.Records.Append(news.Agreed.Catalog).Sum(static record => record?.Changes.Length ?? 0));
        }));
        var many = new CatalogChange { Buckets = [.. Enumerable.Range(0, 10_000).Select(static i => new BucketEntry($"{i}", Plain, 1))] };
        Assert.Null(await kv.Service<ClusterCatalog>().ChangeAsync(_ => many, DateTimeOffset.UtcNow.AddMinutes(1)));
        // A request for the defaults succeeds without an entry if no majority answers within the replica time-out.
        var own = Plain with { Ttl = TimeSpan.FromDays(1) };
        var racing = Enumerable.Range(0, 60).Select(
            i => kv.ServiceOf<ICoordinatorGrain>($"Silo_{i % 3}").PutBucketAsync($"raced-{i}", own, default).AsTask());
        Assert.All(await Task.WhenAll(racing), static result => Assert.Null(result.Error));
        var states = Enumerable.Range(0, 3).Select(i => kv.ServiceOf<NodeCatalog>($"Silo_{i}").State);
        await Eventually.TrueAsync(
            () => Task.FromResult(states.All(static state => state.Buckets.Count == 10_060)),
            () => $"all have all buckets: {string.Join(", ", states.Select(static s => $"{s.Buckets.Count} in version {s.Version}"))}");

        bytes = 0;
        Assert.Null((await kv.Coordinator.PutBucketAsync("one", own, default)).Error);

        Assert.InRange(bytes, 1, CatalogChange.Write(many).Length / 10);
    }

    [Fact]
    public async Task A_coordinator_that_missed_a_new_n_hears_of_it_from_the_replicas()
    {
        var isDeaf = false;
        await using var kv = await KvTestCluster.StartAsync(3, configureSilo: (node, silo) => silo.AddIncomingGrainCallFilter(call =>
            isDeaf && (call.InterfaceMethod.Name == nameof(IGossipGrain.ExchangeAsync)
                || (node == "Silo_2" && call.Grain is ICatalogGrain or IRingGrain && call.MethodName != nameof(IRingGrain.FollowAsync)))
                ? throw new IOException("The call was lost.")
                : call.Invoke()));
        (isDeaf, kv.EntersByNode) = (true, "Silo_0");
        Assert.Null((await kv.Coordinator.PutBucketAsync("b", Plain with { N = 1, Consistency = Consistency.Strong }, default)).Error);
        var key = (await kv.FindKeyAsync(static homes => homes[0] == "Silo_0")).Key;
        Assert.Null((await kv.PutAsync(key, "value")).Error);
        Assert.Null(kv.ServiceOf<NodeCatalog>("Silo_2").Find("b"));

        kv.EntersByNode = "Silo_2";

        Assert.Equal(["value"], await kv.ValuesAsync(key));
        Assert.Equal(1, kv.ServiceOf<NodeCatalog>("Silo_2").Find("b")?.Properties?.N);
    }
}
