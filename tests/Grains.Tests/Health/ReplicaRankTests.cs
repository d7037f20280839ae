using OrleansKv.Coordination;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Membership;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Health;

/// <summary>Whom a coordinator asks, of three home replicas in three zones. It runs on the node of the first.</summary>
public sealed class ReplicaRankTests
{
    private readonly FakeReplicas _replicas = new(5);

    [Theory]
    [InlineData((int)Ailment.DiskWrites, 1)]
    [InlineData((int)Ailment.DiskReads, 1)]
    [InlineData((int)Ailment.None, 1)]
    [InlineData((int)Ailment.Stalls, 0)]
    [InlineData((int)Ailment.Far, 0)]
    public void A_node_with_a_sick_disk_or_a_drain_leaves_its_own_plain_writes_to_another(int cause, int minter)
    {
        Report(0, (Ailment)cause);
        Assert.Equal(minter, Minter(ConflictPolicy.Siblings));
    }

    [Theory]
    [InlineData((int)Ailment.DiskWrites)]
    [InlineData((int)Ailment.Stalls)]
    [InlineData((int)Ailment.Far)]
    public void Writes_that_need_one_order_go_to_the_first_well_replica(int cause)
    {
        Report(0, (Ailment)cause);
        Assert.Equal(1, Minter(ConflictPolicy.LastWriteWins));
    }

    [Fact]
    public void Roles_stay_with_the_first_replica_if_all_are_drained()
    {
        for (var i = 0; i < 3; i++) Report(i, Ailment.None);
        Assert.Equal(0, Minter(ConflictPolicy.LastWriteWins));
    }

    [Fact]
    public void A_replica_that_only_this_node_finds_slow_keeps_its_roles()
    {
        _replicas.Services.CallsTo(_replicas.Homes[1].Node).IsSlow = true;
        Report(0, Ailment.DiskWrites);
        Assert.Equal(1, Minter(ConflictPolicy.LastWriteWins));
    }

    [Theory]
    [InlineData((int)Ailment.Far, true, 0)]
    [InlineData((int)Ailment.Far, false, 1)]
    [InlineData((int)Ailment.DiskWrites, true, 1)]
    public void Only_a_far_replica_still_mints_local_writes_and_only_once_all_know_of_them(int cause, bool areKnown, int minter)
    {
        _replicas.Services.LocalWrites.AreKnown = areKnown;
        Report(0, (Ailment)cause);
        Assert.Equal(minter, Minter(ConflictPolicy.Siblings, new(1, IsLocal: true)));
        Assert.True(_replicas.Services.LocalWrites.AreRecent);
    }

    [Theory]
    [InlineData((int)Ailment.Far, 1, true, false)]
    [InlineData((int)Ailment.Far, 1, false, true)]
    [InlineData((int)Ailment.Stalls, 0, false, false)]
    [InlineData((int)Ailment.Stalls, 1, false, true)]
    public void The_read_before_a_condition_waits_for_a_zone_while_that_may_mint(int cause, long handover, bool hasLocalWrites, bool isDone)
    {
        Report(2, (Ailment)cause, handover, hasLocalWrites);
        var read = QuorumRead.RunAsync(_replicas.Reader, Target(ConflictPolicy.Siblings, new(2)), isForCondition: true);
        foreach (var home in _replicas.Homes[..2]) home.Reads[0].Answer(new(ReadStatus.Found, FakeReplicas.Minted("node-0", 1, "v")));
        Assert.Equal(isDone, read.IsCompleted);
    }

    [Theory]
    [InlineData(0, (int)Ailment.DiskReads, 0)]
    [InlineData(0, (int)Ailment.Stalls, 6)]
    [InlineData(1, (int)Ailment.Stalls, 0)]
    [InlineData(2, (int)Ailment.Far, 0)]
    public void Reads_do_without_a_sick_replica_unless_it_is_their_own_and_its_disk_is_well(int sick, int cause, int asked)
    {
        Report(sick, (Ailment)cause);
        Read(6);
        Assert.Equal((asked, 12), (_replicas.Homes[sick].Reads.Count, _replicas.Homes.Sum(static home => home.Reads.Count)));
    }

    [Fact]
    public void Reads_do_without_a_replica_that_only_this_node_finds_slow()
    {
        _replicas.Services.CallsTo(_replicas.Homes[1].Node).IsSlow = true;
        Read(6);
        Assert.Equal([6, 0, 6], _replicas.Homes[..3].Select(static home => home.Reads.Count));
    }

    [Fact]
    public void A_sick_replica_that_the_quorum_needs_is_asked()
    {
        Report(1, Ailment.DiskWrites);
        _replicas.Membership.Set(_replicas.Homes[2].Node, SiloStatus.Dead);
        Read(6);
        Assert.Equal([6, 6, 0], _replicas.Homes[..3].Select(static home => home.Reads.Count));
    }

    private void Report(int replica, Ailment cause, long handover = 1, bool hasLocalWrites = false) => _replicas.Beliefs.Report(
        _replicas.Homes[replica].Node,
        new(cause, IsDrained: cause == Ailment.None, default, default, default, handover) { HasLocalWrites = hasLocalWrites });

    private DataTarget Target(ConflictPolicy conflict, NeededReplicas needed) => FakeReplicas.Target(
        FakeReplicas.Bucket(3, conflict), needed, _replicas.Time.GetUtcNow() + _replicas.Options.RequestTimeout, isSloppy: false);

    private int Minter(ConflictPolicy conflict, NeededReplicas? needed = null)
    {
        _ = _replicas.Writer.WriteAsync(Target(conflict, needed ?? new(2)), new(FakeReplicas.Content("v"), CausalContext.Empty));
        return _replicas.Homes.IndexOf(Assert.Single(_replicas.Homes, static home => home.Writes.Count > 0));
    }

    private void Read(int times)
    {
        for (var i = 0; i < 3; i++) _replicas.Answered(i, TimeSpan.FromMilliseconds(20));
        for (var i = 0; i < times; i++) _ = _replicas.Reader.ReadAsync(Target(ConflictPolicy.Siblings, new(2)));
    }
}
