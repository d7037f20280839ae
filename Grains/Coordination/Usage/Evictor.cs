using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Writes;
using OrleansKv.Usage;

namespace OrleansKv.Coordination.Usage;

/// <summary>
/// Lets keys expire early. Each is an ordinary conditional write, so replicas, feeds and links learn of it as of any other, and a client's
/// later write stays. For the turns of a grain.
/// </summary>
internal sealed class Evictor(Peers peers, BucketLookup lookup, Registers registers, QuorumWriter writer, ILogger<BucketCounter> logger)
    : IEvictionFigures
{
    private const int KeysAtOnce = 128;

    /// <summary>A plain value is read whole.</summary>
    private const int BytesAtOnce = 16 << 20;

    private long _evictedKeys;

    public long EvictedKeys => Volatile.Read(ref _evictedKeys);

    /// <summary>The home replica that orders the range's conditional writes. Its copy is seldom behind.</summary>
    public static string OwnerOf(Peers peers, int range, int n) =>
        peers.Ring.Snapshot.LayoutOf(range).ReadList.Take(n)
            .MinBy(node => (node != peers.Node && !peers.IsReachable(node), peers.RoleOf(node)))!;

    public BucketProperties PropertiesOf(string bucket) => lookup.PropertiesOf(bucket);

    /// <summary>Returns the bytes that were freed.</summary>
    public async Task<long> EvictAsync(string bucket, ImmutableArray<ExpiringKey> keys)
    {
        var (properties, freed, next) = (lookup.PropertiesOf(bucket), 0L, 0);
        if (!properties.Evicts) return 0;
        // The round waits no longer, and the next one finds the rest.
        var lastStart = peers.Time.GetUtcNow() + peers.Options.ReplicaTimeout;
        var width = Math.Clamp(BytesAtOnce / keys.Max(static key => key.Bytes), 1, KeysAtOnce);
        await Task.WhenAll(Enumerable.Range(0, width).Select(async _ =>
        {
            while (next++ is var i && i < keys.Length && peers.Time.GetUtcNow() is var now && now <= lastStart)
            {
                var isSloppy = properties.Consistency == Consistency.Eventual;
                var target = new DataTarget(new(bucket, keys[i].Key), properties, isSloppy, now + peers.Options.RequestTimeout);
                var end = new DateTimeOffset(keys[i].EndTicks, TimeSpan.Zero);
                var (isGone, error) = await (target.IsLinearizable ? EvictRegisterAsync(target, end) : EvictPlainAsync(target, end));
                if (error is { Code: not KvErrorCode.PreconditionFailed }) logger.NotEvicted(peers.Node, error.Detail);
                if (!isGone) continue;
                freed += keys[i].Bytes;
                if (end <= now) continue;
                Interlocked.Increment(ref _evictedKeys);
                UsageMetrics.Evicted.Add(1);
            }
        }));
        return freed;
    }

    private async Task<(bool IsGone, RequestError? Error)> EvictRegisterAsync(DataTarget target, DateTimeOffset end)
    {
        var (error, answer, now) = await registers.RunAsync(target, new(RegisterAction.Evict) { Amount = end.ToUnixTimeMilliseconds() });
        // A value that has expired by itself becomes a tombstone on the way.
        return (error is null && (answer!.Kind == AnswerKind.Done || end <= now), error);
    }

    /// <summary>The write gets the timestamp just after the value's, like a touch. So it loses to any write that it has not seen.</summary>
    private async Task<(bool IsGone, RequestError? Error)> EvictPlainAsync(DataTarget target, DateTimeOffset end)
    {
        var range = target.RangeIn(peers.Ring.Snapshot);
        var held = (await peers.Own(range).ReadDigestAsync(target.Key, peers.Ring.Snapshot.VersionOf(range))).Set;
        if (held is null || !(held.EndsAt() <= end)) return default;
        var unchanged = VersionSetTag.Of(held, peers.Time.GetUtcNow()) is { } tag ? new(MustBeAbsent: false, [tag]) : BulkPut.Absent;
        var outcome = await writer.WriteAsync(target, new(LiveValues.Evicted, held.Context, unchanged, IsTouch: true));
        return (outcome.Error is null, outcome.Error);
    }
}
