namespace OrleansKv.Storage.Index;

/// <summary>What a range holds of a bucket.</summary>
/// <param name="Keys">Keys that are not damaged, with tombstones and expired values.</param>
/// <param name="Bytes">The bytes of their newest records.</param>
/// <param name="Ending">Those keys that hold only tombstones and values that expire.</param>
/// <param name="Tombstones">Those that hold only tombstones.</param>
/// <param name="TombstoneBytes">The bytes of tombstones and removed cells.</param>
/// <param name="Values">In a bucket of cells, the values that have a cell which is not removed.</param>
/// <param name="Damaged">Keys whose newest record is damaged.</param>
/// <param name="Checksum">The XOR of the keys' <see cref="TermOf">terms</see>. Any change of a key alters it.</param>
internal readonly record struct BucketTotals(
    long Keys, long Bytes, long Ending, long Tombstones, long TombstoneBytes, long Values, long Damaged, ulong Checksum)
{
    /// <summary>Keys that a transaction holds. The row has this only if there are some, so rows without it stay valid.</summary>
    public long Intents { get; init; }

    /// <summary>The heads of partitions and the pages of collections that are not tombstones. The same holds for the row.</summary>
    public long Heads { get; init; }

    /// <summary>What stands for a key in checksums and Merkle leaves.</summary>
    public static ulong TermOf(ulong hash, uint digest) => KeyHash.Mix(hash ^ KeyHash.Mix(digest + 1UL));

    public static BucketTotals Read(RowReader row) =>
        new(row.Number(), row.Number(), row.Number(), row.Number(), row.Number(), row.Number(), row.Number(), row.Fixed64())
        {
            Intents = row.Rest.IsEmpty ? 0 : row.Number(),
            Heads = row.Rest.IsEmpty ? 0 : row.Number(),
        };

    public byte[]? ToRow()
    {
        if (this == default) return null;
        var row = RowWriter.Value().Number(Keys).Number(Bytes).Number(Ending).Number(Tombstones).Number(TombstoneBytes).Number(Values)
            .Number(Damaged).Fixed64(Checksum);
        return (Heads > 0 ? row.Number(Intents).Number(Heads) : Intents > 0 ? row.Number(Intents) : row).ToArray();
    }

    public BucketTotals With(PlacedKey key, ulong term, int sign)
    {
        var (state, bytes) = (key.State, sign * key.Place.Length);
        var isTombstone = state.Is(KeyTraits.Tombstone) || (state.CellEnd == 0 && CellNames.IsBucket(state.Key.Bucket));
        return key.Place.IsDamaged ? this with { Damaged = Damaged + sign } : new BucketTotals(
            Keys + sign, Bytes + bytes, Ending + (state.MayEnd ? sign : 0), Tombstones + (isTombstone ? sign : 0),
            TombstoneBytes + (isTombstone ? bytes : 0), Values, Damaged, Checksum ^ term)
        {
            Intents = Intents + (state.Is(KeyTraits.Intent) ? sign : 0),
            Heads = Heads + (!isTombstone && PartitionNames.IsHidden(state.Key.Key) ? sign : 0),
        };
    }
}

/// <summary>The cells of a value that are not removed. An expired one counts until it is reaped.</summary>
/// <param name="Elements">All but the shares of counters.</param>
/// <param name="Lasting">The cells that never expire.</param>
/// <param name="Expiring">The others.</param>
internal readonly record struct CellCounts(long Elements, long Lasting, long Expiring)
{
    public static CellCounts Read(RowReader row) => row.Rest.IsEmpty ? default : new(row.Number(), row.Number(), row.Number());

    public byte[]? ToRow() => this == default ? null : RowWriter.Value().Number(Elements).Number(Lasting).Number(Expiring).ToArray();

    public CellCounts With(string cell, long end, int sign) => end == 0 ? this : new CellCounts(
        Elements + (CellNames.IsShare(cell) ? 0 : sign), Lasting + (end == CellExpiry.Never ? sign : 0),
        Expiring + (end == CellExpiry.Never ? 0 : sign));
}
