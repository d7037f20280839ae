using OrleansKv.Listing;
using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Listing;

/// <summary>What a replica tells of its cells, which are added in the order of their names.</summary>
/// <param name="request">What is wanted.</param>
/// <param name="keys">The replica's index.</param>
/// <param name="read">Reads a cell; null when there is none, or it is damaged.</param>
internal sealed class ShownCells(HeldNamesRequest request, RangeKeys keys, Func<ObjectKey, ValueTask<VersionSet?>> read)
{
    private (ObjectKey Cell, VersionSet? Set) _last;
    private ObjectKey _first;

    /// <summary>What the first cell of the present counter knows; null when it cannot be read.</summary>
    private CounterIds? _ids;

    /// <summary>The cells so far.</summary>
    public List<ShownCell> All { get; } = [];

    /// <summary>What they take in a message, roughly.</summary>
    public long Bytes { get; private set; }

    /// <summary>Adds a cell. What is in one that has ended, nobody sees: it is not read.</summary>
    public async ValueTask AddAsync(IndexedKey held)
    {
        var cell = held.Key;
        if (HasEnded(held))
        {
            Add(cell, held.Digest, default);
            return;
        }

        var isShare = CellNames.IsShare(cell.Key);
        if (isShare && CellNames.FirstOf(cell) is var first && first != _first) await FollowAsync(first);
        var set = await read(cell);
        _last = (cell, set);
        // A deletion has taken it, and the sweep has not come yet.
        if (set is { IsNothing: true }) return;
        try
        {
            if (set is not null && (!isShare || _ids is not null))
            {
                Add(cell, held.Digest, Cells.Shown(cell.Key, set, isShare ? _ids : null, request.At));
                return;
            }
        }
        catch (InvalidDataException)
        {
            // As where nothing could be read.
        }

        // Without a digest, so that others are asked for it.
        Add(cell, 0, default);
    }

    /// <summary>Learns what the first cell of a counter knows, by which the others count.</summary>
    private async ValueTask FollowAsync(ObjectKey first)
    {
        var held = (await keys.FindAsync(first))?.State;
        // It was written after the scan. Shares leave out what it counts, so it must be shown too.
        if (first != _last.Cell && held is { } late && !HasEnded(late) && string.CompareOrdinal(first.Key, request.After) > 0)
        {
            if (All is [.., var stale] && stale.Path == first.Key[request.Prefix.Length..]) All.RemoveAt(All.Count - 1);
            await AddAsync(late);
        }

        var set = first == _last.Cell ? _last.Set : await read(first);
        _first = first;
        try
        {
            if (set is not null) _ids = new CounterIds(Cells.ReadCounter(set));
            else _ids = held is null ? CounterIds.None : null;
        }
        catch (InvalidDataException)
        {
            _ids = null;
        }

        // Readers compare what replicas know there, also when it has ended.
        if (request.OnlyThere && first != _last.Cell && held is { } ended && HasEnded(ended)) Add(first, ended.Digest, default);
    }

    private bool HasEnded(IndexedKey cell) => cell.MayEnd && cell.CellEnd <= request.At;

    private void Add(ObjectKey cell, uint digest, (ReadOnlyMemory<byte> Bytes, Lifetime Lifetime) shown)
    {
        var added = new ShownCell(cell.Key[request.Prefix.Length..], digest, shown.Bytes, shown.Lifetime);
        All.Add(added);
        Bytes += added.Bytes;
    }
}
