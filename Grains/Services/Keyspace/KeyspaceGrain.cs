// SCAN, DBSIZE and FLUSHDB walk a Redis database, which is a linearizable bucket. QuorumScan asks the replicas. These invariants hold:
//
// 1. A cursor is a position in the order (key range, top bits of the key's hash), which no write or change of the ring alters. So it needs
//    no state, and any node can continue it.
// 2. The cursor passes a position only after a majority of its range's replicas has answered for it. So a key that exists during a whole
//    scan is returned exactly once. A scan is no snapshot: other keys may or may not be returned.
// 3. If a majority of the replicas holds the same record of a key, the scan goes by that record. Otherwise a linearizable read decides
//    whether the key exists.
// 4. A flush deletes each key that it finds by consensus, so it does not depend on clocks. It is not atomic.
// 5. A scan, a count or a flush never creates a database.

using Orleans.Concurrency;
using Orleans.GrainDirectory;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Pinning;
using OrleansKv.Redis;

namespace OrleansKv.Services.Keyspace;

/// <summary>Creates, scans, counts and flushes Redis databases, on the node that took the command.</summary>
[StatelessWorker(1), Reentrant, GrainDirectory(PinnedPlacement.Directory), KeepAlive]
internal sealed class KeyspaceGrain(
    Peers peers, NodeLinks links, Registers registers, BucketLookup buckets, NodeCatalog catalog, BucketChanges changes)
    : Grain, IKeyspaceGrain
{
    private const int KeysAtOnce = 256;

    private static readonly KeyspaceStep NoMajority =
        Failed(new RequestError(KvErrorCode.QuorumNotMet, "No majority of a key range's replicas answered in time."));

    private DateTimeOffset Deadline => peers.Time.GetUtcNow() + peers.Options.RequestTimeout;

    public async ValueTask<RequestError?> CreateAsync(string bucket)
    {
        if (buckets.StateOf(bucket) == BucketState.Linearizable) return null;
        if (RequestRules.CheckBucket(bucket) is { } invalid) return invalid.NotDone();
        // An operator may size a database before its first use. Any other properties show that the bucket is meant for something else.
        var present = buckets.PropertiesOf(bucket);
        var sized = buckets.Defaults with { QuotaBytes = present.QuotaBytes, Evicts = present.Evicts };
        var isSized = present == sized && sized != buckets.Defaults;
        var wanted = isSized ? changes.OfDatabase with { QuotaBytes = sized.QuotaBytes, Evicts = sized.Evicts } : changes.OfDatabase;
        var error = IsCopy(bucket)
            ? null
            : (await changes.SetAsync(bucket, wanted, entry => !isSized || entry.Properties != sized, Deadline)).Error;
        if (buckets.StateOf(bucket) == BucketState.Linearizable) return null;
        return error is { Code: not KvErrorCode.BucketInUse }
            ? error.NotDone() with { Detail = $"The bucket '{bucket}' of this database is not created yet. {error.Detail}" }
            : NotLinearizable(bucket);
    }

    public async ValueTask<KeyspaceStep> FindAsync(ImmutableArray<string> names)
    {
        // The node may have been away when a database was created. One read brings the whole catalog.
        if (names.FirstOrDefault(name => buckets.StateOf(name) != BucketState.Linearizable) is { } unknown
            && (await buckets.ReadAsync(unknown, Deadline)).Error is { } unread)
            return Failed(unread);
        var found = names.Where(name => buckets.StateOf(name) != BucketState.Plain).ToList();
        foreach (var (error, _) in await Task.WhenAll(found.Select(name => buckets.FindDecidedAsync(name, Deadline))))
            if (error is not null) return Failed(error);
        found.RemoveAll(name => buckets.StateOf(name) != BucketState.Linearizable);
        return new(null, [.. found]);
    }

    public async ValueTask<KeyspaceStep> FindWritableAsync(ImmutableArray<string> names)
    {
        var found = await FindAsync(names);
        return found.Names.Any(IsCopy) ? Failed(ReplicationTable.ReadOnly) : found;
    }

    public async ValueTask<KeyspaceStep> ScanAsync(string bucket, long? cursor, int count)
    {
        var (scan, instead) = await OpenAsync(bucket);
        if (scan is null) return instead!;
        var (live, from, began) = (new List<FoundKey>(), cursor ?? links.NextRandom() % scan.End, peers.Time.GetTimestamp());
        // One key more shows whether this page is the last. Where expired keys fill the answers, the next ones are longer.
        for (var asked = count + 1; from < scan.End && live.Count <= count && HasTime(began); asked = QuorumScan.MaxKeys)
        {
            if (await ListLiveAsync(scan, from, scan.End, asked) is not var (keys, next)) return NoMajority;
            live.AddRange(keys);
            from = next;
        }

        if (live.Count > count) from = live[count - 1].Position + 1;
        return new(null, [.. live.Where(key => key.Position < from).Select(static key => key.Name)], from < scan.End ? from : 0);
    }

    public async ValueTask<KeyspaceStep> CountAsync(string bucket, long cursor)
    {
        var (scan, instead) = await OpenAsync(bucket);
        if (scan is null) return instead!;
        if (await scan.AskAsync(cursor, scan.End, int.MaxValue, ScanDetail.NoKeys) is not var (ranges, upTo)) return NoMajority;
        var (count, expiring, began) = (0L, 0L, peers.Time.GetTimestamp());
        foreach (var votes in ranges)
        {
            var end = ScanPosition.Of(votes.Range + 1);
            if (end <= upTo && votes.Count is { } held) (count, expiring, cursor) = (count + held.Live, expiring + held.Expiring, end);
            // The replicas differ, so their keys are compared.
            while (cursor < end)
            {
                if (await ListLiveAsync(scan, cursor, end, QuorumScan.MaxKeys) is not var (keys, next)) return NoMajority;
                (count, cursor) = (count + keys.Count, next);
                expiring += keys.Count(static key => key.State == Liveness.Expiring);
                if (!HasTime(began)) return Step();
            }
        }
        return Step();

        KeyspaceStep Step() => new(null, [], cursor < scan.End ? cursor : 0, count, expiring);
    }

    /// <summary>Not by a range tombstone: its cutoff depends on clocks, and the cluster remembers only a thousand.</summary>
    public async ValueTask<KeyspaceStep> DeleteAsync(string bucket, long cursor)
    {
        var (scan, instead) = await OpenAsync(bucket);
        if (scan is null) return instead!;
        if (IsCopy(bucket)) return Failed(ReplicationTable.ReadOnly);
        if (await scan.ListAsync(cursor, scan.End, QuorumScan.MaxKeys) is not var (keys, next)) return NoMajority;
        // Expired values go too: a proposer with a slower clock would show them.
        foreach (var some in keys.Chunk(KeysAtOnce))
        {
            // With an id the delete is retried if its proposer dies, and a late copy cannot take a later write.
            var results = await Task.WhenAll(some.Select(key => registers.RunAsync(
                (bucket, key.Name), scan.N, new(RegisterAction.Delete) { Id = (ulong)links.NextRandom() + 1 }, Deadline)));
            if (Array.Find(results, static result => result.Error is not null).Error is { } error) return new(error, [], Count: keys.Count);
        }
        return new(null, [], next < scan.End ? next : 0, keys.Count);
    }

    private static KeyspaceStep Failed(RequestError error) => new(error.NotDone(), []);

    private static RequestError NotLinearizable(string bucket) => new RequestError(
        KvErrorCode.BucketInUse,
        $"The bucket '{bucket}' is in use and not linearizable, so it cannot be a database. Drop it, or change Kv:Redis:BucketPrefix.")
        .NotDone();

    private bool HasTime(long began) => peers.Time.GetElapsedTime(began) < peers.Options.RequestTimeout / 2;

    /// <summary>A bucket cannot become plain again, so one that somebody has set up is left alone even without keys.</summary>
    private bool IsSetUp(string bucket) => catalog.FindWritten(bucket) is not null || IsCopy(bucket);

    private bool IsCopy(string bucket) => peers.Replication.CopyOf(bucket)?.LinkId is not null;

    /// <summary>The bucket's scan, or else the step's result. A database that was never used is empty, and is not created.</summary>
    private async ValueTask<(QuorumScan? Scan, KeyspaceStep? Instead)> OpenAsync(string bucket)
    {
        if (ScanOf(bucket) is { } known) return (known, null);
        var (hasKeys, _) = await changes.FindKeysAsync(
            bucket, static _ => true, peers.Time.GetUtcNow() + (2 * Waits.Half(peers, Deadline)));
        // Afterwards: the keys may be the first ones of a database that was just created.
        if ((await buckets.FindDecidedAsync(bucket, Deadline)).Error is { } error) return (null, Failed(error));
        if (ScanOf(bucket) is null && await buckets.CheckCatalogAsync(Deadline) is { } doubt) return (null, Failed(doubt));
        var instead = hasKeys || IsSetUp(bucket) ? Failed(NotLinearizable(bucket)) : new(null, []);
        return (ScanOf(bucket), instead);
    }

    private QuorumScan? ScanOf(string bucket) => catalog.FindWritten(bucket)?.Properties is { Consistency: Consistency.Linearizable } known
        ? new QuorumScan(peers, links, bucket, known.N)
        : null;

    private async Task<(List<FoundKey> Keys, long Next)?> ListLiveAsync(QuorumScan scan, long from, long to, int maxKeys)
    {
        if (await scan.ListAsync(from, to, maxKeys) is not var (keys, next)) return null;
        var unsure = Enumerable.Range(0, keys.Count).Where(i => keys[i].State == Liveness.Unsure).ToDictionary(i => keys[i].Name);
        if (!await registers.TryReadEachAsync(scan.Bucket, unsure.Keys, scan.N, () => Deadline, Take)) return null;
        return (keys.FindAll(static key => key.State is Liveness.Live or Liveness.Expiring), next);

        void Take(string key, RegisterAnswer read)
        {
            // It is listed, so that a client finds it and can delete it.
            if (read.Kind == AnswerKind.Lost) keys[unsure[key]] = keys[unsure[key]] with { State = Liveness.Live };
            if (read.Content is { } content) keys[unsure[key]] = keys[unsure[key]] with { State = ReplicaScan.StateOfLive(content) };
        }
    }
}
