using System.Text;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Index;

/// <summary>
/// The orders in which a range's keys can be read. Scans are lazy and may block: see <see cref="RangeKeys.ScanAsync"/>. They show all
/// writes that completed before they began. The scans by hash, name and end leave out damaged keys.
/// </summary>
internal sealed class RangeScan(RangeKeys keys)
{
    private const int KeysPerPage = 1_024, MaxTrimmedHeads = 64;

    public IndexedKey? Find(ObjectKey key) => FindPlaced(key)?.State;

    public PlacedKey? FindPlaced(ObjectKey key) => keys.Find(key) is { Place.IsDamaged: false } found ? found : null;

    /// <summary>The key with a hash; of several, the one that was entered last.</summary>
    public IndexedKey? Find(ulong hash)
    {
        var found = new List<PlacedKey>(1);
        PlacedKey.ReadAll(keys.Get(keys.KeyRow(hash)), static place => !place.IsDamaged, found);
        return found is [.., var last] ? last.State : null;
    }

    /// <summary>The keys of all buckets between two hashes, both included.</summary>
    public IEnumerable<IndexedKey> ByHash(ulong first = 0, ulong last = ulong.MaxValue) =>
        Entries(() => SeekHashes(first, last), static place => !place.IsDamaged).Select(static entry => entry.State);

    /// <summary>The first keys of some buckets from a hash on. Small buckets beside large ones are read by name, and sorted.</summary>
    public List<IndexedKey> ByHash(IReadOnlyCollection<string> buckets, ulong first, int maxKeys)
    {
        double wanted = buckets.Sum(bucket => keys.TotalsOf(bucket).Keys);
        var ordered = wanted * wanted < Math.Min(maxKeys, wanted / 2) * keys.Count || wanted == 0
            ? buckets.SelectMany(bucket => ByName(bucket)).Where(key => key.Hash >= first).OrderBy(static key => key.Hash)
            : ByHash(first).Where(key => buckets.Contains(key.Key.Bucket));
        return [.. ordered.Take(maxKeys)];
    }

    /// <summary>The same for one bucket, with its damaged keys.</summary>
    public List<IndexedKey> AllByHash(string bucket, ulong first, int maxKeys) => keys.TotalsOf(bucket).Damaged == 0
        ? ByHash([bucket], first, maxKeys)
        : [.. Entries(() => SeekHashes(first, ulong.MaxValue), static _ => true).Where(entry => entry.State.Key.Bucket == bucket)
            .Select(static entry => RangeKeys.StateOf(entry)!.Value).Take(maxKeys)];

    /// <summary>Some keys whose newest record is at a wanted place, and the hash at which the next page begins.</summary>
    public (List<PlacedKey> Keys, ulong? Next) PageOfPlaces(Func<RecordPlace, bool> isWanted, ulong first)
    {
        using var rows = SeekHashes(first, ulong.MaxValue);
        List<PlacedKey> found = [];
        while (rows.MoveNext())
        {
            if (found.Count >= KeysPerPage) return (found, new RowReader(rows.Key[RowWriter.TableBytes..]).Fixed64());
            PlacedKey.ReadAll(rows.Value, isWanted, found);
        }

        return (found, null);
    }

    /// <summary>A bucket's keys with a prefix, after a name, in ordinal order.</summary>
    public IEnumerable<IndexedKey> ByName(string bucket, string prefix = "", string? after = null) =>
        AllNames(bucket, prefix, after).Where(static key => !key.Is(KeyTraits.Damaged));

    /// <summary>The same with damaged keys.</summary>
    public IEnumerable<IndexedKey> AllNames(string bucket, string prefix, string? after) =>
        States(() => SeekNames(RowKind.Name, bucket, prefix, after), RowWriter.TableBytes);

    /// <summary>
    /// Keys of a partition, with damaged ones. The rows by name have nearly all of them in the right order. The few that they may not
    /// have further rows. Those are merged in from the first such key on: all keys before it come first in either order.
    /// </summary>
    public IEnumerable<IndexedKey> Within(string bucket, KeyInterval interval)
    {
        if (!keys.Holds(bucket)) yield break;
        using var named = States(() => Seek(name => RowWriter.Key(RowKind.Name, keys.Range).Name(name)), RowWriter.TableBytes)
            .GetEnumerator();
        var (hasNamed, hasOrdinalBounds) = (named.MoveNext(), Utf8Order.IsOrdinal(interval.From) && Utf8Order.IsOrdinal(interval.To));
        string? last = null;
        for (; hasOrdinalBounds && hasNamed && Utf8Order.IsOrdinal(named.Current.Key.Key); hasNamed = named.MoveNext())
        {
            last = named.Current.Key.Key;
            yield return named.Current;
        }

        if (hasOrdinalBounds && !hasNamed) yield break;
        interval = interval.After(last);
        using var others = Seek(name => RowWriter.Key(RowKind.Utf8Name, keys.Range).Utf8Name(name));
        var (order, other) = (interval.Order(), NextOther());
        while (hasNamed || other is not null)
        {
            if (other is { } next && (!hasNamed || order.Compare(next.Key.Key, named.Current.Key.Key) <= 0))
            {
                yield return next;
                other = NextOther();
                continue;
            }

            if (Utf8Order.IsOrdinal(named.Current.Key.Key)) yield return named.Current;
            hasNamed = named.MoveNext();
        }

        IRowCursor Seek(Func<ObjectKey, RowWriter> rowOf) => keys.Index.Rows.SeekFew(
            rowOf(new(bucket, interval.From)).ToArray(), rowOf(new(bucket, interval.To)).ToArray(), interval.IsReverse);

        IndexedKey? NextOther() => others.MoveNext()
            ? StateOf(new(bucket, Encoding.UTF8.GetString(others.Key[(RowWriter.TableBytes + bucket.Length + 1)..])), new(others.Value))
            : null;
    }

