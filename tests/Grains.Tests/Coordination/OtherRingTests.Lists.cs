using System.Reflection;
using OrleansKv.AntiEntropy;
using OrleansKv.Coordination.DataTypes;
using OrleansKv.Coordination.Walks;
using OrleansKv.Listing;
using OrleansKv.Replicas;
using OrleansKv.Services.Listing;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination;

// Lists and reads of cells: the requests that ask replicas for the names that they hold.
public sealed partial class OtherRingTests
{
    /// <summary>The only node that lists a key.</summary>
    private string Fallback => _replicas.Homes[4].Node;

    [Fact]
    public void A_list_ends_at_its_deadline()
    {
        _refusing.UnionWith(_replicas.Homes.Select(static home => home.Node));
        Assert.Equal(KvErrorCode.QuorumNotMet, AtDeadline(List()).Error?.Code);
    }

    [Fact]
    public void A_read_of_cells_ends_at_its_deadline()
    {
        var cells = RefusedCells();
        Assert.Equal(KvErrorCode.QuorumNotMet, AtDeadline(cells).Error?.Code);
    }

    [Fact]
    public void A_list_has_the_keys_of_a_fallback_whose_ring_is_learned_in_time()
    {
        _refusing.Add(Fallback);
        var list = List();
        _learned.SetResult();
        _replicas.Time.Advance(FirstPause);
        Assert.Equal(["kept"], list.Finished().Keys.Select(static listed => listed.Key));
    }

    [Fact]
    public void A_list_fails_when_the_ring_of_a_fallback_is_learned_too_late()
    {
        _refusing.Add(Fallback);
        var list = List();
        _replicas.Time.Advance(Timeout + Moment);
        _learned.SetResult();
        _replicas.Time.Advance(FirstPause);
        Assert.Equal(KvErrorCode.QuorumNotMet, list.Finished().Error?.Code);
    }

    [Fact]
    public void A_list_does_not_pause_beyond_its_deadline()
    {
        _refusing.Add(Fallback);
        var list = List();
        _replicas.Time.Advance(Timeout - Moment);
        _learned.SetResult();
        _replicas.Time.Advance(Moment);
        Assert.Equal(KvErrorCode.QuorumNotMet, list.Finished().Error?.Code);
    }

    [Fact]
    public void A_read_of_cells_does_not_pause_beyond_its_deadline()
    {
        var cells = RefusedCells();
        _replicas.Time.Advance(Timeout - Moment);
        _learned.SetResult();
        _replicas.Time.Advance(Moment);
        Assert.Equal(KvErrorCode.QuorumNotMet, cells.Finished().Error?.Code);
    }

    [Fact]
    public void A_list_without_time_for_a_pause_does_not_wait_for_the_ring()
    {
        _refusing.Add(Fallback);
        _replicas.Time.Advance(Timeout - FirstPause);
        Assert.Equal(KvErrorCode.QuorumNotMet, List().Finished().Error?.Code);
    }

    [Fact]
    public void A_read_of_cells_without_time_for_a_pause_does_not_wait_for_the_ring()
    {
        _replicas.Time.Advance(Timeout - FirstPause);
        Assert.Equal(KvErrorCode.QuorumNotMet, RefusedCells().Finished().Error?.Code);
    }

    [Fact]
    public void A_list_passes_over_a_fallback_whose_ring_cannot_be_learned()
    {
        _refusing.Add(Fallback);
        _withholdingRing.Add(Fallback);
        Assert.Null(List().Finished().Error);
    }

    [Fact]
    public void A_list_passes_over_such_a_fallback_also_when_a_spare_home_replica_fails()
    {
        _failing.Add(_replicas.Homes[0].Node);
        _refusing.Add(Fallback);
        _withholdingRing.Add(Fallback);
        Assert.Null(List(FakeReplicas.Bucket(3)).Finished().Error);
    }

    /// <summary>The other one comes before the fallback in the preference list, or after it.</summary>
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void A_list_has_the_keys_of_a_fallback_although_the_ring_of_another_one_cannot_be_learned(int other)
    {
        _refusing.UnionWith([_replicas.Homes[other].Node, Fallback]);
        _withholdingRing.Add(_replicas.Homes[other].Node);
        var list = List();
        _learned.SetResult();
        _replicas.Time.Advance(FirstPause);
        Assert.Equal(["kept"], list.Finished().Keys.Select(static listed => listed.Key));
    }

    [Fact]
    public void A_read_of_cells_is_tried_again_after_a_pause_when_the_ring_is_learned()
    {
        var cells = RefusedCells();
        _learned.SetResult();
        _replicas.Time.Advance(FirstPause - Moment);
        Assert.False(cells.IsCompleted);
        _replicas.Time.Advance(Moment);
        Assert.Null(cells.Finished().Error);
    }

