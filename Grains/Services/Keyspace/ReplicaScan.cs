using OrleansKv.Redis;
using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Keyspace;

/// <summary>
/// A replica's side of scans. The index has the keys by their hashes, and knows when they end. So a scan seldom reads a record, and a
/// count seldom walks the keys. To be made in the replica's turns.
/// </summary>
internal sealed class ReplicaScan(int range, ReplicaReads reads, IHeldKeys held, DeletionTable deletions, TimeProvider time)
{
    private const int ReadsAtOnce = 32;
    private const int MinPage = 16;
    private const int MaxPage = 1_024;

    /// <summary>A count from the totals cannot stop halfway, so it passes no more expired keys than these.</summary>
    private const int MaxExpired = 65_536;

    private readonly Turns _turns = new();

    public static Liveness StateOfLive(ValueContent content) => content.ExpiresAt is null ? Liveness.Live : Liveness.Expiring;

    /// <summary>Scans the range, and returns the position before which it stopped. It may be called on any thread.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task<(ScannedRange Held, long Next)> ScanAsync(ScanCall call, int maxKeys, int maxChars, Func<bool> isLate)
    {
        await _turns;
        var (from, end) = (Math.Max(call.From, ScanPosition.Of(range)), ScanPosition.Of(range + 1));
        var index = await held.GetKeysAsync();
        if (!index.Holds(call.Bucket)) return (new(range, [], 0, 0), end);
        if (from == ScanPosition.Of(range) && await AnswerFromTotalsAsync(index, call) is { } whole) return (whole, end);

        var (keys, live, expiring, checksum, last, mustEnd) = (new List<ScannedKey>(), (int?)0, 0, 0UL, -1L, false);
        var (first, size) = (ScanPosition.FirstHashOf(from), Math.Clamp(maxKeys, MinPage, MaxPage) + 1);
        while (true)
        {
            // Before the page is read: a deletion may finish meanwhile.
            var isBeingDeleted = IsBeingDeleted(call.Bucket);
            var trimmed = await index.FindTrimmedHeadsAsync(call.Bucket);
            var page = await index.ScanAsync(scan => scan.AllByHash(call.Bucket, first, size));
            foreach (var (key, stored) in page.Zip(await StatesOfAsync(index, page, isBeingDeleted)))
            {
                var state = InPartition(key.Key.Key, stored, trimmed);
                var (hash, digest) = key.Held;
                var position = ScanPosition.Of(range, hash);
                if (position > last && (keys.Count >= maxKeys || maxChars <= 0 || mustEnd)) return Before(position);
                (last, checksum, first) = (position, checksum ^ BucketTotals.TermOf(hash, digest), unchecked(hash + 1));
                live = state == Liveness.Unsure ? null : state is Liveness.Live or Liveness.Expiring ? live + 1 : live;
                if (state == Liveness.Expiring) expiring++;
                if (call.Detail == ScanDetail.NoKeys || (call.Detail != ScanDetail.AllKeys && state == Liveness.Tombstone)) continue;
                keys.Add(new(key.Key.Key, digest, state));
                maxChars -= key.Key.Key.Length;
            }

            if (page.Count < size || first == 0) return Before(end);
            // Even a late scan reads on, because the next key may share the last one's position.
            mustEnd = isLate();
            size = mustEnd ? MinPage : Math.Min(4 * size, MaxPage);
            await Task.Yield();
        }

        (ScannedRange, long) Before(long next) => (new(range, [.. keys], live, checksum, expiring), next);
    }

    /// <summary>Clients never see a head. Only the proposer knows what a trim has taken.</summary>
    private static Liveness InPartition(string key, Liveness stored, ImmutableArray<string> trimmedHeads) =>
        PartitionNames.IsHidden(key) ? Liveness.Tombstone
        : !trimmedHeads.IsEmpty && stored != Liveness.Tombstone && trimmedHeads.Any(head => PartitionNames.MayBelongTo(key, head))
            ? Liveness.Unsure
            : stored;

    /// <summary>No index tells which values an unfinished deletion covers.</summary>
    private bool IsBeingDeleted(string bucket) => deletions.Unfinished.Any(deletion => deletion.Bucket == bucket);