    /// <summary>The heads of partitions that have one of the expiries which mark unfinished work.</summary>
    public IEnumerable<IndexedKey> HeadsMarked(long expiry)
    {
        var ticks = DateTimeOffset.FromUnixTimeMilliseconds(expiry).UtcTicks;
        var (from, end) = (EndRow(KeyTraits.Register, ticks), EndRow(KeyTraits.Register, ticks + 1));
        return States(() => keys.Index.Rows.Seek(from, end), end.Length).Where(static key => PartitionNames.IsHead(key.Key.Key));
    }

    /// <summary>The pages of a key's collection that are not tombstones.</summary>
    public IEnumerable<IndexedKey> PagesOf(ObjectKey owner) =>
        AllNames(owner.Bucket, PageNames.PrefixOf(owner.Key), after: null).Where(static page => !page.Is(KeyTraits.Tombstone));

    /// <summary>A bucket's heads with a trim that is not swept. Where there are many, one name stands for all heads.</summary>
    public ImmutableArray<string> TrimmedHeads(string bucket) =>
        HeadsMarked(PartitionHead.HasTrims).Where(head => head.Key.Bucket == bucket).Take(MaxTrimmedHeads + 1).ToList() is var heads
        && heads.Count > MaxTrimmedHeads
            ? [PartitionNames.HeadMark]
            : [.. heads.Select(static head => head.Key.Key)];

    /// <summary>The same as <see cref="AllNames"/>, for cells that are not removed. They may have expired.</summary>
    public IEnumerable<IndexedKey> PresentCells(string bucket, string prefix = "", string? after = null) =>
        States(() => SeekNames(RowKind.PresentCell, bucket, prefix, after), RowWriter.TableBytes);

    /// <summary>Of the value that a cell belongs to, the cells that expire after one time and by another, in Unix milliseconds.</summary>
    public IEnumerable<IndexedKey> ExpiringCells(ObjectKey cell, long after, long upTo)
    {
        var (from, end) = (Behind(after), Behind(upTo));
        return States(() => keys.Index.Rows.Seek(from, end), from.Length);

        byte[] Behind(long time) => keys.ValueRow(RowKind.ExpiringCell, cell).Fixed64((ulong)Math.Max(0, time) + 1).ToArray();
    }

    /// <summary>The keys in one of the <see cref="IndexedKey.EndQueues"/> that end before a time, after a key, earliest first.</summary>
    public IEnumerable<IndexedKey> ByEnd(KeyTraits queue, long beforeTicks, IndexedKey? after = null)
    {
        var (from, end) = (after?.EndRow(keys.Range).Byte(0).ToArray() ?? EndRow(queue, 0), EndRow(queue, Math.Max(0, beforeTicks)));
        return States(() => keys.Index.Rows.Seek(from, end), end.Length);
    }

    /// <summary>The keys of all buckets that a transaction holds.</summary>
    public IEnumerable<IndexedKey> WithIntents() => States(
        () => keys.Index.Rows.Seek(RowWriter.Key(RowKind.Intent, keys.Range).ToArray(), RowWriter.Key(RowKind.Intent, keys.Range).ToEnd()),
        RowWriter.TableBytes);

    public IRowCursor SeekHashes(ulong first, ulong last) => keys.Index.Rows.Seek(keys.KeyRow(first).ToArray(), keys.KeyRow(last).ToEnd());

    public IRowCursor SeekNames(RowKind kind, string bucket, string prefix, string? after)
    {
        var from = string.CompareOrdinal(after, prefix) >= 0 ? Row(after!).Byte(0) : Row(prefix);
        return keys.Index.Rows.Seek(from.ToArray(), Row(prefix).ToEnd());

        RowWriter Row(string name) => RowWriter.Key(kind, keys.Range).Name(new ObjectKey(bucket, name));
    }

    public static IEnumerable<PlacedKey> Entries(Func<IRowCursor> seek, Func<RecordPlace, bool> isWanted)
    {
        using var rows = seek();
        for (List<PlacedKey> found = []; rows.MoveNext(); found.Clear())
        {
            PlacedKey.ReadAll(rows.Value, isWanted, found);
            foreach (var entry in found) yield return entry;
        }
    }

    /// <summary>Reads rows whose keys end with a name, and whose values are states.</summary>
    public IEnumerable<IndexedKey> States(Func<IRowCursor> seek, int nameOffset)
    {
        using var rows = seek();
        while (rows.MoveNext()) yield return StateOf(RowReader.NameOf(rows.Key[nameOffset..]), new RowReader(rows.Value));
    }

    private byte[] EndRow(KeyTraits queue, long ticks) =>
        RowWriter.Key(RowKind.End, keys.Range).Byte((byte)queue).Fixed64((ulong)ticks).ToArray();

    private IndexedKey StateOf(ObjectKey key, RowReader row)
    {
        var state = IndexedKey.Read(key, ref row);
        return !row.Rest.IsEmpty && row.Number() == keys.Index.Run ? state with { ConfirmedAt = new TimeSpan(row.Number()) } : state;
    }
}