    [Fact]
    public void A_read_of_cells_is_tried_again_after_a_replica_has_failed()
    {
        _failing.Add(_replicas.Homes[0].Node);
        var cells = Cells();
        _failing.Clear();
        _replicas.Time.Advance(FirstPause);
        Assert.Null(cells.Finished().Error);
    }

    [Fact]
    public void A_read_of_cells_fails_at_once_when_no_ring_can_be_learned()
    {
        _withholdingRing.UnionWith(_replicas.Homes.Select(static home => home.Node));
        Assert.Equal(KvErrorCode.QuorumNotMet, RefusedCells().Finished().Error?.Code);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_list_has_the_keys_of_a_fallback_when_the_node_gets_the_ring_although_the_exchange_times_out(bool spareHomeFails)
    {
        UseDefaultDeadline();
        if (spareHomeFails) _failing.Add(_replicas.Homes[1].Node);
        _refusing.Add(Fallback);
        _silentOnRing.Add(Fallback);
        var list = List(FakeReplicas.Bucket(3));

        // The node goes by the new ring: it has heard of it by gossip, or its store is still saving it.
        _replicas.Leave(_replicas.Homes[6]);
        _refusing.Clear();
        Assert.Equal(["kept"], List(FakeReplicas.Bucket(3)).Finished().Keys.Select(static listed => listed.Key));

        _replicas.Time.Advance(_replicas.Options.RequestTimeout);
        Assert.Null(list.Finished().Error);
        Assert.Equal(["kept"], list.Finished().Keys.Select(static listed => listed.Key));
    }

    [Fact]
    public void A_list_with_its_quorum_passes_over_many_replicas_whose_exchanges_time_out()
    {
        UseDefaultDeadline();
        _refusing.UnionWith(_replicas.Homes[3..].Add(_replicas.Homes[1]).Select(static replica => replica.Node));
        _silentOnRing.UnionWith(_refusing);
        var list = List(FakeReplicas.Bucket(3));
        _replicas.Time.Advance(_replicas.Options.RequestTimeout);
        Assert.Null(list.Finished().Error);
    }

    [Fact]
    public void A_read_of_cells_learns_the_ring_of_a_second_replica_while_the_first_is_silent()
    {
        UseQuorumOfTwo();
        _silentOnRing.Add(_replicas.Homes[0].Node);
        var cells = RefusedCells();
        _learned.SetResult();
        _replicas.Time.Advance(Timeout);
        Assert.Null(cells.Finished().Error);
    }

    private Task<(RequestError? Error, IEnumerable<FoundCell> Cells)> RefusedCells()
    {
        _refusing.UnionWith(_replicas.Homes.Select(static home => home.Node));
        return Cells();
    }

    private Task<(RequestError? Error, IEnumerable<FoundCell> Cells)> Cells() =>
        new CellPages(_listing, _target, "", withContent: false).NextAsync();

    private Task<RangePage<ListedKey>> List(BucketProperties? bucket = null) =>
        new RangeListing(
            _replicas.Reader with { Peers = _listing }, null!, null!,
            null!, _target.Key.Bucket, bucket ?? _target.Bucket, "", withValues: false, _target.Deadline)
            .ListAsync(KeySpace.RangeOf(_target.Key.Bucket, _target.Key.Key, _services.Replicas.Ring.KeyRanges), null, 10);

    private HeldNames Names(string node)
    {
        if (_failing.Contains(node)) throw new IOException("The replica fails.");
        if (_refusing.Contains(node) && (_withholdingRing.Contains(node) || _silentOnRing.Contains(node) || !_learned.Task.IsCompleted))
            return new HeldNames(ExchangeStatus.StaleRing, [], true, 0);
        return new HeldNames(ExchangeStatus.Ok, HeldName.Pack(node == Fallback ? [new("kept", Lasts)] : []), true, int.MaxValue);
    }

    private IKeyRangeGrain ListingReplica(string node)
    {
        // A call that begins at the deadline or later gets no answer: a real one would come too late.
        var lists = Stub.Of<IReplicaListGrain>(_ => _replicas.Time.GetUtcNow() < _target.Deadline
            ? new ValueTask<HeldNames>(Names(node))
            : new ValueTask<HeldNames>(new TaskCompletionSource<HeldNames>().Task));
        var runtime = Stub.Of<IGrainReferenceRuntime>(_ => lists);
        var reference = new Reference(new GrainReferenceShared(default, default, 0, runtime, default, null!, null!, null!));
        var replica = DispatchProxy.Create<IKeyRangeGrain, CastStub>();
        ((CastStub)replica).GrainContext = Stub.Of<IGrainContext>(_ => reference);
        return replica;
    }

    /// <summary>A grain that Orleans can cast to another interface: it finds the reference in the context.</summary>
    public class CastStub : Stub, IGrainBase
    {
        public IGrainContext GrainContext { get; set; } = null!;
    }

    private sealed class Reference(GrainReferenceShared shared) : GrainReference(shared, default);
}
