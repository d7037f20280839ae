using System.Collections.Concurrent;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Redis.Listener.Pipelines;

internal delegate int RangeOfKey(ObjectKey key);

/// <summary>
/// When each key range was last found unavailable. Commands that had arrived by then share that error. If each waited for a timeout of its
/// own, a backlog would grow for as long as the outage lasts, and run when its clients have long given up.
/// </summary>
internal sealed class Outages(RangeOfKey rangeOf, TimeProvider time)
{
    private readonly ConcurrentDictionary<(string Bucket, int Range), (long At, CommandResult Result)> _latest = new();
    private long _latestAt = long.MinValue;

    public CommandResult? Since(long arrivedAt, ObjectKey key) =>
        Volatile.Read(ref _latestAt) > arrivedAt && _latest.TryGetValue((key.Bucket, rangeOf(key)), out var found) && found.At > arrivedAt
            ? found.Result
            : null;

    /// <summary>An unknown outcome does not count: one silent proposer causes that, and the next one may serve.</summary>
    public CommandResult Note(ObjectKey key, CommandResult result)
    {
        if (result.Error is not { Outcome: FailureOutcome.NotDone, IsLocked: false } error || !StoreErrors.IsTemporary(error))
            return result;
        var now = time.GetTimestamp();
        _latest[(key.Bucket, rangeOf(key))] = (now, result);
        Volatile.Write(ref _latestAt, now);
        return result;
    }
}
