using OrleansKv.Listing;
using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Listing;

/// <summary>
/// Remembers the cell names of counters and small sets or maps, so that a read of one in use takes lookups and no scan. The names are a
/// guess. It is right if all those cells are present, and the index counts as many. Used in the replica's turns only.
/// </summary>
internal sealed class SmallValues
{
    private const int MaxElements = 16;

    /// <summary>Enough for one counter with all its shares.</summary>
    private const int MaxCells = MaxElements + 256;
    private const int MaxBytes = 32 << 10;
    private const int EntryBytes = 48;

    private readonly Dictionary<ObjectKey, string[]> _names = [];
    private int _bytes;

    /// <summary>Answers like <see cref="ReplicaPage.ReadAsync"/>.</summary>
    /// <exception cref="IOException">The index cannot be read.</exception>
    public async ValueTask<ReplicaPage> ReadAsync(RangeKeys keys, HeldNamesRequest request)
    {
        var value = new ObjectKey(request.Bucket, request.Prefix[..(request.Prefix.IndexOf(CellNames.End) + 1)]);
        var isOneValue = request is { OnlyThere: true, IsGrouped: false } && CellNames.IsBucket(value.Bucket) && value.Key.Length > 0;
        var cells = isOneValue && TryCount(keys, value) is { } count ? TryFind(keys, value, count) ?? await ScanAsync(keys, value) : null;
        if (cells is null) return await ReplicaPage.ReadAsync(keys, request);
        cells.RemoveAll(cell => cell.CellEnd <= request.At || !cell.Key.Key.StartsWith(request.Prefix, StringComparison.Ordinal)
            || string.CompareOrdinal(cell.Key.Key, request.After) <= 0);
        return ReplicaPage.Of(cells, request.MaxKeys);
    }

    /// <summary>Null for a large value, and where the answer would block.</summary>
    private static long? TryCount(RangeKeys keys, ObjectKey value)
    {
        if (!keys.Index.Rows.TryGet(keys.ValueRow(RowKind.Value, value).Span, mayBlock: false, out var row)) return null;
        var (elements, lasting, expiring) = CellCounts.Read(new RowReader(row));
        return keys.Index.Damage is null && elements <= MaxElements && lasting + expiring <= MaxCells ? lasting + expiring : null;
    }

    private List<IndexedKey>? TryFind(RangeKeys keys, ObjectKey value, long count)
    {
        if (count == 0) return [];
        // Count and cells must be of one moment. A turn may not wait for the lock.
        if (!_names.TryGetValue(value, out var names) || !keys.Index.Writer.TryEnter()) return null;
        try
        {
            if (TryCount(keys, value) != names.Length) return null;
            var cells = new List<IndexedKey>(names.Length);
            foreach (var name in names)
            {
                if (!keys.TryFind(value with { Key = name }, out var found)) return null;
                if (found is not { Place.IsDamaged: false, State: { CellEnd: > 0 } cell }) return null;
                cells.Add(cell);
            }

            return cells;
        }
        finally
        {
            keys.Index.Writer.Exit();
        }
    }

    /// <summary>Null if the value has grown too large meanwhile.</summary>
    private async ValueTask<List<IndexedKey>?> ScanAsync(RangeKeys keys, ObjectKey value)
    {
        var cells = await keys.ScanAsync(scan => scan.PresentCells(value.Bucket, value.Key).Take(MaxCells + 1).ToList());
        if (cells.Count > MaxCells) return null;
        string[] names = [.. cells.Select(static cell => cell.Key.Key)];
        if (_names.Remove(value, out var old)) _bytes -= BytesOf(old);
        var bytes = BytesOf(names);
        if (bytes > MaxBytes) return cells;
        if (_bytes + bytes > MaxBytes)
        {
            _names.Clear();
            _bytes = 0;
        }

        _names.Add(value, names);
        _bytes += bytes;
        return cells;

        int BytesOf(string[] all) =>
            all.Append(value.Bucket).Append(value.Key).Sum(static name => EntryBytes + (sizeof(char) * name.Length));
    }
}
