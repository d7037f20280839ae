using OrleansKv.Access;
using OrleansKv.AntiEntropy;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Membership;
using OrleansKv.Ring;
using OrleansKv.Services.Access;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>Nodes that do not answer, although Orleans has them as active.</summary>
public sealed class SilentNodeTests
{
    /// <summary>Milliseconds: far less than any time-out.</summary>
    private const int Soon = 200;
    private static readonly BucketProperties Last = Scenario.Plain with { Conflict = ConflictPolicy.LastWriteWins };

    public static IEnumerable<object[]> Pairs =>
        from one in Enumerable.Range(0, 5) from other in Enumerable.Range(0, one) select new object[] { one, other };

    [Theory]
    [MemberData(nameof(Pairs))]
    public Task Any_two_of_five_return_and_take_writes_with_access_keys_for_new_buckets(int one, int other) => Scenario.RunAsync(5, kv =>
    {
        var access = new AccessOptions { AdminKey = new string('k', 40) };
        kv.At(0, node => new ValueTask<AccessReply>(node.Service<AccessLookup>().AddAsync(access.Key!)));
        kv.MakeBucket("last", Last);
        foreach (var node in kv.Nodes) node.Kill(isHostGone: true);
        kv.Run(kv.Nodes[one].StartAsync);
        kv.Run(kv.Nodes[other].StartAsync);
        foreach (var at in new[] { other, one })
        {
            Assert.NotNull(kv.At(at, node => node.Service<AccessLookup>().CheckAsync(access.AdminKey)).Key);
            for (var i = 0; i < 8; i++) kv.Write(at, Scenario.Put($"new-{i}", i));
            for (var i = 0; i < 20; i++) kv.Write(at, Scenario.Put("last", i), Soon);
        }
    });

    [Theory]
    [InlineData(3, true, true)]
    [InlineData(5, true, false)]
    [InlineData(5, false, true)]
    public Task Writes_do_not_wait_for_a_node_behind_a_cut_link_and_use_it_again_afterwards(int nodes, bool cutsThere, bool cutsBack) =>
        Scenario.RunAsync(nodes, kv =>
        {
            kv.MakeBucket("last", Last);
            if (cutsThere) kv.Link(0, 1).Cut();
            if (cutsBack) kv.Link(1, 0).Cut();
            for (var i = 0; i < 60; i++)
            {
                kv.Write(0, Scenario.Put("last", i) with { Sloppy = i % 2 == 0 }, i < 10 ? int.MaxValue : Soon);
                kv.Pass(1);
            }

            Assert.Equal(NodeStatus.Up, StatusOf(kv, 1));
            kv.LinksAround(static node => node == 0).ForEach(static link => link.Mend());
            kv.Pass(2);
            Assert.True(kv.Nodes[0].Service<Peers>().IsReachable("n1"));
        });

