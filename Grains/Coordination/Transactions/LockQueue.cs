using System.Runtime.CompilerServices;
using OrleansKv.Admission.Queue;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Transactions;

/// <summary>
/// Lets one transaction of the node at a time ask for a key's lock, in the order of arrival. The others have no table entry yet, and abort
/// nobody. Safety does not depend on it, so a place that is held too long ends by itself. Safe on any thread.
/// </summary>
internal sealed class LockQueue(CoordinationOptions options, TimeProvider time, AdmissionControl? admission = null)
{
    /// <summary>If so many places in a row run out and none of their transactions gets on, all waiters start.</summary>
    private const int MaxOverdue = 3;

    private readonly Lock _lock = new();
    private readonly Dictionary<ObjectKey, Place> _last = [];
    private readonly Dictionary<string, ReadGroup> _readers = new(StringComparer.Ordinal);

    private TimeSpan Longest => options.RequestTimeout / 5;

    public async Task<PlanResult> RunAsync(TransactionRun run)
    {
        if (run.Plan.Place is { } given) return await run.LockAsync(given);
        if (run.OnlyReads) return await ReadAsync(run);
        using var place = await EnterAsync(Array.ConvertAll(run.Targets, static target => target.Key), run.Patience);
        return await run.LockAsync(place);
    }

    /// <summary>Takes distinct keys. A time-out or an abort only ends the wait. The result may be disposed more than once.</summary>
    public async ValueTask<IDisposable> EnterAsync(ObjectKey[] keys, TimeSpan patience, CancellationToken aborted = default)
    {
        var (place, earlier, began) = (new Place(this, keys), new HashSet<Place>(), time.GetTimestamp());
        lock (_lock)
        {
            foreach (var key in keys)
            {
                if (_last.TryGetValue(key, out var other)) earlier.Add(other);
                _last[key] = place;
            }
        }

        await Task.WhenAll(earlier.Select(static other => other.Task)).WaitAsync(patience, time, aborted).ConfigureAwait(Turns.InTurn);
        if (earlier.Count > 0) admission?.Slow.NoteLock(keys[0], began);
        // Not on the stack of the one that has left, which would grow with each waiter.
        if (earlier.Count > 0) await Task.Yield();
        if (earlier.MaxBy(static other => other.Overdue.Value) is { Overdue.Value: > 0 } slowest) place.Overdue = slowest.Overdue;
        if (place.Overdue.Value >= MaxOverdue) place.RunOut();
        else place.Timer = time.CreateTimer(static place => ((Place)place!).RunOut(), place, Longest, Timeout.InfiniteTimeSpan);
        return place;
    }

    /// <summary>Locks are exclusive, so a bucket's waiting readers take them as one transaction.</summary>
    private async Task<PlanResult> ReadAsync(TransactionRun run)
    {
        var bucket = run.Targets[0].Key.Bucket;
        ReadGroup? group;
        Func<PlanResult, PlanResult?> ownPart;
        lock (_lock)
        {
            if (!_readers.TryGetValue(bucket, out group) || group.IsFull)
            {
                _readers[bucket] = group = new();
                group.Result = LeadAsync(group);
            }

            ownPart = group.Add(run);
        }

        if ((!run.HasDeadline || await Waits.EndsWithinAsync(group.Result, run.Patience, time)) && ownPart(await group.Result) is { } read)
            return read;
        return await (run.HasDeadline ? run : run.Anew(run.Plan, run.Targets)).LockAsync(place: null);

        async Task<PlanResult> LeadAsync(ReadGroup led)
        {
            await Task.Yield();
            // No key has an empty name. So readers wait only for earlier readers, and not behind all writers.
            using var place = await EnterAsync([new(bucket, "")], Longest);
            lock (_lock)
            {
                if (_readers.GetValueOrDefault(bucket) == led) _readers.Remove(bucket);
            }

            return await run.Anew(led.Plan(), led.Targets).LockAsync(place: null);
        }
    }

    private sealed class Place(LockQueue queue, ObjectKey[] keys) : TaskCompletionSource, IDisposable
    {
        public ITimer? Timer { get; set; }

        /// <summary>Shared by the places that follow one that ran out.</summary>
        public StrongBox<int> Overdue { get; set; } = new();

        public void RunOut()
        {
            Interlocked.Increment(ref Overdue.Value);
            End();
        }

        public void Dispose()
        {
            Volatile.Write(ref Overdue.Value, 0);
            End();
        }

        private void End()
        {
            Timer?.Dispose();
            if (!TrySetResult()) return;
            lock (queue._lock)
            {
                foreach (var key in keys)
                    if (queue._last.GetValueOrDefault(key) == this) queue._last.Remove(key);
            }
        }
    }
}
