using OrleansKv.Storage.Files;

namespace OrleansKv.Storage.Log;

/// <summary>
/// Reads a segment from front to back, past damage too: where no whole head stands, the next one is looked for at each
/// multiple of eight bytes. What cannot be read counts as damaged, page by page.
/// </summary>
/// <remarks><paramref name="start"/>: where a stretch of an earlier scan began, or the first record.</remarks>
internal sealed class SegmentScanner(IStoreFile file, int segment, ulong storeId, int end, int start = SegmentHeader.Bytes)
{
    private const int ChunkBytes = 256 * 1024;
    private const int PageBytes = 4096;
    private const byte UnreadableByte = 0xFF;

    private readonly int _start = start;
    private byte[] _buffer = new byte[Math.Min(ChunkBytes, end)];
    private int _bufferOffset = start;
    private int _filled;

    /// <summary>Whether it reads past the system's cache.</summary>
    public bool IsUncached { get; init; }

    /// <summary>Counts the bytes that are read while the node serves.</summary>
    internal CallTimes? Load { get; init; }

    public StretchKind Kind { get; private set; }

    public int Offset { get; private set; }

    public int Length { get; private set; }

    /// <summary>Where the last byte of garbage that is not zero ends.</summary>
    public int NonZeroEnd { get; private set; }

    /// <summary>The head of a record, damaged or not.</summary>
    public RecordHead Head { get; private set; }

    /// <summary>True for damage that no crash can have left: all of the record had reached the disk.</summary>
    public bool WasWritten { get; private set; }

    public ReadOnlySpan<byte> Key => Head.KeyOf(At(Offset));

    public ReadOnlySpan<byte> Body => Head.BodyOf(At(Offset));

    public ReadOnlySpan<byte> Record => At(Offset)[..Length];

    /// <summary>The place of a whole record with a version set.</summary>
    public RecordPlace Place => new(segment, Offset, Length, RecordDigest.Of(Head.BodyChecksum, VersionSetCodec.MayEnd(Body)));

    /// <summary>Goes to the next stretch; false at the end.</summary>
    public ValueTask<bool> MoveNextAsync() => TryMoveToRecord() ? ValueTask.FromResult(true) : ReadNextAsync();

    /// <summary>
    /// Goes to the next stretch if that is a whole record, all of which is in the buffer. Most are: a start takes far less time if it does not
    /// go through asynchronous calls for each of them, least of all while little of the program is compiled well.
    /// </summary>
    private bool TryMoveToRecord()
    {
        var next = Next;
        if (next > _bufferOffset + _filled) return false;
        if (!RecordFormat.TryRead(At(next), storeId, RecordFormat.Position(segment, next), out var head)) return false;
        (Offset, Length, Head, Kind, WasWritten) = (next, head.Length, head, StretchKind.Record, false);
        return true;
    }

    private async ValueTask<bool> ReadNextAsync()
    {
        Offset = Next;
        WasWritten = false;
        if (Offset >= end) return false;
        if (await TryReadHeadAsync(Offset))
        {
            // A head that is whole tells the length, but the file may have been cut.
            Length = Math.Min(Head.Length, end - Offset);
            await FillAsync(Offset, Length);
            var isWhole = Length == Head.Length && RecordFormat.HasWholeBody(At(Offset), Head);
            Kind = isWhole ? StretchKind.Record : StretchKind.DamagedRecord;
            WasWritten = !isWhole && Length == Head.Length && RecordFormat.WasWritten(At(Offset)[..Length], Offset);
            return true;
        }

        // A damaged head may still say how long its record is, if that can be, and is not too much to look at.
        var said = end - Offset < RecordFormat.HeadBytes ? 0 : RecordFormat.SaidLength(At(Offset));
        if (said > Math.Min(ChunkBytes, end - Offset)) said = 0;
        await FillAsync(Offset, (int)said);
        var wasWritten = said > 0 && RecordFormat.WasWritten(At(Offset)[..(int)said], Offset);
        var at = Offset;
        NonZeroEnd = Offset;
        do
        {
            var zeros = ZerosFrom(at);
            at = zeros == 0 ? Math.Min(at + RecordFormat.Alignment, end) : at + zeros;
            if (zeros == 0) NonZeroEnd = at;
        }
        while (at < end && !await TryReadHeadAsync(at));
        Length = at - Offset;
        Kind = NonZeroEnd == Offset && at == end ? StretchKind.Unwritten : StretchKind.Garbage;
        WasWritten = wasWritten && Offset + said == (at == end ? NonZeroEnd : at);
        return true;
    }

