// Each write looks its key up first. For a new key, the engine would ask the filter of every file, which costs more than all else that the
// index does for the write. So a range that gets new keys has a filter of its own.
//
// Invariant: the filter has the hash of every key of the range. A hash enters it before its row is written, and a filter is used only
// after it has got all rows of a scan, and all keys that were added since that scan began.

namespace OrleansKv.Storage.Index;

/// <summary>The filter that spares the engine the lookups of absent keys.</summary>
internal sealed partial class RangeKeys
{
    /// <summary>A range gets its first filter when so many of its keys, and a fifth of all, are new. That pays for the scan.</summary>
    private const int KeysBeforeFilter = 16;

    private const int LeastFilterCapacity = 1_024;

    private volatile ulong[]? _filter;
    private ulong[]? _nextFilter;

    /// <summary>The keys that were added since the last scan, and how many of them the filter has room for.</summary>
    private long _newKeys, _room;
    private bool _isFilling;

    private bool IsKnownAbsent(ulong hash) => _filter is { } filter && !KeyFilter.MayContain(filter, hash);

    private void AddToFilter(ulong hash)
    {
        if (_filter is { } filter) KeyFilter.Add(filter, hash);
        if (_nextFilter is { } next) KeyFilter.Add(next, hash);
    }

    /// <summary>A filter cannot forget a key or grow. So it is replaced when its room is used up, also by keys that have gone.</summary>
    private void RenewFilterIfDue()
    {
        if (++_newKeys <= Math.Max(_room, KeysBeforeFilter + (Count / 5)) || _isFilling) return;
        var capacity = Math.Max(LeastFilterCapacity, 2 * Count);
        var words = KeyFilter.WordsFor(capacity);
        (_newKeys, _room, _isFilling) = (0, capacity - Count, words * sizeof(ulong) <= index.FilterBytesOfRange);
        if (_isFilling) _ = FillFilterAsync(words);
        else _filter = null;
    }

    private async Task FillFilterAsync(long words)
    {
        try
        {
            await index.RunLongAsync(() => FillFilter(new ulong[words]));
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            // The old filter stays right. The next reader or writer hears of damage.
        }
        finally
        {
            Volatile.Write(ref _isFilling, false);
        }
    }

    private ulong[] FillFilter(ulong[] filter)
    {
        IRowCursor cursor;
        lock (index.Writer) (cursor, _nextFilter) = (new RangeScan(this).SeekHashes(0, ulong.MaxValue), filter);
        using (cursor)
            while (cursor.MoveNext()) KeyFilter.Add(filter, new RowReader(cursor.Key[RowWriter.TableBytes..]).Fixed64());
        lock (index.Writer) (_filter, _nextFilter) = (filter, null);
        return filter;
    }
}