    [Fact]
    public Task Conditional_writes_pass_over_a_replica_that_freezes_before_it_is_asked_for_the_mint_lock() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Scenario.Plain);
        kv.Nodes[2].Process!.Pause();
        var puts = Enumerable.Range(0, 40).Select(static i => Scenario.Put("b", i) with { Precondition = new(true, []) }).ToList();
        var first = kv.At(0, node => new ValueTask<PutResult[]>(
            Task.WhenAll(puts[..20].Select(put => node.Coordinator.PutAsync(put, default).AsTask()))));
        Assert.All(first, static result => Assert.Null(result.Error));
        kv.Pass(10);
        foreach (var put in puts[20..]) kv.Write(0, put, Soon);
    });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task A_node_that_cannot_reach_some_others_starts_within_five_seconds(int unreachable) => Scenario.RunAsync(5, kv =>
    {
        for (var other = 0; other < unreachable; other++) kv.Link(4, other).Cut();
        kv.Nodes[4].Kill();
        kv.Run(() => Task.FromResult(kv.Nodes[4].StartAsync()));
        kv.Pass(5);
        Assert.True(kv.Nodes[4].IsUp);
    });

    [Fact]
    public Task Nobody_waits_for_a_killed_node_and_it_is_up_as_soon_as_it_has_started_again() => Scenario.RunAsync(3, kv =>
    {
        var toAll = Scenario.Put("b", 0) with { W = 3 };
        kv.Nodes[2].Kill(isHostGone: true);
        kv.Pass(15);
        Assert.Equal(NodeStatus.Down, StatusOf(kv, 2));
        kv.MakeBucket("b", Last, Soon);
        kv.At(0, static node => node.Service<IGrainFactory>().GetGrain<IClusterGrain>(0).GetNodesAsync(), Soon);
        kv.At(0, node => node.Service<IGrainFactory>().GetGrain<IClusterGrain>(0).LocateAsync(toAll.Key, default), Soon);
        kv.At(0, static node => node.Service<IGrainFactory>().GetGrain<IRepairGrain>(0).GetStatusAsync(), Soon);
        var refusal = kv.At(0, node => node.Coordinator.PutAsync(toAll, default), Soon).Error!;
        Assert.Contains("nothing was written", refusal.Detail, StringComparison.Ordinal);

        kv.Run(kv.Nodes[2].StartAsync);
        Assert.Equal(NodeStatus.Up, StatusOf(kv, 2));
        kv.Write(0, toAll, Soon);
    });

    [Fact]
    public Task Dead_nodes_show_as_down_although_no_majority_is_left() => Scenario.RunAsync(3, kv =>
    {
        foreach (var node in kv.Nodes.Skip(1)) node.Kill(isHostGone: true);
        kv.Pass(15);
        Assert.Equal([NodeStatus.Up, NodeStatus.Down, NodeStatus.Down], Enumerable.Range(0, 3).Select(node => StatusOf(kv, node)));
    });

    [Fact]
    public Task A_minority_tells_its_status_without_waiting_for_the_others() => Scenario.RunAsync(5, kv =>
    {
        kv.LinksAround(static node => node < 2).ForEach(static link => link.Cut());
        kv.Pass(15);
        var view = kv.At(0, static node => node.Service<IGrainFactory>().GetGrain<IClusterGrain>(0).GetNodesAsync(), Soon);
        Assert.Equal(2, view.Nodes.Count(static node => node.Report is not null));
    });

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public Task A_killed_member_can_be_removed_even_if_spares_died_with_it(int spares) => Scenario.RunAsync(4, spares: spares, test: kv =>
    {
        kv.Pass(5);
        Assert.NotNull(Stage().Refusal);
        foreach (var node in kv.Nodes[3..]) node.Kill(isHostGone: true);
        kv.Pass(20);
        Assert.Null(Stage().Refusal);

        RingPlanReply Stage() => kv.At(0, static node => node.Plans.StageAsync([new RingChange(RingChangeKind.Remove, "n3")]), Soon);
    });

    [Fact]
    public Task A_killed_member_is_removed_automatically() => Scenario.RunAsync(4, removeAfter: TimeSpan.FromMinutes(10), test: kv =>
    {
        kv.Nodes[3].Kill();
        kv.Pass(630);
        Assert.True(kv.Nodes[0].Service<CurrentRing>().Snapshot.IsRemoved("n3"));
        Assert.False(kv.Nodes[0].Service<ActiveNodes>().IsActive("n3"));
    });

    [Fact]
    public Task Killed_spares_that_gossip_has_forgotten_hold_nothing_up() => Scenario.RunAsync(3, spares: 3, test: kv =>
    {
        foreach (var node in kv.Nodes) node.Kill(isHostGone: true);
        kv.Nodes[0].Wipe();
        kv.Run(() => Task.WhenAll(kv.Nodes[..3].Select(static node => node.StartAsync())));
        kv.Pass(30);
        kv.MakeBucket("b", Scenario.Plain with { Conflict = ConflictPolicy.Merge }, Soon);
        var read = new GetRequest(Scenario.Put("b", 0).Key, 3, null, Sloppy: false);
        Assert.Null(kv.At(0, node => node.Coordinator.GetAsync(read, default)).Error);
    });

    [Fact]
    public Task A_node_that_was_cut_off_may_lag_even_if_no_request_has_missed_it() => Scenario.RunAsync(5, kv =>
    {
        var (services, links) = (kv.Nodes[0].Service<Peers>(), kv.LinksAround(static node => node == 4));
        var replica = services.Replicas.Fallback(0, "n4");
        kv.Pass(5);
        services.MayLag(replica);
        kv.Pass(15);
        Assert.False(services.MayLag(replica));
        links.ForEach(static link => link.Cut());
        kv.Pass(20);
        links.ForEach(static link => link.Mend());
        kv.Pass(5);
        Assert.True(services.MayLag(replica));
    });

    private static NodeStatus StatusOf(Scenario kv, int of) =>
        kv.At(0, static node => node.Service<IGrainFactory>().GetGrain<IClusterGrain>(0).GetClusterAsync()).Nodes[of].Status;
}
