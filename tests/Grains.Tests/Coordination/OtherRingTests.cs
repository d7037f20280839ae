using System.Reflection;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>Replicas refuse a request because they have another ring, and the coordinator's node is slow to learn that ring.</summary>
public sealed class OtherRingTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(1);

    private readonly FakeReplicas _replicas = new(3);
    private readonly TaskCompletionSource _learned = new();
    private readonly CoordinatorServices _services;
    private readonly DataTarget _target;

    public OtherRingTests()
    {
        var ring = Stub.Of<IRingGrain>(new ValueTask(_learned.Task));
        var sync = new RingSync(
            Stub.Of<IGrainFactory>(ring), new LocalNode("node"), _replicas.Options, _replicas.Time, NullLogger<RingSync>.Instance);
        _services = _replicas.Services with { Sync = sync };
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

        var set = FakeReplicas.Minted("node-0", 1, "v");
        foreach (var home in _replicas.Homes) home.Reads[1].Answer(new ReadReply(ReadStatus.Found, set));

        Assert.Equal(["v"], FakeReplicas.Values(read.Finished().Set!));
    }

    [Fact]
    public void A_write_is_tried_again_when_the_ring_is_learned_in_time()
    {
        var write = RefusedWrite();
        _replicas.Time.Advance(Timeout - Moment);
        _learned.SetResult();

        var set = FakeReplicas.Minted(_replicas.Homes[0].Node, 1, "v");
        _replicas.Homes[0].Writes[1].Answer(new WriteReply(WriteStatus.Stored, set, set.Siblings[0].Dot));
        foreach (var home in _replicas.Homes[1..]) home.Merges.Single().Answer(WriteStatus.Stored);

        Assert.Same(set, write.Finished().Set);
    }

    private Task<(RequestError? Error, VersionSet? Set)> RefusedRead()
    {
        var read = QuorumRead.RunAsync(_services, _target);
        foreach (var home in _replicas.Homes) home.Reads.Single().Answer(new ReadReply(ReadStatus.StaleRing, null));
        return read;
    }

    private Task<WriteOutcome> RefusedWrite()
    {
        var write = new QuorumWrite(_services, _target).RunAsync(FakeReplicas.Content("v"), CausalContext.Empty, null, null);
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

    /// <summary>Answers every call of an interface with the same result. A proxy class can be neither internal nor sealed.</summary>
    public class Stub : DispatchProxy
    {
        private object _answer = null!;

        internal static T Of<T>(object answer)
            where T : class
        {
            var stub = Create<T, Stub>();
            ((Stub)(object)stub)._answer = answer;
            return stub;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => _answer;
    }
}