    /// <summary>The answer for the whole range; null if that takes a walk over its keys.</summary>
    private async ValueTask<ScannedRange?> AnswerFromTotalsAsync(RangeKeys index, ScanCall call)
    {
        var (isBeingDeleted, totals, now) = (IsBeingDeleted(call.Bucket), index.TotalsOf(call.Bucket), time.GetUtcNow());
        if (totals.Damaged > 0 || totals.Heads > 0) return null;
        if (call.Detail != ScanDetail.AllKeys && totals.Tombstones == totals.Keys && totals.Intents == 0)
            return CountOf(totals, expired: 0);
        if (call.Detail != ScanDetail.NoKeys || isBeingDeleted) return null;
        if (totals.Ending == totals.Tombstones) return CountOf(totals, expired: 0);
        return await index.ScanAsync(scan => CountUnexpired(index, scan, call.Bucket, now));
    }

    /// <summary>The totals count expired values until they are reaped. Those are at the head of their queue.</summary>
    private ScannedRange? CountUnexpired(RangeKeys index, RangeScan scan, string bucket, DateTimeOffset now)
    {
        var (from, end, expired) = (RowAt(0), RowAt(now.UtcTicks + 1), 0);
        BucketTotals totals;
        IRowCursor ended;
        // Both of one moment, or a key that is reaped in between would count as a value.
        lock (index.Index.Writer) (totals, ended) = (index.TotalsOf(bucket), index.Index.Rows.Seek(from, end));
        foreach (var (passed, key) in scan.States(() => ended, end.Length).Index())
        {
            if (passed >= Math.Min(totals.Keys, MaxExpired)) return null;
            if (key.Key.Bucket == bucket && !key.Is(KeyTraits.Tombstone)) expired++;
        }

        return CountOf(totals, expired);

        byte[] RowAt(long ticks) => RowWriter.Key(RowKind.End, range).Byte((byte)KeyTraits.Register).Fixed64((ulong)ticks).ToArray();
    }

    private ScannedRange CountOf(BucketTotals totals, int expired) => new(
        range, [], (int)(totals.Keys - totals.Tombstones - expired), totals.Checksum, (int)(totals.Ending - totals.Tombstones - expired));

    private async ValueTask<Liveness[]> StatesOfAsync(RangeKeys index, List<IndexedKey> page, bool isBeingDeleted)
    {
        var now = time.GetUtcNow().UtcTicks;
        var states = page.Select(key => key switch
        {
            _ when key.Is(KeyTraits.Damaged) => Liveness.Unsure,
            // A commit may bring a value. So a flush deletes the key, which waits for the verdict.
            _ when key.Is(KeyTraits.Tombstone) => key.Is(KeyTraits.Intent) ? Liveness.Ended : Liveness.Tombstone,
            _ when isBeingDeleted => Liveness.Unsure,
            { MayEnd: false } => Liveness.Live,
            { EndTicks: long.MaxValue } => Liveness.Unsure,
            _ => key.EndTicks <= now ? Liveness.Ended : Liveness.Expiring,
        }).ToArray();
        foreach (var some in Enumerable.Range(0, states.Length).Where(i => states[i] == Liveness.Unsure).Chunk(ReadsAtOnce))
            await Task.WhenAll(some.Select(async i => states[i] = await ReadAsync(index, page[i].Key, page[i].Digest)));
        return states;
    }

    private async Task<Liveness> ReadAsync(RangeKeys index, ObjectKey key, uint digest)
    {
        var set = await reads.ReadSoundAsync(key);
        var isUnchanged = (await index.FindAsync(key))?.State.Digest == digest;
        if (!isUnchanged || RegisterRecords.ProposalOf(set) is not { } record) return Liveness.Unsure;
        if (record.Content.IsTombstone) return Liveness.Tombstone;
        var isCovered = deletions.CutoffOf(key) is > 0 and var cutoff && record.Written.UnixMilliseconds <= cutoff;
        return isCovered || record.Content.HasExpired(time.GetUtcNow()) ? Liveness.Ended : StateOfLive(record.Content);
    }
}
