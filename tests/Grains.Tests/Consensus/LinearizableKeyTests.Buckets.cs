using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Consensus;

/// <summary>How a bucket becomes linearizable, on the same cluster.</summary>
public sealed partial class LinearizableKeyTests
{
    private static readonly BucketProperties Linearizable = BucketLookup.Linearizable;

    [Fact]
    public async Task A_linearizable_bucket_may_change_its_ttl_and_never_its_consistency()
    {
        var ((bucket, _), _) = await cluster.NewKeyAsync();

        Assert.Null((await PutBucketAsync(bucket, Linearizable with { Ttl = TimeSpan.FromHours(1) })).Error);
        Assert.Equal(
            KvErrorCode.BucketInUse, (await PutBucketAsync(bucket, Linearizable with { Consistency = Consistency.Strong })).Error?.Code);
        await _kv.PutAsync((bucket, "key"), "value");
        Assert.NotNull((await _kv.GetAsync((bucket, "key"))).Siblings[0].Content.ExpiresAt);
    }

    [Fact]
    public async Task A_bucket_with_keys_stays_as_it_is()
    {
        var key = new ObjectKey(cluster.NewName(), "key");
        await _kv.PutAsync(key, "one");

        Assert.Equal(KvErrorCode.BucketInUse, (await PutBucketAsync(key.Bucket, Linearizable)).Error?.Code);
        await _kv.PutAsync(key, "two");
        Assert.Equal(["one", "two"], await _kv.ValuesAsync(key));
    }

    [Fact]
    public async Task A_replica_refuses_a_plain_write_to_a_linearizable_bucket()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        var write =
            new WriteCommand(key, PutHalf.Content!, CausalContext.Empty, ConflictPolicy.Siblings, null, null, 1, DateTimeOffset.MaxValue);

        Assert.Equal(WriteStatus.NeedsConsensus, (await cluster.ReplicaOf<IKeyRangeGrain>(homes[0], key).WriteAsync(write)).Status);
    }

    [Fact]
    public async Task A_node_ends_a_reservation_that_its_coordinator_has_left()
    {
        var key = new ObjectKey(cluster.NewName(), "key");
        Assert.Null((await _kv.PutAsync((key.Bucket, "other"), "plain")).Error);
        var defaults = _kv.Service<BucketLookup>().Defaults;
        Assert.Null(await _kv.Service<ClusterCatalog>().ChangeAsync(
            state => state.SetBucket(new(key.Bucket), defaults, Linearizable, 1), DateTimeOffset.UtcNow.AddSeconds(20)));

        var put = await _kv.ServiceOf<ICoordinatorGrain>("Silo_1").PutAsync(new PutRequest(key, [1], null, null, null, 3, null), default);

        Assert.Null(put.Error);
    }

    private Task<BucketResult> PutBucketAsync(string bucket, BucketProperties properties) =>
        _kv.Coordinator.PutBucketAsync(bucket, properties, default).AsTask();
}
