using OrleansKv.Catalog;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Services.Rebalancing;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Ring;

public sealed class RecoveryRuleTests
{
    private static readonly BucketProperties Defaults = new CoordinationOptions().DefaultBucket;
    private static readonly RingSnapshot Three = new(1, new HashRing([new("a"), new("b"), new("c")], new RingParameters()));

    [Fact]
    public void Each_bucket_is_at_risk_by_its_own_n_and_w()
    {
        var catalog = CatalogState.Empty.Apply(new CatalogChange
        {
            Buckets = [new("all", Defaults with { W = new(QuorumKind.All, 0) }), new("single", Defaults with { N = 1 })],
        });
        BucketRisk[] expected = [new(null, 0, 128), new("all", 0, 0), new("single", 128 - Three.Ring.HomeReplicaCount("a", 1), 0)];
        Assert.Equal(expected, RemovalRisks.OfBuckets(Three, catalog, Defaults, static node => node != "a", static _ => true));
        Assert.Equal(new(null, 0, 0), RemovalRisks.OfBuckets(Three, catalog, Defaults, static node => node == "c", static _ => true)[0]);
    }

    [Fact]
    public void A_recovery_outranks_all_earlier_versions_and_cannot_be_cancelled()
    {
        var state = RecoveryRules.Decide(Three, new("cluster", 6, 7, "[]"), ["b", "c"], DateTimeOffset.UnixEpoch);
        var ring = new RingSnapshot(state, Three.Ring.Parameters);
        Assert.Equal(["a"], ring.Nodes);
        Assert.Equal(new CatalogRecord("cluster", 7, 1_000_007, "[]"), state.Catalog);
        Assert.All(state.Ranges, static run => Assert.True(run.Version > 1_000_000));
        Assert.Throws<RingChangeRefusedException>(() => RingPlanning.Cancel(ring, state.Plans[^1].Id, DateTimeOffset.UnixEpoch));
    }
}
