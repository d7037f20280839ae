using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Services.Reaping;
using OrleansKv.Topology.Membership;
using OrleansKv.Versioning;

namespace OrleansKv.Reaping;

/// <summary>An old store with two siblings from before the horizon, and what another home replica holds of the key now.</summary>
public sealed class ReapedRuleTests
{
    private readonly TestReplica _home = new("n1");
    private readonly CausalContext _first;
    private readonly VersionSet _old;

    public ReapedRuleTests()
    {
        _first = _home.Put("first");
        _home.Put("second");
        _old = _home.Set;
    }

    [Fact]
    public void What_no_home_replica_holds_is_removed() => Assert.True(Apply(VersionSet.Empty).IsNothing);

    [Fact]
    public void What_a_home_replica_still_holds_stays()
    {
        _home.Put("third");
        Assert.Same(_old, Apply(_home.Set));
    }

    [Fact]
    public void What_is_left_does_not_remove_a_replaced_version_from_a_replica_that_lacks_its_successor()
    {
        _home.Put("successor", _first);
        var left = Apply(_home.Set);
        Assert.False(left.Context.Contains(_old.Siblings[0].Dot));
    }

    private VersionSet Apply(VersionSet home)
    {
        var horizon = new KeptHorizon { Reached = new(1, long.MaxValue) };
        return new ReapedRule(horizon, "n2").Apply(new ObjectKey("bucket", "key"), _old, [home]);
    }
}
