using OrleansKv.Coordination.Quorums;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Consensus;

/// <summary>
/// Operations that meet an intent wait here for a short time. They then share the round that ends it, the oldest transaction first. Only
/// after that time does their coordinator ask the transaction table.
/// </summary>
internal sealed partial class Proposer
{
    private readonly Dictionary<string, List<Waiting>> _parked = new(StringComparer.Ordinal);

    private void Park(ObjectKey key, Waiting waiting)
    {
        if (_parked.TryGetValue(key.Key, out var parked)) parked.Add(waiting);
        else _parked[key.Key] = [waiting];
        waiting.Holder = waiting.Answer!.Holder;
        waiting.Parking ??= EndParkingAsync(key, waiting);
    }

    private async Task EndParkingAsync(ObjectKey key, Waiting waiting)
    {
        var timeout = (long)range.Peers.Options.ReplicaTimeout.TotalMilliseconds;
        // The coordinator must hear something before it takes the proposer for silent.
        var left = Math.Max(1, Math.Min(timeout, (waiting.Operation.Deadline - _time.GetUtcNow().ToUnixTimeMilliseconds()) / 2));
        // While the key changes hands, a waiter that left would only lose its place.
        for (TransactionId? last = null; left > 0 && waiting.Holder != last;)
        {
            last = waiting.Holder!;
            // Even an older transaction waits a little. Most holders are about to commit, and an abort would waste their work.
            var isBrief = waiting.Operation.WaitsBriefly || Intent.Wounds(waiting.Operation, last);
            var wait = Math.Clamp(timeout / (isBrief ? 50 : 4), 1, left);
            if (await Waits.EndsWithinAsync(waiting.Task, TimeSpan.FromMilliseconds(wait), _time)) return;
            left -= wait;
        }

        if (!_parked.TryGetValue(key.Key, out var parked) || !parked.Remove(waiting)) return;
        if (parked.Count == 0) _parked.Remove(key.Key);
        waiting.Reply(ConsensusStatus.Ok, _time.GetUtcNow().ToUnixTimeMilliseconds());
    }

    private void UnparkOnVerdict(ObjectKey key, List<Waiting> queue)
    {
        if (_parked.Count == 0 || !queue.Exists(static waiting => waiting.Operation.Verdict is not null)) return;
        if (!_parked.Remove(key.Key, out var parked)) return;
        foreach (var waiting in parked) waiting.Answer = null;
        parked.AddRange(queue);
        queue.Clear();
        queue.AddRange(parked.OrderBy(static waiting => Intent.RankOf(waiting.Operation.Part?.Owner)));
    }

    /// <summary>A verdict is a fact, so it need not wait for its operation's turn.</summary>
    private void ApplyVerdicts(Register register, ObjectKey key, List<Waiting> batch)
    {
        if (register.Notes.Intent is null) return;
        foreach (var waiting in batch.Concat(_queues[key.Key]))
            if (waiting.Operation.Verdict is { } verdict) register.Settle(verdict);
    }
}