    private int Next => Offset == 0 ? _start : Offset + Length;

    private async ValueTask<bool> TryReadHeadAsync(int offset)
    {
        await FillAsync(offset, RecordFormat.HeadBytes + RecordFormat.MaxKeyBytes);
        if (!RecordFormat.TryReadHead(At(offset), storeId, RecordFormat.Position(segment, offset), out var head)) return false;
        Head = head;
        return true;
    }

    /// <summary>How many zeros are in the buffer from a place on, in whole units of alignment. No head begins in them: most of a segment that was being written are zeros that were reserved.</summary>
    private int ZerosFrom(int offset)
    {
        var left = At(offset);
        var zeros = left.IndexOfAnyExcept((byte)0) is >= 0 and var count ? count : left.Length;
        return offset + zeros == end ? zeros : zeros & ~(RecordFormat.Alignment - 1);
    }

    private ReadOnlySpan<byte> At(int offset) => _buffer.AsSpan(offset - _bufferOffset, _filled - (offset - _bufferOffset));

    /// <summary>Makes bytes available in the buffer, as far as there are any; those before <paramref name="offset"/> may be let go of.</summary>
    private ValueTask FillAsync(int offset, int length) =>
        Math.Min(offset + length, end) <= _bufferOffset + _filled ? ValueTask.CompletedTask : ReadMoreAsync(offset, Math.Min(length, end - offset));

    private async ValueTask ReadMoreAsync(int offset, int length)
    {
        var keep = Math.Max(0, _bufferOffset + _filled - offset);
        var wanted = Math.Max(length, Math.Min(ChunkBytes, end - offset));
        var target = wanted <= _buffer.Length ? _buffer : new byte[Math.Min(end - offset, Math.Max(wanted, 2 * _buffer.Length))];
        _buffer.AsSpan(_filled - keep, keep).CopyTo(target);
        (_buffer, _bufferOffset, _filled) = (target, offset, keep);
        var more = _buffer.AsMemory(keep, Math.Min(_buffer.Length - keep, end - offset - keep));
        await ReadAsync(more, offset + keep);
        _filled += more.Length;
    }

    /// <summary>Reads bytes, page by page where some cannot be read: those are found by the scan like any other damage, and counted there.</summary>
    private async ValueTask ReadAsync(Memory<byte> bytes, int offset)
    {
        var read = 0;
        try
        {
            Load?.AddBytes(bytes.Length);
            read = await (IsUncached ? file.ReadUncachedAsync(bytes, offset) : file.ReadAsync(bytes, offset));
        }
        catch (IOException)
        {
            for (; bytes.Length > PageBytes && read < bytes.Length; read += PageBytes)
                await ReadAsync(bytes.Slice(read, Math.Min(PageBytes, bytes.Length - read)), offset + read);
        }

        if (read < bytes.Length) bytes.Span[read..].Fill(UnreadableByte);
    }
}

/// <summary>What a stretch of a segment turned out to be.</summary>
internal enum StretchKind
{
    /// <summary>A whole record.</summary>
    Record,

    /// <summary>A record whose head is whole and whose body is not.</summary>
    DamagedRecord,

    /// <summary>Bytes without a whole head, up to the next one or to the end.</summary>
    Garbage,

    /// <summary>Zeros up to the end: nothing was written there.</summary>
    Unwritten,
}
