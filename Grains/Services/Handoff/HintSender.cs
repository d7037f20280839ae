using OrleansKv.Coordination;
using OrleansKv.Pacing;
using OrleansKv.Replicas;
using OrleansKv.Telemetry;
using OrleansKv.Versioning;

namespace OrleansKv.Handoff;

/// <summary>
/// Sends other nodes, once they can be reached, the writes that this one keeps hints of for them: the oldest first, some at a time, and
/// each node at its own pace. Copies that may go then, <see cref="HandOver"/> drops. Used from the turns of the anti-entropy grain.
/// </summary>
internal sealed class HintSender(
    HintTable hints,
    HandoffOptions options,
    Peers peers,
    Func<string, ValueTask<ConflictPolicy?>> conflictOf,
    ForegroundLatency foreground,
    ILogger logger)
{
    /// <summary>A write counts as so many bytes at least, for what messages and records cost: else small ones would not yield.</summary>
    private const long LeastBytes = 8_192;

    private readonly Dictionary<string, BackgroundPace> _paces = new(StringComparer.Ordinal);

    /// <summary>The nodes that something is being sent to.</summary>
    private readonly HashSet<string> _busy = new(StringComparer.Ordinal);

    /// <summary>Goes on with all nodes that something is kept for. It waits for none, so that a slow one holds up no other.</summary>
    public Task ContinueAsync()
    {
        var ring = peers.Replicas.Ring;
        // A node that was given up for dead leaves its data as it is.
        if (ring.IsRemoved(peers.Node)) return Task.CompletedTask;
        foreach (var (target, queue) in hints.Queues)
        {
            queue.Follow(ring);
            if (!peers.IsReachable(target)) queue.DropOlderThan(peers.Time.GetUtcNow() - options.MaxAge);
            else if (!queue.IsEmpty && _busy.Add(target)) _ = SendAllAsync(target, queue);
        }

        return Task.CompletedTask;
    }

    /// <summary>Sends the oldest hints, some at once, until there is none, or the target does not take one.</summary>
    private async Task SendAllAsync(string target, HintQueue queue)
    {
        if (!_paces.TryGetValue(target, out var pace))
            _paces.Add(target, pace = new BackgroundPace(options.BytesPerSecond, options.MaxSlowdown, foreground, peers.Time));
        try
        {
            while (peers.IsReachable(target) && queue.Due() is { Count: > 0 } some)
            {
                // Before they go, so that the time that they take counts.
                var spent = pace.SpendAsync(some.Sum(static hint => Math.Max(hint.Hint.Bytes, LeastBytes)), CancellationToken.None);
                var delivered = await Task.WhenAll(some.Select(hint => SendAsync(target, queue, hint.Hint, hint.Writes)));
                await spent;
                if (delivered.Contains(false)) break;
            }
        }
        catch (Exception exception)
        {
            logger.HandOverFailed(target, exception.Reason());
        }
        finally
        {
            _busy.Remove(target);
        }
    }

    private async Task<bool> SendAsync(string target, HintQueue queue, Hint hint, int writes)
    {
        var ringVersion = peers.Replicas.Ring.VersionOf(hint.Range);
        var read = await peers.Grains.Replica<IKeyRangeGrain>(hint.Range, peers.Node).ReadAsync(hint.Key, ringVersion);
        // Gone, or damaged: the other home replicas are all there is.
        var isGone = read.Status != ReadStatus.StaleRing && read.Set is null;
        var isOver = isGone || (read.Set is { } set && await TryGiveAsync(target, hint, set));
        if (isOver) queue.End(hint, writes, isDelivered: !isGone);
        else queue.PutOff(hint);
        return isOver;
    }

    private async Task<bool> TryGiveAsync(string target, Hint hint, VersionSet set)
    {
        try
        {
            if (await conflictOf(hint.Key.Bucket) is not { } conflict) return false;
            var merge = new MergeCommand(hint.Key, set, conflict, peers.Replicas.Ring.VersionOf(hint.Range));
            // Many siblings take their time on the way.
            var patience = peers.Options.ReplicaTimeout + TimeSpan.FromSeconds((double)set.ValueBytes() / options.BytesPerSecond);
            var replica = peers.Grains.Replica<IKeyRangeGrain>(hint.Range, target);
            var status = await replica.MergeAsync(merge).AsTask().WaitAsync(patience, peers.Time);
            if (status != WriteStatus.Stored) logger.HintRefused(target, status);
            return status == WriteStatus.Stored;
        }
        catch (Exception exception)
        {
            logger.HandOverFailed(target, exception.Reason());
            return false;
        }
    }
}
