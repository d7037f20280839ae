using OrleansKv.Listing;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Listing;

/// <summary>Some keys of a replica in the order of their names. Damaged keys are among them, so that no list is short.</summary>
/// <param name="Keys">The keys.</param>
/// <param name="IsLast">True when there are no more.</param>
internal readonly record struct ReplicaPage(List<IndexedKey> Keys, bool IsLast)
{
    /// <summary>The most bytes of names in a page, but for the last one.</summary>
    public const int MaxBytes = 1 << 20;

    /// <summary>After so many expired cells, a page is looked for by expiry. A counter has fewer.</summary>
    private const int MaxExpired = 512;
    private const int MaxWindows = 8;

    /// <exception cref="IOException">The index cannot be read.</exception>
    public static async ValueTask<ReplicaPage> ReadAsync(RangeKeys keys, HeldNamesRequest request)
    {
        // The totals of a damaged index may lack the last writes.
        keys.Index.ThrowIfDamaged();
        return keys.Holds(request.Bucket) ? await keys.ScanAsync(scan => Read(keys, scan, request)) : new ReplicaPage([], IsLast: true);
    }

    public static ReplicaPage Of(IEnumerable<IndexedKey> ordered, int maxKeys)
    {
        var (page, bytes) = (new List<IndexedKey>(), 0L);
        foreach (var key in ordered)
        {
            if (page.Count == maxKeys || bytes >= MaxBytes) return new ReplicaPage(page, IsLast: false);
            page.Add(key);
            bytes += NameOf(key).MaxBytes;
        }

        return new ReplicaPage(page, IsLast: true);
    }

    public ImmutableArray<byte> Pack() => HeldName.Pack(Keys.ConvertAll(NameOf));

    /// <summary>A damaged key may be a deleted one. With a digest that may end, the coordinator reads it.</summary>
    private static HeldName NameOf(IndexedKey key) =>
        new(key.Key.Key, key.Is(KeyTraits.Damaged) ? RecordDigest.Of(key.Digest, mayEnd: true) : key.Digest);

    private static ReplicaPage Read(RangeKeys keys, RangeScan scan, HeldNamesRequest request)
    {
        var ordered = request.Keys is { } interval ? scan.Within(request.Bucket, interval)
            : request.IsGrouped ? OneOfEachValue(scan, request)
            : request.OnlyThere && CellNames.IsBucket(request.Bucket) ? LiveCells(keys, scan, request)
            : WithoutPages(scan, request).Where(key => request.WithHeads || !PartitionNames.IsHead(key.Key.Key));
        return Of(ordered, request.MaxKeys);
    }

    /// <summary>The pages of collections stand together, and one seek passes them all.</summary>
    private static IEnumerable<IndexedKey> WithoutPages(RangeScan scan, HeldNamesRequest request)
    {
        foreach (var key in scan.AllNames(request.Bucket, request.Prefix, request.After))
        {
            if (PartitionNames.IsPage(key.Key.Key))
            {
                foreach (var later in scan.AllNames(request.Bucket, request.Prefix, PageNames.End)) yield return later;
                yield break;
            }

            yield return key;
        }
    }

    private static IEnumerable<IndexedKey> LiveCells(RangeKeys keys, RangeScan scan, HeldNamesRequest request)
    {
        var (expired, isOneValue) = (0, request.Prefix.Contains(CellNames.End));
        foreach (var cell in scan.PresentCells(request.Bucket, request.Prefix, request.After))
        {
            if (cell.CellEnd > request.At)
            {
                yield return cell;
            }
            else if (++expired == MaxExpired && isOneValue && ByWindow(keys, scan, request, cell.Key) is { } rest)
            {
                foreach (var each in rest) yield return each;
                yield break;
            }
        }
    }

    /// <summary>
    /// The next live cells of a value, without a walk over the expired ones that wait for the reaper. Cells mostly share their expiry,
    /// and those that do are in the order of their names. Null if some never expire, or they have many expiries.
    /// </summary>
    private static List<IndexedKey>? ByWindow(RangeKeys keys, RangeScan scan, HeldNamesRequest request, ObjectKey after)
    {
        List<IRowCursor> windows = [];
        try
        {
            // All cursors show one moment, or a cell that changes its expiry could be in none.
            lock (keys.Index.Writer)
            {
                if (CellCounts.Read(new RowReader(keys.Get(keys.ValueRow(RowKind.Value, after)))).Lasting > 0) return null;
                for (var end = NextEnd(request.At); end > 0; end = NextEnd(end))
                {
                    if (windows.Count == MaxWindows) return null;
                    var from = Window(end).Name(after).Byte(0).ToArray();
                    windows.Add(keys.Index.Rows.Seek(from, Window(end).Name(after with { Key = request.Prefix }).ToEnd()));
                }
            }

            var (found, nameOffset) = (new List<IndexedKey>(), Window(0).Span.Length);
            foreach (var rows in windows)
            {
                // One more than a page takes, which shows that it is not the last.
                for (var (count, bytes) = (0L, 0L); count <= request.MaxKeys && bytes < 2 * MaxBytes && rows.MoveNext(); count++)
                {
                    var state = new RowReader(rows.Value);
                    found.Add(IndexedKey.Read(RowReader.NameOf(rows.Key[nameOffset..]), ref state));
                    bytes += NameOf(found[^1]).MaxBytes;
                }
            }

            return [.. found.OrderBy(static cell => cell.Key.Key, StringComparer.Ordinal)];
        }
        finally
        {
            foreach (var rows in windows) rows.Dispose();
        }

        long NextEnd(long time) => scan.ExpiringCells(after, time, CellExpiry.EndOfTime).FirstOrDefault().CellEnd;

        RowWriter Window(long end) => keys.ValueRow(RowKind.ExpiringCell, after).Fixed64((ulong)end);
    }

    /// <summary>Of each value, its first cell that is not removed, or else its first.</summary>
    private static IEnumerable<IndexedKey> OneOfEachValue(RangeScan scan, HeldNamesRequest request)
    {
        using var all = new SkippingCursor(from => scan.AllNames(request.Bucket, request.Prefix, from));
        using var present = new SkippingCursor(from => scan.PresentCells(request.Bucket, request.Prefix, from));
        for (var after = request.After; all.FirstAfter(after) is { } first;)
        {
            after = CellNames.EndOf(CellNames.ValueOf(first.Key.Key).ToString());
            var there = first.CellEnd == 0 ? present.FirstAfter(first.Key.Key) : null;
            yield return there is { } cell && string.CompareOrdinal(cell.Key.Key, after) < 0 ? cell : first;
        }
    }

    /// <summary>Moves forward only. It steps over a few keys, and seeks past many.</summary>
    private sealed class SkippingCursor(Func<string?, IEnumerable<IndexedKey>> seek) : IDisposable
    {
        private const int StepsPerSeek = 32;

        private IEnumerator<IndexedKey>? _rows;
        private bool _hasRow;

        public IndexedKey? FirstAfter(string? name)
        {
            for (var steps = 0; _rows is null || (_hasRow && string.CompareOrdinal(_rows.Current.Key.Key, name) <= 0); steps++)
            {
                if (_rows is null || steps == StepsPerSeek)
                {
                    _rows?.Dispose();
                    _rows = seek(name).GetEnumerator();
                }

                _hasRow = _rows.MoveNext();
            }

            return _hasRow ? _rows.Current : null;
        }

        public void Dispose() => _rows?.Dispose();
    }
}
