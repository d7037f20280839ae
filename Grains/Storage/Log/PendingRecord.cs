namespace OrleansKv.Storage.Log;

/// <summary>A record on its way to the disk.</summary>
internal sealed class PendingRecord : QueuedWrite
{
    private readonly LogRangeStore? _range;
    private readonly ObjectKey _key;
    private readonly VersionSet? _set;
    private readonly RecordPlace? _copied;
    private readonly byte[] _buffer;
    private readonly ulong _fingerprint;
    private RecordPlace? _place;

    /// <summary>Takes along what the store itself has to say.</summary>
    internal PendingRecord(byte[] record) => (_buffer, Length) = (record, record.Length);

    /// <summary>Takes along what a key holds.</summary>
    internal PendingRecord(LogRangeStore range, ObjectKey key, VersionSet set, int maxBytes)
    {
        (_range, _key, _set) = (range, key, set);
        MustSync = SyncedWrites.Include(key, set);
        (_buffer, Length) = RecordCodec.Set(range.Range, key, set, maxBytes);
        Digest = RecordCodec.DigestOf(_buffer, set);
        _fingerprint = RecordFingerprint.Of(_buffer.AsSpan(RecordFormat.BodyOf(_buffer)), set);
    }

    /// <summary>Takes along a copy of a key's newest record.</summary>
    internal PendingRecord(LogRangeStore range, ObjectKey key, RecordPlace copied, ReadOnlySpan<byte> record)
    {
        (_range, _key, _copied, Length, Digest) = (range, key, copied, record.Length, copied.Digest);
        _buffer = RecordBuffers.Rent(Length);
        record.CopyTo(_buffer);
    }

    public override int Length { get; }

    public override uint Digest { get; }

    /// <summary>True for what must be durable whatever the policy says.</summary>
    public bool MustSync { get; init; }

    /// <summary>True if its batch is to begin a new segment.</summary>
    public bool SealsSegment { get; init; }

    public bool IsCopy => _copied is not null;

    /// <summary>Bytes that are in the log: none of a copy that was left out.</summary>
    public int WrittenBytes => _place?.Length ?? 0;

    /// <summary>No record: completes when all before it is durable, and what the store itself has to say.</summary>
    internal static PendingRecord ForSync() => new([]) { MustSync = true };

    /// <summary>True as long as the record that a copy was made from is its key's newest.</summary>
    internal bool IsOfNewest() => _range!.IsAt(_key, _copied!.Value);

    /// <summary>Completes the record's frame, and adds its bytes to what is written.</summary>
    internal void Place(ulong storeId, int segment, int offset, bool allBeforeIsDurable, List<ReadOnlyMemory<byte>> buffers)
    {
        if (Length == 0) return;
        RecordFormat.Place(_buffer, storeId, RecordFormat.Position(segment, offset), allBeforeIsDurable);
        _place = new RecordPlace(segment, offset, Length, Digest);
        buffers.Add(_buffer.AsMemory(0, Length));
    }

    /// <summary>Makes the record visible to reads.</summary>
    internal void Apply()
    {
        if (_range is null || _place is not { } place) return;
        if (_copied is { } copied) _range.Move(_key, copied, place);
        else _range.Apply(_key, place, _set!, _fingerprint);
    }

    public override void ReturnBuffer()
    {
        if (_range is not null) RecordBuffers.Return(_buffer);
    }
}
