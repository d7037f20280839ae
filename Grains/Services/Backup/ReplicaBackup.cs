using OrleansKv.Backup;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Services.Indexes;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Backup;

/// <summary>A replica's side of a backup: its records in the order of their hashes. Used in the replica's turns.</summary>
internal sealed class ReplicaBackup(
    Replica replica, IRangeStore store, ReplicaIndexes indexes, RangeCompleteness completeness, TransferPace pace, NodeHistory? history)
{
    /// <summary>A larger record has a page of its own.</summary>
    public const int PageBytes = 2 << 20;

    private static readonly HeldRecords Stale = new(ExchangeStatus.StaleRing, [], []);

    public async ValueTask<HeldRecords> ReadAsync(long ringVersion, ulong first, ulong last, string? bucket)
    {
        if (replica.Reads.IsStale(ringVersion)) return Stale;
        try
        {
            // As of before and after the read: a refill may end meanwhile, and the read may find damage.
            var (begun, before) = (pace.Now, RangeOf(ringVersion));
            var keys = await indexes.GetKeysAsync();
            var (page, end) = (new List<PlacedKey>(), last);
            if (bucket is null ? keys.Count > 0 : keys.Holds(bucket))
                (page, end) = await keys.ScanAsync(scan => List(scan, first, last, bucket));
            var (records, damaged) = await ReadAsync(WithUnlisted(page, first, end, bucket));
            var packed =
                PackedRecords.Pack(records.Select(static each => each.Set.HasIntent() ? new(each.Key, each.Set.WithoutIntent()) : each));
            var after = RangeOf(ringVersion);
            // By a newer ring, a hand-over may have dropped keys before the scan came to them.
            return replica.Reads.IsStale(ringVersion) ? Stale : new HeldRecords(
                ExchangeStatus.Ok, packed, [.. damaged], end, Math.Min(before.PlainUpTo, after.PlainUpTo),
                Math.Min(before.VotesUpTo, after.VotesUpTo), pace.Spend(begun).Rest)
            {
                Locked = [.. records.Where(static each => each.Set.HasIntent()).Select(static each => each.Key)],
            };
        }
        catch (IOException exception)
        {
            return new HeldRecords(replica.Reads.NotRead(exception).Status, [], []);
        }
    }

    /// <summary>Changed keys are not paced: their copy must be faster than their writers.</summary>
    public async ValueTask<HeldRecords> ReadChangedAsync(long ringVersion, ImmutableArray<ObjectKey> keys, ulong last, Guid? cutId)
    {
        var cut = cutId is { } id ? history?.Find(id) : null;
        if (IsStale()) return Stale;
        var (before, records, damaged, bytes) =
            (cut?.State.Ranges[replica.Id.Range] ?? RangeOf(ringVersion), new List<KeyVersions>(), new List<ObjectKey>(), 0L);
        try
        {
            var places = await (await indexes.GetKeysAsync()).ScanAsync(scan => Find(scan, keys, last));
            var listed = new Queue<VersionSet?>(await ReadListedAsync([.. places.OfType<PlacedKey>()]));
            if (places.Count < keys.Length) last = Math.Min(last, KeyHash.Of(keys[places.Count]) - 1);
            foreach (var (key, place) in keys.Zip(places).TakeWhile(each => KeyHash.Of(each.First) <= last))
            {
                var set = await ReadSoundAsync(key, place is null ? null : listed.Dequeue());
                if (cut is not null && set is { } now)
                {
                    set = history!.StateAt(cut, key, now);
                    if (set is null) return Stale;
                }

                if (set is null) damaged.Add(key);
                else if (!set.IsNothing) records.Add(new KeyVersions(key, set));
                // A state at a cut may be larger than the present one.
                if ((bytes += ExchangeSize.Of(key, set ?? VersionSet.Empty)) > 2 * PageBytes) last = KeyHash.Of(key);
            }
        }
        catch (IOException exception)
        {
            return new HeldRecords(replica.Reads.NotRead(exception).Status, [], []);
        }

        // Damage that is found after a cut may have been there before.
        var after = RangeOf(ringVersion);
        return IsStale() ? Stale : new HeldRecords(
            ExchangeStatus.Ok, PackedRecords.Pack(records), [.. damaged], last, Math.Min(before.PlainUpTo, after.PlainUpTo),
            Math.Min(before.VotesUpTo, after.VotesUpTo));

        // The states of a cut stay as they were, whatever the ring does afterwards.
        bool IsStale() => cutId is null ? replica.Reads.IsStale(ringVersion) : cut?.Ring.VersionOf(replica.Id.Range) != ringVersion;
    }

    private CutRange RangeOf(long ringVersion) => NodeHistory.RangeOf(completeness, replica.Id.Range, ringVersion);

    /// <summary>The places of the first keys, up to a page. Null for a key that is missing or damaged.</summary>
    private static List<PlacedKey?> Find(RangeScan scan, ImmutableArray<ObjectKey> keys, ulong last)
    {
        var (places, bytes) = (new List<PlacedKey?>(keys.Length), 0L);
        foreach (var key in keys.TakeWhile(key => KeyHash.Of(key) <= last))
        {
            places.Add(scan.FindPlaced(key));
            if ((bytes += places[^1]?.Place.Length ?? 0) > PageBytes) last = KeyHash.Of(key);
        }

        return places;
    }

    /// <summary>Keys with the same hash are never split between pages.</summary>
    private static (List<PlacedKey> Page, ulong Last) List(RangeScan scan, ulong first, ulong last, string? bucket)
    {
        var (found, next) = scan.PageOfPlaces(static _ => true, first);
        var (page, bytes, previous) = (new List<PlacedKey>(found.Count), 0L, first);
        foreach (var key in found)
        {
            var (hash, name) = (key.State.Hash, key.State.Key.Bucket);
            if (hash > last) return (page, last);
            if (!IsWanted(name, bucket)) continue;
            bytes += key.Place.Length;
            if (bytes > PageBytes && hash > previous) return (page, hash - 1);
            page.Add(key);
            previous = hash;
        }

        return (page, next is { } behind ? Math.Min(last, behind - 1) : last);
    }

    /// <summary>Promises belong to this cluster's key ranges, and the catalog has the metadata.</summary>
    private static bool IsWanted(string name, string? bucket) =>
        bucket is null ? !RegisterRecords.IsInternal(name) && name != BucketLookup.ReservedBucket : name == bucket;

    /// <summary>A damaged key that the index lacks would pass for one that was never written.</summary>
    private List<PlacedKey> WithUnlisted(List<PlacedKey> page, ulong first, ulong last, string? bucket)
    {
        if (store is not IReadsListed { Unlisted: { Count: > 0 } unlisted }) return page;
        var more = unlisted.Where(key => KeyHash.Of(key) >= first && KeyHash.Of(key) <= last && IsWanted(key.Bucket, bucket))
            .Select(static key => ListedIndex.EntryOf(key, null, digest: 0, length: 1));
        return [.. page.UnionBy(more, static each => each.State.Key).OrderBy(static each => KeyHash.Of(each.State.Key))];
    }

    private async Task<(List<KeyVersions> Records, List<ObjectKey> Damaged)> ReadAsync(List<PlacedKey> page)
    {
        var listed = await ReadListedAsync(page);
        var (records, damaged) = (new List<KeyVersions>(page.Count), new List<ObjectKey>());
        for (var i = 0; i < page.Count; i++)
        {
            var key = page[i].State.Key;
            if (await ReadSoundAsync(key, listed[i]) is not { } set) damaged.Add(key);
            else if (!set.IsNothing) records.Add(new KeyVersions(key, set));
        }

        return (records, damaged);
    }

    private ValueTask<VersionSet?[]> ReadListedAsync(List<PlacedKey> page) =>
        page.Count > 0 && store is IReadsListed pages ? pages.ReadListedAsync(page) : new(new VersionSet?[page.Count]);

    /// <summary>Empty for a missing key, and null for a damaged one.</summary>
    private async ValueTask<VersionSet?> ReadSoundAsync(ObjectKey key, VersionSet? listed)
    {
        try
        {
            return (listed ?? await replica.Reads.ReadRecordAsync(key) ?? VersionSet.Empty) is var set && set.Verify() ? set : null;
        }
        catch (RecordDamagedException)
        {
            return null;
        }
    }
}
