using OrleansKv.Coordination.Catalog;
using OrleansKv.Membership;
using OrleansKv.Ring;
using OrleansKv.Simulation.World.Disk;
using OrleansKv.Storage;
using OrleansKv.Storage.Log;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>The marks by which peers notice an old store: what they cost, and when they must stay silent.</summary>
public sealed class MarkTests
{
    [Fact]
    public Task An_idle_cluster_stops_writing_marks() => Scenario.RunAsync(3, kv =>
    {
        kv.Write(0, Scenario.Put("b", 1));
        kv.Pass(10);
        var stored = kv.Nodes.Select(static node => node.Service<NodeMarks>().Stored).ToList();
        kv.Pass(120);
        Assert.All(kv.Nodes, (node, i) => Assert.Same(stored[i], node.Service<NodeMarks>().Stored));
        Assert.Equal(MarkOf(kv, 0), stored[1]!.Peers["n0"]);
    });

    [Theory]
    [InlineData(false, 1, 20)]
    [InlineData(true, 0, 0)]
    public Task Many_writes_share_a_mark_and_unsynced_ones_need_none(bool isRelaxed, int least, int most) => Scenario.RunAsync(3, kv =>
    {
        kv.Pass(10);
        var before = MarkOf(kv, 0).Position;
        for (var i = 0; i < 200; i++) kv.Write(0, Scenario.Put("b", i));
        Assert.InRange(MarkOf(kv, 0).Position - before, least, most);
    }, store: new() { Fsync = isRelaxed ? FsyncPolicy.Never : FsyncPolicy.Always });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_restart_keeps_its_epoch_only_if_all_members_answer(bool isOneDead) => Scenario.RunAsync(3, kv =>
    {
        var before = kv.Nodes[0].Service<INodeStore>().Actor;
        kv.Run(kv.Nodes[0].StopAsync);
        if (isOneDead) kv.Nodes[2].Kill(isHostGone: true);
        kv.Run(kv.Nodes[0].StartAsync);
        Assert.True(Counts(kv, 0));
        for (var i = 0; i < 20; i++) kv.Write(0, Scenario.Put("b", i));
        Assert.Equal(isOneDead, kv.Nodes[0].Service<INodeStore>().Actor != before);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task No_power_loss_passes_for_a_snapshot(bool isRelaxed) => Scenario.RunAsync(3, kv =>
    {
        // It returns with a mark from before the runs that the node remembers.
        kv.Nodes[2].Kill();
        var modes = Enum.GetValues<PowerLossMode>();
        for (var i = 0; i <= KeptMarks.MaxRuns; i++)
        {
            kv.Write(0, Scenario.Put("b", i) with { W = 1 });
            kv.Nodes[0].Kill();
            kv.Nodes[0].Disk.LosePower(modes[i % modes.Length]);
            kv.Run(kv.Nodes[0].StartAsync);
            Assert.False(IsOld(kv, 0));
        }

        kv.Run(kv.Nodes[2].StartAsync);
        Assert.False(IsOld(kv, 0));
    }, store: new() { Fsync = isRelaxed ? FsyncPolicy.Never : FsyncPolicy.Always });

    [Theory]
    [InlineData(KeptMarks.MaxRuns - 1, false)]
    [InlineData(KeptMarks.MaxRuns, true)]
    public void A_lost_mark_is_recognized_for_a_bounded_number_of_starts(int starts, bool passes)
    {
        var marks = new KeptMarks().Begin(0);
        var lost = marks.Advance().MarkOf("disk");
        for (var i = 1; i <= starts; i++) marks = marks.Begin(i).Advance();
        Assert.Equal(passes, marks.HasPassed(lost));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task An_old_store_has_no_plain_records_and_no_vote_on_the_ring_until_it_is_refilled(bool isCopy) => Scenario.RunAsync(3, kv =>
    {
        kv.Pass(5);
        var files = kv.Nodes[0].Disk.Copy(keepsStamps: !isCopy);
        kv.MakeBucket("b", Scenario.Plain with { Changes = true });
        kv.Pass(1);
        kv.Nodes[0].Kill();
        kv.Nodes[2].Kill();
        kv.Nodes[0].Disk.Restore(files);
        kv.Run(kv.Nodes[0].StartAsync);
        kv.Pass(30);
        Assert.False(Counts(kv, 0));
        Assert.NotNull(kv.At(1, static node => node.Coordinator.PutBucketAsync("b", Scenario.Plain, default)).Error);
        var vote = kv.At(1, static node => node.Service<IGrainFactory>().GetGrain<IRingAgreementGrain>("n0")
            .PromiseAsync(node.Service<RingAgreement>().State, new RingBallot(1_000_000, "n1")));
        Assert.Contains("older", vote.Refusal, StringComparison.Ordinal);

        kv.Run(kv.Nodes[2].StartAsync);
        kv.Pass(30);
        kv.Nodes[0].Kill();
        kv.Nodes[2].Kill();
        kv.Run(kv.Nodes[0].StartAsync);
        Assert.True(Counts(kv, 0));
    });

    [Fact]
    public Task A_peer_keeps_its_proof_until_the_old_store_has_recorded_the_finding() => Scenario.RunAsync(3, kv =>
    {
        var snapshot = kv.Nodes[0].Disk.TakeSnapshot();
        kv.Write(0, Scenario.Put("b", 1));
        kv.Pass(1);
        var links = kv.LinksAround(static node => node == 0);
        links.ForEach(static link => link.Cut());
        kv.Nodes[0].Kill();
        kv.Nodes[2].Kill();
        kv.Nodes[0].Disk.Revert(snapshot);
        kv.Run(kv.Nodes[0].StartAsync);
        kv.Nodes[0].Disk.IsFull = true;
        links.ForEach(static link => link.Mend());
        kv.Pass(20);
        Assert.True(IsOld(kv, 0));

        kv.Nodes[0].Kill();
        kv.Nodes[0].Disk.IsFull = false;
        kv.Run(kv.Nodes[0].StartAsync);
        Assert.True(IsOld(kv, 0));
    });

    private static StoreMark MarkOf(Scenario kv, int node) => kv.Nodes[node].Service<NodeMarks>().Own!;

    private static bool IsOld(Scenario kv, int node) => kv.Nodes[node].Service<RangeCompleteness>().IsOld;

    private static bool Counts(Scenario kv, int node) =>
        kv.Nodes[node].Service<RangeCompleteness>().CompleteUpTo(0, kv.Nodes[node].Service<CurrentRing>().Snapshot.VersionOf(0)) >= 3;
}
