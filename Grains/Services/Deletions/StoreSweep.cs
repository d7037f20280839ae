using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Deletions;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage;

namespace OrleansKv.Services.Deletions;

/// <summary>Removes deleted versions from this node's store, also those kept for other nodes. Runs in the sweep grain's turns.</summary>
internal sealed class StoreSweep(
    Peers peers, INodeStore store, BucketLookup buckets, Registers registers, TransferPace pace, ILogger<SweepGrain> logger)
{
    /// <summary>These weights bound a batch at 256 small keys, or 32 linearizable ones.</summary>
    private const int BytesPerKey = 4 << 10;
    private const int BytesPerRegister = 32 << 10;

    /// <summary>Values are read whole, so batches grow only while they cost less than this.</summary>
    private const int BatchBytes = 1 << 20;
    private const int LeastBatch = 8;

    private readonly HashSet<string> _failedBuckets = [];
    private List<Deletion> _running = [];
    private int _percent;

    /// <summary>
    /// Whether a start must repeat earlier sweeps. A record that they could not read may be readable again, and a lost removal shows the
    /// value before it.
    /// </summary>
    public bool MustRepeat => store.MayHaveForgotten || store.Losses.Count > 0;

    public int PercentOf(Deletion deletion) => _running.Exists(each => each.Id == deletion.Id) ? _percent : 0;

    /// <summary>Visits the keys that the deletions cover, and returns the deletions of which nothing is left.</summary>
    /// <exception cref="IOException">The store cannot be read or written.</exception>
    public async Task<List<Deletion>> RunAsync(List<Deletion> deletions, CancellationToken cancellationToken)
    {
        (_running, _percent) = (deletions, 0);
        _failedBuckets.Clear();
        var scans = ScansOf(deletions).ToList();
        var ranges = await peers.ListOwnRangesAsync(store);
        foreach (var (done, range) in ranges.Index())
        {
            _percent = 100 * done / ranges.Count;
            var replica = await peers.OpenOwnAsync(range);
            foreach (var (deletion, bucket, prefix) in scans)
            {
                cancellationToken.ThrowIfCancellationRequested();
                await foreach (var keys in replica.ListAsync(bucket, prefix, withDamaged: IsUnfinished(deletion)))
                {
                    keys.RemoveAll(key => DeletionTable.OwnerOf(key) != deletion.Bucket || !DeletionTable.Covers(deletion, key));
                    await SweepAsync(replica, keys, cancellationToken);
                }
            }
        }
        store.Shrink();
        return deletions.FindAll(each => !_failedBuckets.Contains(each.Bucket));
    }

    private bool IsUnfinished(Deletion deletion) => peers.Deletions.Unfinished.Any(each => each.Id == deletion.Id);

    /// <summary>Where the covered keys are. One visit of a key applies all deletions, so a prefix within another is left out.</summary>
    private static IEnumerable<(Deletion Deletion, string Bucket, string Prefix)> ScansOf(List<Deletion> deletions)
    {
        foreach (var ofBucket in deletions.GroupBy(static each => each.Bucket))
        {
            string? outer = null;
            foreach (var each in ofBucket.OrderBy(static each => each.Prefix, StringComparer.Ordinal))
            {
                if (each.Scope == DeletionScope.Bucket) yield return (each, DeletionTable.PropertiesBucket, each.Bucket);
                // A drop takes the heads too, which another deletion of all keys leaves.
                if (each.Scope == DeletionScope.Bucket && outer is not null) yield return (each, each.Bucket, PartitionNames.HeadMark);
                if (each.Partition is { } partition) yield return (each, each.Bucket, partition);
                if (each.Partition is not null || (outer is not null && (each.Prefix ?? "").StartsWith(outer, StringComparison.Ordinal)))
                    continue;
                outer = each.Prefix ?? "";
                yield return (each, each.Bucket, outer);
                yield return (each, CellNames.BucketOf(each.Bucket), outer);
            }
        }
    }

    private async Task SweepAsync(Replica replica, List<ObjectKey> keys, CancellationToken cancellationToken)
    {
        for (var (next, batch) = (0, LeastBatch); next < keys.Count;)
        {
            var begun = pace.Now;
            var cost = (await Task.WhenAll(keys.Skip(next).Take(batch).Select(key => SweepAsync(replica, key)))).Sum();
            (next, batch) = (next + batch, cost < BatchBytes ? 2 * batch : Math.Max(LeastBatch, batch / 2));
            await pace.RestAsync(begun, cancellationToken);
        }
    }

    /// <summary>Returns the cost in bytes.</summary>
    private async Task<long> SweepAsync(Replica replica, ObjectKey key)
    {
        if (_failedBuckets.Contains(key.Bucket)) return BytesPerKey;
        var cutoff = peers.Deletions.CutoffOf(key);
        var (held, left) = await replica.PurgeAsync(key);
        if (left.IsNothing && !held.IsNothing) DeletionMetrics.Removed.Add(1);
        // A staged value counts too. If its commit came after the cutoff is forgotten, a part of the transaction would survive.
        if (StoredIntents.PossibleValues(left).All(value => value.Written > cutoff)) return BytesPerKey + held.ValueBytes();
        if (await DeleteRegisterAsync(key, cutoff)) DeletionMetrics.Removed.Add(1);
        else _failedBuckets.Add(key.Bucket);
        return BytesPerRegister + held.ValueBytes();
    }

    /// <summary>A read turns a deleted value into a tombstone by consensus, if the proposer has heard of the deletion.</summary>
    private async Task<bool> DeleteRegisterAsync(ObjectKey key, long cutoff)
    {
        var deadline = peers.Time.GetUtcNow() + peers.Options.RequestTimeout;
        var (unknown, bucket) = await buckets.FindAsync(key.Bucket, deadline);
        var (error, read, _) = bucket is { Consistency: Consistency.Linearizable }
            ? await registers.RunAsync(key, bucket.N, RegisterOperation.Read, deadline)
            : new RegisterResult(unknown);
        if (error is not null) logger.SweepFailed(error.Detail);
        return error is null && read is not null && (read.Content is null || read.Written.UnixMilliseconds > cutoff);
    }
}
