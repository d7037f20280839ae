using OrleansKv.Coordination.Quorums;
using OrleansKv.Handoff;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Services.Transfer;

namespace OrleansKv.Services.Handoff;

/// <summary>
/// Sends other nodes, once they can be reached, the writes that this one keeps hints of for them: the oldest first, some at a time, and
/// each node at its own pace. Copies that may go then, <see cref="HandOver"/> drops. Used from the turns of the anti-entropy grain.
/// </summary>
internal sealed class HintSender(
    HintTable hints,
    HandoffOptions options,
    Peers peers,
    Func<string, ValueTask<ConflictPolicy?>> conflictOf,
    TransferPace pace,
    ILogger logger)
{
    /// <summary>A large batch gets the time that it takes at this rate, beyond the usual timeout.</summary>
    private const double SlowBytesPerSecond = 8 << 20;

    private readonly Dictionary<string, BandwidthLimit> _bandwidths = new(StringComparer.Ordinal);

    /// <summary>One job for each target, and under this node's name one for old rows.</summary>
    private readonly NamedJobs _sending = new();

    /// <summary>Goes on with all nodes that something is kept for. It waits for none, so that a slow one holds up no other.</summary>
    public Task ContinueAsync()
    {
        // A node that was given up for dead leaves its data as it is.
        if (peers.Replicas.Ring.IsRemoved(peers.Node)) return Task.CompletedTask;
        Start(peers.Node, hints.RemoveEarlierRunsAsync);
        foreach (var (target, queue) in hints.Queues) Start(target, () => ServeAsync(target, queue));
        return Task.CompletedTask;
    }

    private void Start(string node, Func<Task> job) => _ = _sending.RunAsync(node, job, reason => logger.HandOverFailed(node, reason));

    private async Task ServeAsync(string target, HintQueue queue)
    {
        await queue.FollowAsync(peers.Replicas.Ring);
        if (!peers.IsReachable(target) && peers.Clocks?.IsChecked != false)
            await queue.DropOlderThanAsync(peers.Time.GetUtcNow() - options.MaxAge);
        else if (!queue.IsEmpty)
            await SendAllAsync(target, queue);
    }

    /// <summary>Sends the oldest hints, some at once, until there is none, or the target does not take one.</summary>
    private async Task SendAllAsync(string target, HintQueue queue)
    {
        if (!_bandwidths.TryGetValue(target, out var bandwidth))
            _bandwidths.Add(target, bandwidth = pace.Limit(options.BytesPerSecond, options.MaxSlowdown));
        while (peers.IsReachable(target) && await queue.DueAsync() is { Count: > 0 } some)
        {
            // Before they go, so that the time that they take counts.
            var spent = bandwidth.SpendAsync(some.Sum(static due => due.Bytes), CancellationToken.None);
            // A hint that was refused travels alone, so that one bad key holds up no other.
            var batches = some.GroupBy(due => (due.Range, queue.WasPutOff(due) ? due.Key : default(ObjectKey?)));
            var delivered = await Task.WhenAll(batches.Select(batch => SendAsync(target, queue, batch.Key.Range, [.. batch])));
            await spent;
            if (delivered.Contains(false)) break;
            await queue.FollowAsync(peers.Replicas.Ring);
        }
    }

    private async Task<bool> SendAsync(string target, HintQueue queue, int range, List<Hint> batch)
    {
        var begun = pace.Now;
        var read = await peers.ChannelTo(range, peers.Node).FetchAsync(
            [.. batch.Select(static due => KeyHash.Of(due.Key))], (int)options.MaxBytesInFlight, Timeout.InfiniteTimeSpan);
        var stored = read.Versions.IsEmpty ? null : await TryGiveAsync(target, range, read.Versions);
        var isOver = read.Status == ExchangeStatus.Ok && (read.Versions.IsEmpty || stored?.Refusal == WriteStatus.Stored);
        // The rest is gone, or damaged: the other home replicas are all there is.
        var sent = read.Versions.Select(static record => record.Key).ToHashSet();
        if (isOver) await queue.EndAsync(batch.Take(read.Handled), isDelivered: hint => sent.Contains(hint.Key));
        else batch.ForEach(queue.PutOff);
        if (stored is not null) await pace.RestAsync(begun, read.Handled, read.Cost, stored.Cost, CancellationToken.None);
        return isOver;
    }

    private async Task<RepairReply?> TryGiveAsync(string target, int range, ImmutableArray<KeyVersions> records)
    {
        var ringVersion = peers.Replicas.Ring.VersionOf(range);
        var seconds = records.Sum(static record => record.Set.ValueBytes()) / Math.Min(options.BytesPerSecond, SlowBytesPerSecond);
        var patience = peers.Options.ReplicaTimeout + TimeSpan.FromSeconds(seconds);
        var reply = await Fallible.TryAsync(
            async () => await peers.ChannelTo(range, target).StoreAsync(
                await RangeExchange.CommandsAsync(records, conflictOf, ringVersion, RecordChannel.PacedTicket), patience),
            reason => logger.HandOverFailed(target, reason));
        if (reply is { Refusal: not WriteStatus.Stored }) logger.HintRefused(target, reply.Refusal);
        return reply;
    }
}
