using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Storage.Index;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Transactions;

/// <summary>What a replica has found. Of several, the last one here counts.</summary>
internal enum Settling
{
    /// <summary>No intent hid an acknowledged write.</summary>
    Needless,

    /// <summary>A majority has those writes now, but perhaps not this replica. Others may have answered before they had them.</summary>
    Done,

    /// <summary>An intent may still hide an acknowledged write.</summary>
    Failed,
}

/// <summary>
/// A client may hear of a commit while the keys still have its intents. So each replica has those settled before it answers a listing, a
/// scan or a reader of the feed. A majority has each intent, so every quorum meets it. A listing or a scan then asks once more, and finds
/// the write. Safe on any thread.
/// </summary>
internal sealed class AcknowledgedIntents(Peers peers, NodeIndex index, Registers registers, BucketLookup buckets)
{
    private static readonly Backoff Retry = Backoff.FromMilliseconds(2, 64);

    /// <summary>The same as <see cref="SettleAsync(string, RangeKeys)"/>, for all ranges of this node.</summary>
    public Task<Settling> SettleAsync(string bucket) => WorstOfAsync(Begin(bucket).Values);

    /// <summary>Begins for each range that has intents.</summary>
    public Dictionary<int, Task<Settling>> Begin(string bucket) => index.Current.Ranges
        .Where(keys => keys.Intents > 0 && keys.Range < peers.Ring.Snapshot.KeyRanges)
        .ToDictionary(static keys => keys.Range, keys => SettleAsync(bucket, keys));

    /// <summary>It takes half of a replica's time at most.</summary>
    public async Task<Settling> SettleAsync(string bucket, RangeKeys keys)
    {
        if (keys.Intents == 0 || keys.TotalsOf(bucket).Intents == 0) return Settling.Needless;
        var settling = SettleAllAsync(bucket, keys);
        return await Waits.EndsWithinAsync(settling, peers.Options.ReplicaTimeout / 2, peers.Time) ? await settling : Settling.Failed;
    }

    private static async Task<Settling> WorstOfAsync(IEnumerable<Task<Settling>> parts) =>
        (await Task.WhenAll(parts)).DefaultIfEmpty().Max();

    private async Task<Settling> SettleAllAsync(string bucket, RangeKeys keys)
    {
        try
        {
            var held = await keys.ScanAsync(scan => scan.WithIntents().Where(each => each.Key.Bucket == bucket).ToList());
            var (replica, writes) = (await peers.OpenOwnAsync(keys.Range), new List<(TransactionId Owner, ObjectKey Key)>());
            // One record at a time is in memory: it may have two large values.
            foreach (var key in held.Select(static each => each.Key))
            {
                var read = await replica.ReadAsync(key, peers.Ring.Snapshot.VersionOf(keys.Range));
                if (read.Status == ReadStatus.StaleRing) return Settling.Failed;
                if (StoredIntents.IntentOf(read.Set) is { Staged: not null, Owner: var owner } && owner.IsParallel())
                    writes.Add((owner, key));
            }

            var owners = writes.GroupBy(static write => write.Owner, static write => write.Key);
            return await WorstOfAsync(owners.Select(owner => SettleAsync(owner.Key, owner)));
        }
        catch (IOException)
        {
            // The caller's own read of the store meets the same failure, and reports it.
            return Settling.Failed;
        }
    }

    private async Task<Settling> SettleAsync(TransactionId owner, IEnumerable<ObjectKey> keys)
    {
        var deadline = peers.Time.GetUtcNow() + peers.Options.RequestTimeout;
        TransactionState? state;
        for (var pause = Retry.First; ; pause = Retry.After(pause))
        {
            state = await registers.FindStateAsync(owner, TableAction.AbortIfIdle, fences: false, deadline);
            if (state != TransactionState.Staging) break;
            await Task.Delay(pause, peers.Time);
        }

        if (state is null) return Settling.Failed;
        // Such a transaction has not been acknowledged.
        if (state is TransactionState.Pending or TransactionState.Aborted) return Settling.Needless;
        // An entry is forgotten after its keys are settled.
        if (state != TransactionState.Committed) return Settling.Done;
        var settle = new RegisterOperation(RegisterAction.Settle) { Verdict = new(owner, IsCommitted: true) };
        var results = await Task.WhenAll(keys.Select(key => registers.RunAsync(key, buckets.PropertiesOf(key.Bucket).N, settle, deadline)));
        return Array.TrueForAll(results, static result => result.Error is null) ? Settling.Done : Settling.Failed;
    }
}
