using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Deletions;
using OrleansKv.Ring;

namespace OrleansKv.Cluster;

/// <summary>Buckets in a cluster with fewer nodes than the default N.</summary>
public sealed class SmallClusterTests
{
    private static readonly BucketProperties Defaults = new CoordinationOptions().DefaultBucket;

    [Fact]
    [Trait("Part", "long")]
    public async Task Buckets_from_one_node_get_all_copies_when_the_cluster_grows_or_are_named()
    {
        await using var kv = await StartAsync();
        kv.EntersByFirstNode = true;
        var kinds = Enum.GetValues<Consistency>();
        foreach (var kind in kinds)
        {
            var read = (await kv.Coordinator.GetBucketAsync($"{kind}", default)).Properties!;
            Assert.Null((await kv.Coordinator.PutBucketAsync($"{kind}", read with { Consistency = kind }, default)).Error);
            for (var i = 0; i < 10; i++) Assert.Null((await kv.PutAsync(($"{kind}", $"k{i}"), "v")).Error);
        }

        Assert.Null((await PutAsync(kv, "single", Defaults with { N = 1 })).Error);
        await kv.RestartAsync("Silo_1");
        await kv.RestartAsync("Silo_2");
        var plan = await kv.CarryOutAsync(new RingChange(RingChangeKind.Join, "Silo_1"), new RingChange(RingChangeKind.Join, "Silo_2"));
        Assert.Equal(new("single", 1), Assert.Single(plan.FewerCopies!.Value));
        Assert.Equal(new("single", 1), Assert.Single((await kv.Cluster.GetNodesAsync()).FewerCopies!.Value));
        foreach (var kind in kinds)
        {
            for (var i = 0; i < 10; i++)
                Assert.Equal(3, (await kv.LocateAsync(($"{kind}", $"k{i}"))).Replicas.Count(static each => each.Siblings == 1));
        }
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task Buckets_with_one_copy_get_three_when_their_n_is_raised()
    {
        await using var kv = await KvTestCluster.StartAsync(3, static options => options with { Ring = KvTestCluster.SmallRing });
        kv.EntersByFirstNode = true;
        var kinds = Enum.GetValues<Consistency>();
        foreach (var kind in kinds)
        {
            Assert.Null((await PutAsync(kv, $"{kind}", Defaults with { N = 1, Consistency = kind })).Error);
            for (var i = 0; i < 10; i++) Assert.Null((await kv.PutAsync(($"{kind}", $"k{i}"), "v")).Error);
            var rising = (await PutAsync(kv, $"{kind}", Defaults with { Consistency = kind })).Properties!;
            Assert.Equal((1, 3), (rising.N, rising.RaisingTo));
        }

        foreach (var kind in kinds)
        {
            await Eventually.TrueAsync(
                async () => (await kv.Coordinator.GetBucketAsync($"{kind}", default)).Properties is { N: 3, RaisingTo: null }, "n is 3");
            for (var i = 0; i < 10; i++)
                Assert.Equal(3, (await kv.LocateAsync(($"{kind}", $"k{i}"))).Replicas.Count(static each => each.Siblings == 1));
        }

        Assert.Null((await kv.Cluster.GetNodesAsync()).FewerCopies);
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task Callers_that_make_a_bucket_linearizable_at_once_end_with_the_highest_n()
    {
        await using var kv = await KvTestCluster.StartAsync(3, static options => options with { Ring = KvTestCluster.SmallRing });
        var wanted = BucketLookup.Linearizable;

        var results = await Task.WhenAll(Enumerable.Range(0, 8).Select(
            i => kv.Coordinator.PutBucketAsync("b", wanted with { N = 2 + (i % 2) }, default).AsTask()));

        // Either 3 is first, and 2 is refused. Or 2 is first, and then rises.
        Assert.All(results.Where(static (_, i) => i % 2 == 1), static result => Assert.Null(result.Error));
        Assert.All(results.Where(static (_, i) => i % 2 == 0), static result =>
            Assert.True(result.Error?.Code == KvErrorCode.BucketInUse || result.Properties?.N == 2, $"{result}"));
        await Eventually.TrueAsync(async () => (await kv.Coordinator.GetBucketAsync("b", default)).Properties == wanted, "n is 3");
    }

    [Fact]
    public async Task What_programs_asked_of_one_node_with_the_lowered_default_still_works()
    {
        await using var kv = await StartAsync();
        foreach (var kind in Enum.GetValues<Consistency>())
        {
            var wanted = Defaults with { Consistency = kind };
            foreach (var n in new[] { 1, 3 })
            {
                var bucket = $"{kind}-{n}";
                Assert.Null((await PutAsync(kv, bucket, wanted with { N = n })).Error);
                Assert.Null((await kv.PutAsync((bucket, "k"), "v", w: 1)).Error);
                Assert.Equal(n, (await PutAsync(kv, bucket, wanted, BucketFields.Consistency)).Properties?.N);
                Assert.Equal(n, (await PutAsync(kv, bucket, wanted with { N = 1 })).Properties?.N);
                Assert.Equal(n, (await kv.Coordinator.PutBucketAsync(bucket, wanted, default)).Properties?.N);
            }

            Assert.Equal(3, (await PutAsync(kv, $"{kind}-1", wanted)).Properties?.RaisingTo);
        }
    }

    [Fact]
    public async Task Strong_quorums_that_fit_only_one_node_get_one_copy_and_are_named()
    {
        await using var kv = await StartAsync();
        var wanted = Defaults with { Consistency = Consistency.Strong, R = 1, W = 1 };
        Assert.Equal(KvErrorCode.InvalidArgument, (await PutAsync(kv, "b", wanted)).Error?.Code);
        Assert.Equal(1, (await PutAsync(kv, "b", wanted, BucketFields.Consistency | BucketFields.R | BucketFields.W)).Properties?.N);
        Assert.Equal(new("b", 1), Assert.Single((await kv.Cluster.GetNodesAsync()).FewerCopies!.Value));
    }

    [Fact]
    public async Task One_node_promises_no_second_copy()
    {
        await using var kv = await StartAsync();
        Assert.Null((await PutAsync(kv, "b", Defaults with { R = 1, W = 1 })).Error);
        foreach (var wanted in new[] { Defaults with { N = 4 }, Defaults with { R = 2 }, Defaults with { W = 2 } })
            Assert.Contains("cluster's 1 nodes", (await PutAsync(kv, "b", wanted)).Error?.Detail);
        Assert.Equal(KvErrorCode.InvalidArgument, (await kv.PutAsync(("b", "k"), "v", w: 2)).Error?.Code);
    }

    [Fact]
    public async Task A_dropped_linearizable_bucket_with_one_copy_is_named_once_it_is_written_again()
    {
        await using var kv = await StartAsync();
        Assert.Null((await PutAsync(kv, "b", BucketLookup.Linearizable with { N = 1 })).Error);
        Assert.Null((await kv.Grains.GetGrain<IDeletionGrain>(0).StartAsync("b", DeletionScope.Bucket, null)).Error);
        Assert.Null((await kv.Cluster.GetNodesAsync()).FewerCopies);
        Assert.Null((await kv.PutAsync(("b", "k"), "v")).Error);
        await Eventually.TrueAsync(async () => (await kv.Cluster.GetNodesAsync()).FewerCopies is [("b", 1)], "the bucket is named");
    }

    private static Task<KvTestCluster> StartAsync() => KvTestCluster.StartAsync(1, static options => options with
    {
        Ring = KvTestCluster.SmallRing,
        Handoff = options.Handoff with { DropDelay = TimeSpan.FromMilliseconds(500), MaxSlowdown = 1 },
        AntiEntropy = options.AntiEntropy with { MaxSlowdown = 1 },
    });

    private static async Task<BucketResult> PutAsync(
        KvTestCluster kv, string bucket, BucketProperties values, BucketFields given = BucketFields.All) =>
        (await kv.Coordinator.ChangeBucketAsync(bucket, new(values, given) { Replaces = true }, default)).Result;
}
