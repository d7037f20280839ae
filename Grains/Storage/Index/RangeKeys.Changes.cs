namespace OrleansKv.Storage.Index;

/// <summary>Which rows a key has. All that is not asynchronous here runs within <see cref="KeyIndex.Change"/>.</summary>
internal sealed partial class RangeKeys
{
    /// <summary>Enters a key's newest record, and returns the one before.</summary>
    /// <param name="key">The key.</param>
    /// <param name="next">Null removes the key.</param>
    /// <param name="isWrite">Whether it directly follows the one before. A replay may lack the versions between.</param>
    public PlacedKey? Set(ObjectKey key, PlacedKey? next, bool isWrite = false)
    {
        var hash = KeyHash.Of(key);
        var row = GetKeyRow(hash).AsSpan();
        var old = PlacedKey.Find(row, key, out var bytes);
        if (old is null && next is null) return null;
        if (isWrite && next is { State: { MayEnd: true } state } ending
            && (old is not { State: var was } || (was.Is(KeyTraits.NeverShortened) && was.EndTicks <= state.EndTicks)))
            next = ending with { State = state with { Traits = state.Traits | KeyTraits.NeverShortened } };

        var entries = RowWriter.Value().Bytes(row[..bytes.Start]).Bytes(row[bytes.End..]);
        next?.Write(entries);
        var value = entries.Span.IsEmpty ? null : entries.ToArray();
        if (old is null) AddToFilter(hash);
        index.Rows.Put(KeyRow(hash).ToArray(), value);
        var (before, after) = (StateOf(old), StateOf(next));
        // A copy by compaction changes the place alone.
        var newValues = before == after ? 0 : SetOrders(key, before, after);
        lock (_lock)
        {
            var bucket = BucketOf(key.Bucket);
            AddToLeaf(bucket.Replicas, LeafOf(hash), unchecked(Tally(bucket, hash, next, 1) - Tally(bucket, hash, old, -1)));
            if (newValues != 0) bucket.Totals = bucket.Totals with { Values = bucket.Totals.Values + newValues };
            if (!bucket.IsUnsaved) _unsaved.Add(bucket);
            bucket.IsUnsaved = true;
        }

        if (isWrite && old is null) RenewFilterIfDue();
        return old;
    }

    /// <summary>Stores the <see cref="IndexedKey.ConfirmedAt"/> of keys that end, unless they have changed.</summary>
    /// <exception cref="IOException">The index cannot be read or written.</exception>
    public async ValueTask ConfirmAsync(IEnumerable<IndexedKey> keys)
    {
        // A few at a time, since commits wait meanwhile.
        foreach (var some in keys.Chunk(256))
        {
            await index.ChangeAsync(() =>
            {
                foreach (var key in some.Where(key => StateOf(Find(key.Key)) == key with { ConfirmedAt = null }))
                {
                    var (row, state) = (key.EndRow(range).ToArray(), key.WriteState(RowWriter.Value()));
                    index.Rows.Put(row, (key.ConfirmedAt is { } at ? state.Number(index.Run).Number(at.Ticks) : state).ToArray());
                }
            });
        }
    }

    public void Load(string bucket, BucketTotals totals)
    {
        BucketOf(bucket).Totals = totals;
        _count += totals.Keys + totals.Damaged;
        _intents += totals.Intents;
        _heads += totals.Heads;
    }

    public void SaveTotals()
    {
        foreach (var bucket in _unsaved)
        {
            index.Rows.Put(RowWriter.Key(RowKind.Bucket, range).Text(bucket.Name).ToArray(), bucket.Totals.ToRow());
            bucket.IsUnsaved = false;
        }

        _unsaved.Clear();
    }

    public static IndexedKey? StateOf(PlacedKey? key) =>
        key is { Place.IsDamaged: true, State: var state } ? state with { Traits = state.Traits | KeyTraits.Damaged } : key?.State;

    /// <summary>Returns the key's term in its leaf. A damaged key has none, so that repair brings it back.</summary>
    private ulong Tally(Bucket bucket, ulong hash, PlacedKey? entry, int sign)
    {
        if (entry is not { } key) return 0;
        var term = key.Place.IsDamaged ? 0 : BucketTotals.TermOf(hash, key.State.Digest);
        var heads = bucket.Totals.Heads;
        bucket.Totals = bucket.Totals.With(key, term, sign);
        _heads += bucket.Totals.Heads - heads;
        _count += sign;
        if (key.State.Is(KeyTraits.Intent) && !key.Place.IsDamaged) _intents += sign;
        index.Usage.Count(key.Place, sign);
        return term;
    }

    /// <summary>Returns how the bucket's number of <see cref="BucketTotals.Values"/> changes.</summary>
    private int SetOrders(ObjectKey key, IndexedKey? before, IndexedKey? after)
    {
        var (rows, state) = (index.Rows, after?.WriteState(RowWriter.Value()).ToArray());
        rows.Put(RowWriter.Key(RowKind.Name, range).Name(key).ToArray(), state);
        if (!Utf8Order.IsOrdinal(key.Key) && !CellNames.IsBucket(key.Bucket) && !PartitionNames.IsHidden(key.Key))
            rows.Put(RowWriter.Key(RowKind.Utf8Name, range).Utf8Name(key).ToArray(), state);
        var isHeld = after is { } held && held.Is(KeyTraits.Intent) && !held.Is(KeyTraits.Damaged);
        if (isHeld || before?.Is(KeyTraits.Intent) == true)
            rows.Put(RowWriter.Key(RowKind.Intent, range).Name(key).ToArray(), isHeld ? state : null);
        if (before is { MayEnd: true } ended) rows.Put(ended.EndRow(range).ToArray(), null);
        if (after is { MayEnd: true } ending && !ending.Is(KeyTraits.Damaged)) rows.Put(ending.EndRow(range).ToArray(), state);
        var (oldEnd, end) = (before?.CellEnd ?? 0, after?.CellEnd ?? 0);
        if (!CellNames.IsBucket(key.Bucket) || (oldEnd, end) is (0, 0)) return 0;

        rows.Put(RowWriter.Key(RowKind.PresentCell, range).Name(key).ToArray(), end == 0 ? null : state);
        if (end is not (0 or CellExpiry.Never)) rows.Put(ExpiringRow(end), state);
        if (oldEnd == end) return 0;
        if (oldEnd is not (0 or CellExpiry.Never)) rows.Put(ExpiringRow(oldEnd), null);
        var old = CellCounts.Read(new RowReader(Get(ValueRow(RowKind.Value, key))));
        var counts = old.With(key.Key, oldEnd, -1).With(key.Key, end, 1);
        rows.Put(ValueRow(RowKind.Value, key).ToArray(), counts.ToRow());
        return (counts == default ? 0 : 1) - (old == default ? 0 : 1);

        byte[] ExpiringRow(long at) => ValueRow(RowKind.ExpiringCell, key).Fixed64((ulong)at).Name(key).ToArray();
    }
}
