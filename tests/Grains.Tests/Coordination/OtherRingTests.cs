using System.Reflection;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.AntiEntropy;
using OrleansKv.DataTypes;
using OrleansKv.Listing;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>Replicas refuse a request because they have another ring, and the coordinator's node is slow to learn that ring.</summary>
public sealed class OtherRingTests
{
    /// <summary>The digest of a value that does not end.</summary>
    private const uint Lasts = 2;

    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);

    private readonly FakeReplicas _replicas = new(7);
    private readonly TaskCompletionSource _learned = new();
    private readonly HashSet<string> _refusing = [];
    private readonly HashSet<string> _withholdingRing = [];
    private readonly HashSet<string> _silentOnRing = [];
    private readonly HashSet<string> _failing = [];
    private readonly CoordinatorServices _services;
    private readonly CoordinatorServices _listing;
    private DataTarget _target;

    public OtherRingTests()
    {
        var ring = Stub.Of<IRingGrain>(args => new ValueTask(ExchangeRings((string)args[0]!)));
        var sync = new RingSync(
            Stub.Of<IGrainFactory>(_ => ring), new LocalNode("node"), _replicas.Options, _replicas.Time, NullLogger<RingSync>.Instance);
        _services = _replicas.Services with { Sync = sync };
        _listing = _services with { Grains = Stub.Of<IGrainFactory>(args => ListingReplica(KeyRangeId.Parse((string)args[0]!).Node)) };
        _target = FakeReplicas.Target(FakeReplicas.Bucket(3), new(3), _replicas.Time.GetUtcNow() + Timeout, isSloppy: false);
    }

    /// <summary>The only node that lists a key.</summary>
    private string Fallback => _replicas.Homes[4].Node;

    [Fact]
    public void A_read_ends_at_its_deadline() => Assert.Equal(KvErrorCode.QuorumNotMet, AtDeadline(RefusedRead()).Error!.Code);

    [Fact]
    public void A_write_ends_at_its_deadline() => Assert.Equal(KvErrorCode.QuorumNotMet, AtDeadline(RefusedWrite()).Error!.Code);

    [Fact]
    public void A_read_is_tried_again_when_the_ring_is_learned_in_time()
    {
        var read = RefusedRead();
        _replicas.Time.Advance(Timeout - Moment);
        _learned.SetResult();
        AssertIsAnsweredByTheNextTry(read);
    }

    [Fact]
    public void A_write_is_tried_again_when_the_ring_is_learned_in_time()
    {
        var write = RefusedWrite();
        _replicas.Time.Advance(Timeout - Moment);
        _learned.SetResult();
        AssertIsStoredByTheNextTry(write);
    }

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

    [Fact]
    public void A_list_has_the_keys_of_a_fallback_although_the_ring_of_another_one_cannot_be_learned()
    {
        _refusing.UnionWith([_replicas.Homes[3].Node, Fallback]);
        _withholdingRing.Add(_replicas.Homes[3].Node);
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
        _target = FakeReplicas.Target(FakeReplicas.Bucket(3), new(2), _target.Deadline, isSloppy: false);
        _silentOnRing.Add(_replicas.Homes[0].Node);
        var cells = RefusedCells();
        _learned.SetResult();
        _replicas.Time.Advance(Timeout);
        Assert.Null(cells.Finished().Error);
    }

    [Fact]
    public void A_list_has_the_keys_of_a_fallback_although_the_ring_of_a_later_one_cannot_be_learned()
    {
        _refusing.UnionWith([Fallback, _replicas.Homes[5].Node]);
        _withholdingRing.Add(_replicas.Homes[5].Node);
        var list = List();
        _learned.SetResult();
        _replicas.Time.Advance(FirstPause);
        Assert.Equal(["kept"], list.Finished().Keys.Select(static listed => listed.Key));
    }

    [Fact]
    public void A_read_is_tried_again_when_the_first_replica_is_silent_and_another_tells_its_ring()
    {
        _target = FakeReplicas.Target(FakeReplicas.Bucket(3), new(2), _target.Deadline, isSloppy: false);
        _silentOnRing.Add(_replicas.Homes[0].Node);
        var read = RefusedRead();
        _learned.SetResult();
        AssertIsAnsweredByTheNextTry(read);
    }

    [Fact]
    public void A_read_is_tried_again_when_the_node_gets_the_ring_although_the_exchanges_time_out()
    {
        UseDefaultDeadline();
        _silentOnRing.UnionWith(_replicas.Homes.Select(static home => home.Node));
        var read = RefusedRead();
        _replicas.Leave(_replicas.Homes[6]);
        _replicas.Time.Advance(_replicas.Options.ReplicaTimeout);
        AssertIsAnsweredByTheNextTry(read);
    }

    [Fact]
    public void A_write_is_tried_again_when_the_first_replica_is_silent_and_another_tells_its_ring()
    {
        _target = FakeReplicas.Target(FakeReplicas.Bucket(3), new(2), _target.Deadline, isSloppy: false);
        _silentOnRing.Add(_replicas.Homes[0].Node);
        var write = RefusedWrite();
        _replicas.Homes[1].Writes.Single().Answer(new WriteReply(WriteStatus.StaleRing, null, default));
        _learned.SetResult();
        AssertIsStoredByTheNextTry(write);
    }

    [Fact]
    public void A_write_is_tried_again_when_the_node_gets_the_ring_although_the_exchange_times_out()
    {
        UseDefaultDeadline();
        _silentOnRing.Add(_replicas.Homes[0].Node);
        var write = RefusedWrite();
        _replicas.Leave(_replicas.Homes[6]);
        _replicas.Time.Advance(_replicas.Options.ReplicaTimeout);
        AssertIsStoredByTheNextTry(write);
    }

    [Fact]
    public void A_read_is_tried_again_when_the_replica_that_is_asked_for_a_large_value_refuses()
    {
        _replicas.WasRead(bytes: _replicas.Options.DigestReadFromBytes);
        _replicas.Answered(0, Moment, isLarge: true);
        var read = QuorumRead.RunAsync(_services, _target);
        var found = new ReadReply(ReadStatus.Found, FakeReplicas.Minted("node-0", 1, "v"));
        var digest = new ReadReply(ReadStatus.Found, found.Set!.WithoutValues());
        _replicas.Homes[0].Reads.Single().Answer(new ReadReply(ReadStatus.Missing, null));
        foreach (var home in _replicas.Homes[1..3]) home.Digests.Single().Answer(digest);
        foreach (var home in _replicas.Homes[1..3]) home.Reads.Single().Answer(new ReadReply(ReadStatus.StaleRing, null));
        Assert.False(read.IsCompleted);

        _learned.SetResult();
        _replicas.Homes[0].Reads[1].Answer(found);
        foreach (var home in _replicas.Homes[1..3]) home.Digests[1].Answer(digest);
        Assert.Equal(["v"], FakeReplicas.Values(read.Finished().Set!));
    }

    [Fact]
    public void A_write_is_not_tried_again_when_a_replica_may_have_minted_it()
    {
        _target = FakeReplicas.Target(FakeReplicas.Bucket(3), new(2), _target.Deadline, isSloppy: false);
        _learned.SetResult();
        var write = Write();
        _replicas.Homes[0].Writes.Single().Fail(new TimeoutException());
        _replicas.Homes[1].Writes.Single().Answer(new WriteReply(WriteStatus.StaleRing, null, default));
        Assert.Equal(KvErrorCode.QuorumNotMet, write.Finished().Error?.Code);
        Assert.Single(_replicas.Homes[0].Writes);
    }

    [Fact]
    public void A_write_that_is_tried_again_spreads_the_version_that_was_minted()
    {
        var write = Write();
        var set = FakeReplicas.Minted(_replicas.Homes[0].Node, 1, "v");
        _replicas.Homes[0].Writes.Single().Answer(new WriteReply(WriteStatus.Stored, set, set.Siblings[0].Dot));
        foreach (var home in _replicas.Homes[1..3]) home.Merges.Single().Answer(WriteStatus.StaleRing);
        _learned.SetResult();
        Assert.All(_replicas.Homes[..3], home => Assert.Same(set, home.Merges[^1].Request.Set));
        foreach (var home in _replicas.Homes[..3]) home.Merges[^1].Answer(WriteStatus.Stored);
        Assert.Same(set, write.Finished().Set);
        Assert.Single(_replicas.Homes[0].Writes);
    }

    private void AssertIsAnsweredByTheNextTry(Task<(RequestError? Error, VersionSet? Set)> read)
    {
        var set = FakeReplicas.Minted("node-0", 1, "v");
        foreach (var home in _replicas.Homes[..3]) home.Reads[1].Answer(new ReadReply(ReadStatus.Found, set));
        Assert.Equal(["v"], FakeReplicas.Values(read.Finished().Set!));
    }

    private void AssertIsStoredByTheNextTry(Task<WriteOutcome> write)
    {
        var set = FakeReplicas.Minted(_replicas.Homes[0].Node, 1, "v");
        _replicas.Homes[0].Writes[1].Answer(new WriteReply(WriteStatus.Stored, set, set.Siblings[0].Dot));
        foreach (var home in _replicas.Homes[1..3]) home.Merges.Single().Answer(WriteStatus.Stored);
        Assert.Same(set, write.Finished().Set);
    }

    private void UseDefaultDeadline() =>
        _target = _target with { Deadline = _replicas.Time.GetUtcNow() + _replicas.Options.RequestTimeout };

    private Task ExchangeRings(string node)
    {
        if (_silentOnRing.Contains(node)) return new TaskCompletionSource().Task;
        return _withholdingRing.Contains(node) ? Task.FromException(new TimeoutException()) : _learned.Task;
    }

    private Task<(RequestError? Error, VersionSet? Set)> RefusedRead()
    {
        var read = QuorumRead.RunAsync(_services, _target);
        foreach (var home in _replicas.Homes[..3]) home.Reads.Single().Answer(new ReadReply(ReadStatus.StaleRing, null));
        return read;
    }

    private Task<WriteOutcome> Write() =>
        new QuorumWrite(_services, _target).RunAsync(FakeReplicas.Content("v"), CausalContext.Empty, null, null);

    private Task<WriteOutcome> RefusedWrite()
    {
        var write = Write();
        _replicas.Homes[0].Writes.Single().Answer(new WriteReply(WriteStatus.StaleRing, null, default));
        return write;
    }

    private Task<(RequestError? Error, IEnumerable<FoundCell> Cells)> RefusedCells()
    {
        _refusing.UnionWith(_replicas.Homes.Select(static home => home.Node));
        return Cells();
    }

    private Task<(RequestError? Error, IEnumerable<FoundCell> Cells)> Cells() =>
        new CellPages(_listing, _target, "", withContent: false).NextAsync();

    private Task<RangePage> List(BucketProperties? bucket = null) =>
        new RangeListing(_listing, null!, _target.Key.Bucket, bucket ?? _target.Bucket, "", withValues: false, _target.Deadline)
            .ListAsync(KeySpace.RangeOf(_target.Key.Bucket, _target.Key.Key, _services.Replicas.Ring.KeyRanges), null, 10);

    /// <summary>The result of a request that must wait until its deadline, and no longer.</summary>
    private T AtDeadline<T>(Task<T> request)
    {
        _replicas.Time.Advance(Timeout - Moment);
        Assert.False(request.IsCompleted);
        _replicas.Time.Advance(Moment);
        return request.Finished();
    }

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
