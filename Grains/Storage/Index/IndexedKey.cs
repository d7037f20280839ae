using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Index;

/// <summary>What the index knows of a key, so that listings, repair and reaping need not read its record.</summary>
/// <param name="Key">The key.</param>
/// <param name="Digest">The digest of its version set.</param>
/// <param name="Traits">How it ends.</param>
/// <param name="EndTicks">When it ends, in UTC; the highest number if it never does.</param>
/// <param name="CellEnd">Of a cell, what <see cref="CellExpiry.EndOf"/> says.</param>
internal readonly record struct IndexedKey(ObjectKey Key, uint Digest, KeyTraits Traits, long EndTicks, long CellEnd)
{
    /// <summary>Keys that end queue up by these traits, so that reaping need not pass the tombstones that wait for their grace.</summary>
    public static readonly ImmutableArray<KeyTraits> EndQueues = [default, KeyTraits.Deleted, KeyTraits.Register, QueueTraits];

    private const KeyTraits QueueTraits = KeyTraits.Deleted | KeyTraits.Register;

    /// <summary>
    /// When all nodes agreed on its end, by this node's monotonic clock. A write or a restart clears it. Only
    /// <see cref="RangeScan.ByEnd"/> reads it.
    /// </summary>
    public TimeSpan? ConfirmedAt { get; init; }

    public ulong Hash => KeyHash.Of(Key);

    public KeyDigest Held => new(Hash, Digest);

    public bool MayEnd => RecordDigest.MayEnd(Digest);

    public bool Is(KeyTraits any) => (Traits & any) != 0;

    /// <summary>False where <see cref="Of"/> learns nothing from the version set, unless that has an intent.</summary>
    public static bool NeedsSet(ObjectKey key, uint digest) => RecordDigest.MayEnd(digest) || CellNames.IsBucket(key.Bucket);

    /// <summary>Without its set, a key counts as present for ever.</summary>
    public static IndexedKey Of(ObjectKey key, uint digest, VersionSet? set)
    {
        var isCell = CellNames.IsBucket(key.Bucket);
        var traits = isCell && set?.Siblings.Length == 1 ? KeyTraits.OneVersion : default;
        if (set?.HasIntent() == true) traits |= KeyTraits.Intent;
        return RecordDigest.MayEnd(digest) && set?.EndsAt() is { } end
            ? new IndexedKey(key, digest, traits | TraitsOf(set, isCell), end.UtcTicks, isCell ? CellExpiry.EndOf(set) : 0)
            : new IndexedKey(key, digest, traits, long.MaxValue, CellExpiry.Never);
    }

    public static IndexedKey Read(ObjectKey key, ref RowReader state)
    {
        var read = new IndexedKey(key, state.Fixed32(), (KeyTraits)state.Byte(), long.MaxValue, CellExpiry.Never);
        return read.MayEnd ? read with { EndTicks = state.Number(), CellEnd = state.Number() } : read;
    }

    public RowWriter WriteState(RowWriter to)
    {
        to.Fixed32(Digest).Byte((byte)Traits);
        return MayEnd ? to.Number(EndTicks).Number(CellEnd) : to;
    }

    public RowWriter EndRow(int range) =>
        RowWriter.Key(RowKind.End, range).Byte((byte)(Traits & QueueTraits)).Fixed64((ulong)EndTicks).Name(Key);

    private static KeyTraits TraitsOf(VersionSet set, bool isCell)
    {
        var isEmpty = set.Siblings.All(static each => each.Content.IsTombstone || each.Content.IsEvicted());
        var traits = isEmpty ? KeyTraits.Tombstone : default;
        if (set.IsRegister())
        {
            var isDeleted = traits == KeyTraits.Tombstone && !RegisterRecords.IsExpiry(set.Siblings[0].Written);
            return traits | KeyTraits.Register | (isDeleted ? KeyTraits.Deleted : default);
        }

        // A removed cell is stored as a value that expires.
        if (set.Siblings.Any(static each => each.Content.IsTombstone)
            || (isCell && !set.Siblings.All(static each => CellExpiry.IsIn(each.Content))))
            return traits | KeyTraits.Deleted;
        // With a receipt it gets the full wait between the confirmations: a retry after reaping would bring the value back.
        var isFirst = !isEmpty && set.Receipts is null && set.Context.Vector.IsEmpty && set.Context.Dots.Length == set.Siblings.Length;
        return isFirst ? KeyTraits.ReplacedNothing : traits;
    }
}

