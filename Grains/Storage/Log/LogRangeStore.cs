using System.Buffers;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.Log;

/// <summary>One key range of a log store.</summary>
internal sealed class LogRangeStore(
    RangeIndex index, SegmentLog log, GroupCommit<PendingRecord> commits, DotEpochs epochs, int maxRecordBytes, ILogger logger)
    : IRangeStore, IKeyNames
{
    public RangeIndex Index => index;

    public IDotCounter Counter { get; } = new LogDotCounter(epochs);

    public ValueTask<VersionSet?> ReadAsync(ObjectKey key) => TryRead(key, out var set) ? new(set) : LoadAsync(key);

    /// <summary>Reads what the store or the system has in memory.</summary>
    public bool TryRead(ObjectKey key, out VersionSet? set)
    {
        var isThere = index.TryFind(key, out var place, out set);
        return !isThere || set is not null || (!place.IsDamaged && TryReadCached(key, place, out set));
    }

    public uint? FindDigest(ObjectKey key) => index.TryFindHeld(key, out var place) ? place.Digest : null;

    public bool HoldsLower(ObjectKey key, long ballot) => index.HoldsLower(key, ballot);

    public ObjectKey? NameOf(ulong hash) => index.NameOf(hash);

    public ValueTask<uint> WriteAsync(ObjectKey key, VersionSet set) =>
        commits.AppendAsync(new PendingRecord(index, key, set, maxRecordBytes));

    public ValueTask<IReadOnlyList<StoredKey>> ListAsync() => new([.. index.List()]);

    ValueTask<IEnumerable<StoredKey>> IRangeStore.ScanAsync() => new(index.List());

    /// <summary>
    /// Reads a key's newest record as it stands, or makes it again from the cache; false when neither is possible. If it still is the newest one,
    /// the damage is marked, said, and begins an epoch.
    /// </summary>
    internal async ValueTask<bool> TryReadAsync(ObjectKey key, RecordPlace place, Memory<byte> buffer)
    {
        IOException? unreadable = null;
        try
        {
            if (await log.ReadAsync(place.Segment, place.Offset, buffer) == place.Length && IsWhole(buffer.Span, key, place)) return true;
        }
        catch (IOException exception)
        {
            unreadable = exception;
        }

        if (TryMakeAgain(key, place, buffer.Span)) return true;
        MarkDamaged(key, place, unreadable);
        return false;
    }

    /// <summary>The key of a record. If its head is damaged, the index is searched: null then means that the record is dead.</summary>
    internal ObjectKey? KeyAt(RecordPlace place, ReadOnlySpan<byte> record)
    {
        var hasHead = RecordFormat.TryReadHead(record, log.StoreId, place.Position, out var head);
        if (hasHead && RecordCodec.TryReadKey(head.KeyOf(record), out _, out var key)) return key;
        return index.Where(place.Equals) is [var found] ? found.Key : default(ObjectKey?);
    }

    /// <summary>True for the bytes of the whole record of the key that was written there.</summary>
    internal bool IsWhole(ReadOnlySpan<byte> record, ObjectKey key, RecordPlace place) =>
        RecordFormat.TryRead(record, log.StoreId, place.Position, out var head)
        && head.Length == record.Length && RecordDigest.Is(place.Digest, head.BodyChecksum)
        && RecordCodec.TryReadKey(head.KeyOf(record), out var range, out var stored) && range == index.Range && stored == key;

    /// <summary>Equal sets have equal bytes, so that the checksum in the index says whether they are those that were written.</summary>
    private bool TryMakeAgain(ObjectKey key, RecordPlace place, Span<byte> buffer)
    {
        if (!index.TryFind(key, out var known, out var cached) || known != place || cached is null) return false;
        var (record, length) = RecordCodec.Set(index.Range, key, cached, maxRecordBytes);
        var isSame = length == place.Length && RecordCodec.DigestOf(record, cached) == place.Digest;
        if (isSame) record.AsSpan(0, length).CopyTo(buffer);
        if (isSame) logger.RecordMadeAgain(index.Range, place.Segment, place.Offset);
        RecordBuffers.Return(record);
        return isSame;
    }

    private void MarkDamaged(ObjectKey key, RecordPlace place, IOException? unreadable)
    {
        if (!index.TryMarkDamaged(key, place)) return;
        epochs.RenewBecauseOf(new DamagedExtent(place.Segment, place.Offset, place.Offset + place.Length, IsTorn: false));
        logger.RecordDamaged(index.Range, place.Segment, place.Offset, epochs.Actor.Epoch, unreadable);
    }

    private bool TryReadCached(ObjectKey key, RecordPlace place, out VersionSet? set)
    {
        set = null;
        var buffer = ArrayPool<byte>.Shared.Rent(place.Length);
        var record = buffer.AsMemory(0, place.Length);
        if (log.TryRead(place.Segment, place.Offset, record) && IsWhole(record.Span, key, place)) set = Decode(key, place, record.Span);
        ArrayPool<byte>.Shared.Return(buffer);
        return set is not null;
    }

    /// <summary>The version set of a whole record, which the index may keep; null where the bytes are none.</summary>
    private VersionSet? Decode(ObjectKey key, RecordPlace place, ReadOnlySpan<byte> record)
    {
        if (!VersionSetCodec.TryRead(record[RecordFormat.BodyOf(record)], out var set)) return null;
        index.Keep(key, place, set);
        return set;
    }

    private async ValueTask<VersionSet?> LoadAsync(ObjectKey key)
    {
        while (index.TryFind(key, out var place, out var cached))
        {
            if (cached is not null) return cached;
            if (place.IsDamaged) throw new RecordDamagedException($"The record at byte {place.Offset} of {Segment.NameOf(place.Segment)} is damaged; it is not served.");
            var buffer = ArrayPool<byte>.Shared.Rent(place.Length);
            var isWhole = await TryReadAsync(key, place, buffer.AsMemory(0, place.Length));
            var set = isWhole ? Decode(key, place, buffer) : null;
            ArrayPool<byte>.Shared.Return(buffer);
            if (set is not null) return set;

            // Unless it is damaged, another write has replaced the record since, or it was moved and its segment removed.
            if (isWhole) MarkDamaged(key, place, null);
        }

        return null;
    }
}
