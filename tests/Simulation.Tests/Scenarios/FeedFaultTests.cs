using OrleansKv.Changes;
using OrleansKv.Coordination;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Services.Changes;
using OrleansKv.Simulation.World.Disk;
using OrleansKv.Storage;
using OrleansKv.Storage.Log;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>The change feed while nodes fail, return and change.</summary>
public sealed class FeedFaultTests
{
    [Fact]
    public Task A_power_cut_of_all_nodes_brings_no_gap_and_no_replay() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv);
        feed.Write(0, 100);
        kv.Pass(1);
        feed.Drain();
        var keys = feed.Write(100, 50);
        foreach (var node in kv.Nodes)
        {
            node.Kill();
            node.Disk.LosePower(PowerLossMode.Suffix);
        }
        feed.Restart(0, 1, 2);
        Assert.Equal(keys, feed.Drain().Distinct());
    });

    [Fact]
    public Task Records_that_survive_their_torn_page_are_numbered_again() => Scenario.RunAsync(1, kv =>
    {
        var (feed, node, mirror) = (new FeedSteps(kv, FeedSteps.Fed with { N = 1 }), kv.Nodes[0], new SortedSet<string>());
        var survivors = 0;
        for (var cut = 0; cut < 12; cut++)
        {
            for (var i = 0; i < 4; i++) feed.Write((160 * cut) + (40 * i), 40);
            node.Kill();
            node.Disk.LosePower(PowerLossMode.EachForItself);
            feed.Restart(0);
            survivors += node.Service<INodeStore>().KeysAfterTornWrite().Count();
            mirror.UnionWith(feed.Drain(limit: 1_000).Where(static key => key[0] != '-'));
        }
        Assert.NotEqual(0, survivors);
        feed.Since = null;
        Assert.Equal(feed.Drain(limit: 1_000), mirror);
    }, store: new() { Fsync = FsyncPolicy.Never });

    [Fact]
    public Task A_silent_node_delays_one_page_and_its_repairs_are_no_news() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv);
        feed.Write(0, 20);
        kv.Pass(1);
        kv.Nodes[2].Kill(isHostGone: true);
        feed.Since = null;
        Assert.Equal(FeedSteps.Keys(0, 20), feed.Drain());
        Assert.Null(feed.Read(new(ChangesRequest.Now), within: 100).Error);
        Assert.Equal(feed.Write(20, 100), feed.Drain());
        kv.MakeBucket("b", FeedSteps.Fed);
        kv.MakeBucket("c", FeedSteps.Fed);
        feed.Restart(2);
        Assert.Empty(feed.Drain());
    });

    [Theory]
    [InlineData(Consistency.Eventual)]
    [InlineData(Consistency.Linearizable)]
    public Task Ranges_without_a_quorum_hold_up_no_others_and_come_later(Consistency consistency) => Scenario.RunAsync(5, kv =>
    {
        var feed = new FeedSteps(kv, FeedSteps.Fed with { Consistency = consistency });
        var keys = feed.Write(0, 60);
        kv.Pass(1);
        kv.Nodes[3].Kill();
        kv.Nodes[4].Kill();
        kv.Pass(15);
        var early = feed.Drain().Distinct().ToList();
        // The word of a single replica is not enough. Sloppy writes have a fallback's too.
        Assert.InRange(early.Count, 20, 59);
        var sloppy = feed.Write(100, consistency == Consistency.Eventual ? 30 : 0);
        kv.Pass(1);
        Assert.Equal(sloppy, feed.Drain().Distinct());
        feed.Restart(3, 4);
        Assert.Equal(keys, early.Union(feed.Drain()).Except(sloppy).Order());
    });

    [Fact]
    public Task A_delivered_write_survives_the_only_replica_that_had_it() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv, Scenario.Plain with { Changes = true });
        var range = KeySpace.RangeOf("b", "k", 32);
        var write = new WriteCommand(
            ("b", "k"), ValueChecksum.Create([1], null), CausalContext.Empty, default, null, null, 1,
            DateTimeOffset.MaxValue);
        kv.Pass(10);
        kv.At(2, node => node.Replica(range).WriteAsync(write));
        Assert.Equal(["k"], feed.Drain());
        kv.Nodes[2].Kill();
        Assert.Single(kv.At(0, node => node.Coordinator.GetAsync(new(("b", "k"), null, null), default)).Siblings);
    });

    [Fact]
    public Task Wiped_nodes_replay_nothing_and_expire_a_cursor_only_if_most_go_unread() => Scenario.RunAsync(3, kv =>
    {
        for (var i = 0; i < 40; i++) kv.Write(0, Scenario.Put("b", i));
        kv.Pass(1);
        var feed = new FeedSteps(kv);
        var old = feed.Since;
        foreach (var node in (int[])[1, 2])
        {
            var keys = feed.Write(100 * node, 10);
            kv.Nodes[node].Kill();
            kv.Nodes[node].Wipe();
            feed.Restart(node);
            Assert.Equal(keys, feed.Drain());
        }
        Assert.Equal(KvErrorCode.CursorExpired, feed.Read(new(old)).Error?.Code);
    });

    [Fact]
    [Trait("Part", "slow")]
    public Task Joins_leaves_and_a_removal_replay_nothing_and_keep_the_cursor() => Scenario.RunAsync(4, kv =>
    {
        var feed = new FeedSteps(kv);
        feed.Write(0, 100);
        kv.Pass(1);
        feed.Drain();
        var old = feed.Since;
        feed.ChangeRing(RingChangeKind.Join, 4, 5, 6);
        Assert.Equal(feed.Write(100, 30), feed.Drain());
        kv.Pass(1);
        Assert.Empty(feed.Drain());
        var keys = feed.Write(200, 30);
        feed.ChangeRing(RingChangeKind.Leave, 1, 2, 3);
        Assert.Equal(keys, feed.Drain(limit: 100));
        foreach (var node in kv.Nodes[1..5]) node.Kill();
        kv.Pass(30);
        feed.ChangeRing(RingChangeKind.Remove, 4);
        Assert.Equal(feed.Write(300, 30), feed.Drain());
        Assert.Equal(KvErrorCode.CursorExpired, feed.Read(new(old)).Error?.Code);
    }, spares: 3);

    [Fact]
    public Task A_cursor_of_a_later_ring_is_to_be_retried_and_one_of_another_cluster_has_expired() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv);
        var later = FeedCursor.Read(feed.Since!, "b", 32)! with { RingVersion = 99 };
        Assert.Equal(KvErrorCode.QuorumNotMet, feed.Read(new(later.Write("b"))).Error?.Code);
        var foreign = (later with { Nodes = later.Nodes.Clear() }).With("other", later.Of("n0"));
        Assert.Equal(KvErrorCode.CursorExpired, feed.Read(new(foreign.Write("b"))).Error?.Code);
        Assert.Equal(KvErrorCode.CursorExpired, feed.Read(new((foreign with { RingVersion = 1 }).Write("b"))).Error?.Code);
    });

    [Fact]
    public Task A_node_that_the_reader_never_met_reports_that_the_feed_was_off() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv);
        kv.Nodes[2].Kill();
        feed.Since = feed.Read(new(ChangesRequest.Now)).Next;
        feed.Restart(2);
        kv.MakeBucket("b", Scenario.Plain);
        kv.MakeBucket("b", FeedSteps.Fed);
        kv.Nodes[1].Kill();
        Assert.Equal(KvErrorCode.CursorExpired, feed.Refusal);
    });

    [Fact]
    public Task A_watcher_hears_that_its_node_is_cut_off_or_stops() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv);
        var (cutOff, stopped) = (feed.Watch(at: 2), feed.Watch(at: 1));
        kv.Pass(1);
        kv.LinksAround(static node => node == 2).ForEach(static link => link.Cut());
        Assert.Equal(KvErrorCode.QuorumNotMet, kv.At(0, _ => new ValueTask<ChangePage>(cutOff), within: 15_000).Error?.Code);
        Assert.False(stopped.IsCompleted);
        _ = kv.Nodes[1].StopAsync();
        Assert.NotNull(kv.At(0, _ => new ValueTask<ChangePage>(stopped), within: 100).Next);
    });
}
