using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Writes;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>Replicas refuse a request because they have another ring, and the coordinator's node is slow to learn that ring.</summary>
public sealed partial class OtherRingTests
{
    /// <summary>The digest of a value that does not end.</summary>
    private const uint Lasts = 2;

    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);
    private static readonly ReadReply Found = new(ReadStatus.Found, FakeReplicas.Minted("node-0", 1, "v"));
    private static readonly ReadReply Digest = new(ReadStatus.Found, Found.Set!.WithoutValues());

    private readonly FakeReplicas _replicas = new(7);
    private readonly TaskCompletionSource _learned = new();
    private readonly HashSet<string> _refusing = [];
    private readonly HashSet<string> _withholdingRing = [];
    private readonly HashSet<string> _silentOnRing = [];
    private readonly HashSet<string> _failing = [];
    private readonly Peers _services;
    private readonly Peers _listing;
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
    public void A_read_is_tried_again_when_the_first_replica_is_silent_and_another_tells_its_ring()
    {
        UseQuorumOfTwo();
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
        UseQuorumOfTwo();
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
        var read = LargeReadWithEmptySource();
        foreach (var home in _replicas.Homes[1..3]) home.Digests.Single().Answer(Digest);
        foreach (var home in _replicas.Homes[1..3]) home.Reads.Single().Answer(new ReadReply(ReadStatus.StaleRing, null));
        Assert.False(read.IsCompleted);

        _learned.SetResult();
        AssertLargeValueIsReadByTheNextTry(read);
    }

    [Fact]
    public void A_read_that_waits_for_a_silent_replica_is_tried_again_when_one_that_refuses_later_tells_its_ring()
    {
        var read = LargeReadRefusedBySilentReplica();
        _replicas.Homes[2].Digests.Single().Answer(new ReadReply(ReadStatus.StaleRing, null));
        Assert.Single(_replicas.Homes[0].Reads);

        _learned.SetResult();
        AssertLargeValueIsReadByTheNextTry(read);
    }

    [Fact]
    public void A_read_goes_on_waiting_for_a_silent_replica_when_one_that_refuses_later_withholds_its_ring()
    {
        _withholdingRing.Add(_replicas.Homes[2].Node);
        var read = LargeReadRefusedBySilentReplica();
        _replicas.Homes[2].Digests.Single().Answer(new ReadReply(ReadStatus.StaleRing, null));
        Assert.Equal(KvErrorCode.QuorumNotMet, AtDeadline(read).Error!.Code);
    }

    [Fact]
    public void A_read_ends_with_the_exception_that_an_exchange_of_rings_throws()
    {
        var unreachable = Stub.Of<IGrainFactory>(static _ => throw new TimeoutException());
        var logger = Stub.Of<ILogger>(static _ => throw new IOException("The log cannot be written."));
        var broken = new Logger<RingSync>(Stub.Of<ILoggerFactory>(_ => logger));
        var sync = new RingSync(unreachable, new LocalNode("node"), _replicas.Options, _replicas.Time, broken);
        var read = QuorumRead.RunAsync(_replicas.Reader with { Peers = _services with { Sync = sync } }, _target);
        foreach (var home in _replicas.Homes[..3]) home.Reads.Single().Answer(new ReadReply(ReadStatus.StaleRing, null));
        Assert.IsType<IOException>(read.Exception?.InnerException);
    }

    [Fact]
    public void A_write_is_not_tried_again_when_a_replica_may_have_minted_it()
    {
        UseQuorumOfTwo();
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
        foreach (var home in _replicas.Homes[..3]) home.Reads[1].Answer(Found);
        Assert.Equal(["v"], FakeReplicas.Values(read.Finished().Set!));
    }

    private void AssertLargeValueIsReadByTheNextTry(Task<(RequestError? Error, VersionSet? Set)> read)
    {
        Assert.Equal(2, _replicas.Homes[0].Reads.Count);
        _replicas.Homes[0].Reads[1].Answer(Found);
        foreach (var home in _replicas.Homes[1..3]) home.Digests[1].Answer(Digest);
        Assert.Equal(["v"], FakeReplicas.Values(read.Finished().Set!));
    }

    private void AssertIsStoredByTheNextTry(Task<WriteOutcome> write)
    {
        var set = FakeReplicas.Minted(_replicas.Homes[0].Node, 1, "v");
        _replicas.Homes[0].Writes[1].Answer(new WriteReply(WriteStatus.Stored, set, set.Siblings[0].Dot));
        foreach (var home in _replicas.Homes[1..3]) home.Merges.Single().Answer(WriteStatus.Stored);
        Assert.Same(set, write.Finished().Set);
    }

    private void UseQuorumOfTwo() => _target = FakeReplicas.Target(FakeReplicas.Bucket(3), new(2), _target.Deadline, isSloppy: false);

    private void UseDefaultDeadline() =>
        _target = _target with { Deadline = _replicas.Time.GetUtcNow() + _replicas.Options.RequestTimeout };

    private Task ExchangeRings(string node)
    {
        if (_silentOnRing.Contains(node)) return new TaskCompletionSource().Task;
        return _withholdingRing.Contains(node) ? Task.FromException(new TimeoutException()) : _learned.Task;
    }

    private Task<(RequestError? Error, VersionSet? Set)> RefusedRead()
    {
        var read = QuorumRead.RunAsync(_replicas.Reader with { Peers = _services }, _target);
        foreach (var home in _replicas.Homes[..3]) home.Reads.Single().Answer(new ReadReply(ReadStatus.StaleRing, null));
        return read;
    }

    /// <summary>The first replica is asked for the value, and has none. The other two are asked for digests.</summary>
    private Task<(RequestError? Error, VersionSet? Set)> LargeReadWithEmptySource()
    {
        _replicas.WasRead(bytes: _replicas.Options.DigestReadFromBytes);
        _replicas.Answered(0, Moment, isLarge: true);
        var read = QuorumRead.RunAsync(_replicas.Reader with { Peers = _services }, _target);
        _replicas.Homes[0].Reads.Single().Answer(new ReadReply(ReadStatus.Missing, null));
        return read;
    }

    /// <summary>The second replica completes the quorum, and then refuses to send the value. The third has not answered yet.</summary>
    private Task<(RequestError? Error, VersionSet? Set)> LargeReadRefusedBySilentReplica()
    {
        UseQuorumOfTwo();
        _silentOnRing.Add(_replicas.Homes[1].Node);
        var read = LargeReadWithEmptySource();
        _replicas.Homes[1].Digests.Single().Answer(Digest);
        _replicas.Homes[1].Reads.Single().Answer(new ReadReply(ReadStatus.StaleRing, null));
        return read;
    }

    private Task<WriteOutcome> Write() =>
        (_replicas.Writer with { Peers = _services }).WriteAsync(_target, new(FakeReplicas.Content("v"), CausalContext.Empty));

    private Task<WriteOutcome> RefusedWrite()
    {
        var write = Write();
        _replicas.Homes[0].Writes.Single().Answer(new WriteReply(WriteStatus.StaleRing, null, default));
        return write;
    }

    /// <summary>The result of a request that must wait until its deadline, and no longer.</summary>
    private T AtDeadline<T>(Task<T> request)
    {
        _replicas.Time.Advance(Timeout - Moment);
        Assert.False(request.IsCompleted);
        _replicas.Time.Advance(Moment);
        return request.Finished();
    }
}