/// <summary>All but the last three are known only of keys that end.</summary>
[Flags]
internal enum KeyTraits : byte
{
    /// <summary>It holds no value, not even an expired one.</summary>
    Tombstone = 1,

    /// <summary>A client has deleted it, so it gets the grace period.</summary>
    Deleted = 2,

    /// <summary>It is linearizable. The range's floor keeps late messages from bringing an older value back.</summary>
    Register = 4,

    /// <summary>Its context has only its own versions, so there is no older value that could come back.</summary>
    ReplacedNothing = 8,

    /// <summary>No earlier version on this replica would have lived longer. A replay of the log cannot tell that.</summary>
    NeverShortened = 16,

    /// <summary>It is a cell without siblings.</summary>
    OneVersion = 32,

    /// <summary>Its record cannot be read. It keeps its name, so that a listing can ask other replicas for it.</summary>
    Damaged = 64,

    /// <summary>A transaction holds it.</summary>
    Intent = 128,
}

/// <summary>A key with the place of its newest record. A store without a log gives only a length above 0, and the digest.</summary>
internal readonly record struct PlacedKey(IndexedKey State, RecordPlace Place)
{
    /// <summary>One of these ends the name in an entry, and says whether a fingerprint follows. No text has them.</summary>
    private const byte NameEnd = 255, NameEndBeforeFingerprint = 254;

    /// <inheritdoc cref="RecordFingerprint"/>
    public ulong Fingerprint { get; init; }

    public PlacedKey AsDamaged() => this with { Place = Place with { Length = 0 } };

    /// <summary>Finds a key among the entries of a <see cref="RowKind.Key"/> row. There are several only if hashes collide.</summary>
    public static PlacedKey? Find(ReadOnlySpan<byte> row, ObjectKey key, out Range bytes)
    {
        for (var entries = new RowReader(row); !entries.Rest.IsEmpty;)
        {
            var start = row.Length - entries.Rest.Length;
            var isWanted = ReadName(ref entries).SequenceEqual(RowWriter.Value().Name(key).Span);
            var entry = Read(key, ref entries);
            bytes = start..^entries.Rest.Length;
            if (isWanted) return entry;
        }

        bytes = default;
        return null;
    }

    /// <summary>Adds a row's entries to a list. It makes no strings for those that are not wanted.</summary>
    public static void ReadAll(ReadOnlySpan<byte> row, Func<RecordPlace, bool> isWanted, List<PlacedKey> found)
    {
        for (var entries = new RowReader(row); !entries.Rest.IsEmpty;)
        {
            var name = ReadName(ref entries);
            var entry = Read(default, ref entries);
            if (isWanted(entry.Place)) found.Add(entry with { State = entry.State with { Key = RowReader.NameOf(name) } });
        }
    }

    public RowWriter Write(RowWriter to)
    {
        to.Name(State.Key);
        if (Fingerprint == RecordFingerprint.Unknown) to.Byte(NameEnd);
        else to.Byte(NameEndBeforeFingerprint).Fixed64(Fingerprint);
        return State.WriteState(to).Number(Place.Segment).Number(Place.Offset).Number(Place.Length);
    }

    private static ReadOnlySpan<byte> ReadName(scoped ref RowReader entry) =>
        entry.Bytes(entry.Rest.IndexOfAny(NameEnd, NameEndBeforeFingerprint));

    private static PlacedKey Read(ObjectKey key, ref RowReader entry)
    {
        var fingerprint = entry.Byte() == NameEndBeforeFingerprint ? entry.Fixed64() : RecordFingerprint.Unknown;
        var state = IndexedKey.Read(key, ref entry);
        var place = new RecordPlace((int)entry.Number(), (int)entry.Number(), (int)entry.Number(), state.Digest);
        return new PlacedKey(state, place) { Fingerprint = fingerprint };
    }
}
