using System.Buffers;
using OrleansKv.Storage.Index;

namespace OrleansKv.Storage.Log;

/// <summary>One key range of a log store.</summary>
internal sealed class LogRangeStore(
    int range, RecoveredLog state, VersionSetCache cache, SegmentLog log, GroupCommit<PendingRecord> commits, DotEpochs epochs,
    int maxRecordBytes, ILogger logger) : IRangeStore, IReadsListed
{
    public int Range => range;

    /// <summary>Looked up again after a rebuild has replaced the index.</summary>
    public RangeKeys Keys => field is { } keys && keys.Index == state.Index ? keys : field = state.Index[range];

    public IDotCounter Counter { get; } = new LogDotCounter(epochs);

    /// <summary>Reads what the store or the system has in memory.</summary>
    public bool TryRead(ObjectKey key, out VersionSet? set)
    {
        set = null;
        return Keys.TryFind(key, out var found) && (found is not { Place: var place } || TryReadCached(key, place, out set));
    }

    public uint? FindDigest(ObjectKey key) => FindHeld(key)?.Place.Digest;

    public ulong FindFingerprint(ObjectKey key) => FindHeld(key)?.Fingerprint ?? RecordFingerprint.Unknown;

    public ValueTask<uint> WriteAsync(ObjectKey key, VersionSet set) =>
        commits.AppendAsync(new PendingRecord(this, key, set, maxRecordBytes));

    public ValueTask<IReadOnlyList<StoredKey>> ListAsync() =>
        Keys.ScanAsync<IReadOnlyList<StoredKey>>(
            static scan => [.. scan.ByHash().Select(static key => new StoredKey(key.Key, key.Digest))]);

    public async ValueTask<VersionSet?[]> ReadListedAsync(List<PlacedKey> keys)
    {
        var sets = await Keys.Index.RunAsync(() => keys.Select(key => ReadResident(key.State.Key, key.Place)).ToArray());
        // Few at once: clients' reads need the same threads.
        foreach (var some in Enumerable.Range(0, keys.Count).Where(i => sets[i] is null && !keys[i].Place.IsDamaged).Chunk(8))
            await Task.WhenAll(some.Select(async i => sets[i] = await ReadColdAsync(keys[i])));
        return sets;

        async Task<VersionSet?> ReadColdAsync(PlacedKey key)
        {
            var record = new byte[key.Place.Length];
            return await TryReadAsync(key.State.Key, key.Place, record) ? Decode(record) : null;
        }
    }

    /// <summary>True for a key's newest record unless it is marked as damaged, and for a removal of an absent key. It may block.</summary>
    internal bool IsAt(ObjectKey key, RecordPlace place) => Keys.Find(key) is { } known ? known.Place == place : Removal.Is(key, place);

    /// <summary>Makes a write what reads see. Part of a <see cref="KeyIndex.Change"/>.</summary>
    internal void Apply(ObjectKey key, RecordPlace place, VersionSet set, ulong fingerprint)
    {
        var record = new PlacedKey(IndexedKey.Of(key, place.Digest, set), place) { Fingerprint = fingerprint };
        if (state.Enter(range, record, isWrite: true) is null) return;
        if (set.IsNothing) cache.Remove(range, key);
        // What nobody has read is not worth the place of another: the system's cache has it, and each value that lives on costs the
        // collector more than a first read.
        else cache.Put(range, key, set, place.Length, onlyInPlace: true, place.Position);
    }

    /// <summary>The same for a copy. Damage that was found meanwhile at the old place matters no more.</summary>
    internal void Move(ObjectKey key, RecordPlace from, RecordPlace to)
    {
        state.Advance(key, from, to);
        if (Keys.Find(key) is not { } known) state.Usage.AddRemovals(to.Segment, to.Length);
        else Keys.Set(key, known with { Place = to });
        if (cache.Find(range, key, from.Position) is { } set) cache.Put(range, key, set, to.Length, onlyInPlace: true, to.Position);
    }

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
        await MarkDamagedAsync(key, place, unreadable);
        return false;
    }

    /// <summary>True for the bytes of the whole record of the key that was written there.</summary>
    internal bool IsWhole(ReadOnlySpan<byte> record, ObjectKey key, RecordPlace place) =>
        RecordFormat.TryRead(record, log.StoreId, place.Position, out var head)
        && head.Length == record.Length && RecordDigest.Is(place.Digest, head.BodyChecksum)
        && RecordCodec.TryReadKey(head.KeyOf(record), out var number, out var stored) && number == range && stored == key;

    /// <summary>Equal sets have equal bytes, so that the checksum in the index says whether they are those that were written.</summary>
    private bool TryMakeAgain(ObjectKey key, RecordPlace place, Span<byte> buffer)
    {
        if (cache.Find(range, key, place.Position) is not { } cached) return false;
        var (record, length) = RecordCodec.Set(range, key, cached, Array.MaxLength);
        var isSame = length == place.Length && RecordCodec.DigestOf(record, cached) == place.Digest;
        if (isSame) record.AsSpan(0, length).CopyTo(buffer);
        if (isSame) logger.RecordMadeAgain(range, place.Segment, place.Offset);
        RecordBuffers.Return(record);
        return isSame;
    }

    private PlacedKey? FindHeld(ObjectKey key) => Keys.TryFind(key, out var found) && found is { Place.IsDamaged: false } ? found : null;

    private async ValueTask MarkDamagedAsync(ObjectKey key, RecordPlace place, IOException? unreadable)
    {
        var keys = Keys;
        await keys.Index.RunAsync(() => keys.Index.Change(() =>
        {
            if (keys.Find(key) is not { } known || known.Place != place) return;
            epochs.RenewBecauseOf(new DamagedExtent(place.Segment, place.Offset, place.Offset + place.Length, IsTorn: false));
            keys.Set(key, known.AsDamaged());
            logger.RecordDamaged(range, place.Segment, place.Offset, epochs.Actor.Epoch, unreadable);
        }));
    }

    private bool TryReadCached(ObjectKey key, RecordPlace place, out VersionSet? set)
    {
        set = place.IsDamaged ? null : cache.Find(range, key, place.Position) ?? Keep(key, place, ReadResident(key, place));
        return set is not null;
    }

    /// <summary>Null unless the system has the whole record in memory.</summary>
    private VersionSet? ReadResident(ObjectKey key, RecordPlace place)
    {
        if (place.IsDamaged) return null;
        var buffer = ArrayPool<byte>.Shared.Rent(place.Length);
        var record = buffer.AsMemory(0, place.Length);
        var set = log.TryRead(place.Segment, place.Offset, record) && IsWhole(record.Span, key, place) ? Decode(record.Span) : null;
        ArrayPool<byte>.Shared.Return(buffer);
        return set;
    }

    /// <summary>The version set of a whole record; null where the bytes are none.</summary>
    private static VersionSet? Decode(ReadOnlySpan<byte> record) =>
        VersionSetCodec.TryRead(record[RecordFormat.BodyOf(record)], out var set) ? set : null;

    private VersionSet? Keep(ObjectKey key, RecordPlace place, VersionSet? set)
    {
        if (set is not null) cache.Put(range, key, set, place.Length, tag: place.Position);
        return set;
    }

    public async ValueTask<VersionSet?> ReadAsync(ObjectKey key)
    {
        while (await Keys.FindAsync(key) is { Place: var place })
        {
            if (TryReadCached(key, place, out var cached)) return cached;
            if (place.IsDamaged)
            {
                var message = $"The record at byte {place.Offset} of {Segment.NameOf(place.Segment)} is damaged; it is not served.";
                throw new RecordDamagedException(message) { Digest = place.Digest == 0 ? null : place.Digest };
            }

            var buffer = ArrayPool<byte>.Shared.Rent(place.Length);
            var isWhole = await TryReadAsync(key, place, buffer.AsMemory(0, place.Length));
            var set = isWhole ? Keep(key, place, Decode(buffer)) : null;
            ArrayPool<byte>.Shared.Return(buffer);
            if (set is not null) return set;

            // Unless it is damaged, another write has replaced the record since, or it was moved and its segment removed.
            if (isWhole) await MarkDamagedAsync(key, place, null);
        }

        return null;
    }
}
