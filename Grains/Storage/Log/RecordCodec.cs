using System.Text;
using System.Text.Unicode;

namespace OrleansKv.Storage.Log;

/// <summary>
/// What is inside the frames. The key part of a set is its key range, the length of the bucket's name, the name and the
/// key; other records have none. The body of an epoch is its number and the counter's mark; of damage, the segment, start, end
/// and 1 if torn; of removed segments, the number of intervals, and of each its first and last segment and the end of the one before. Numbers are varints, texts UTF-8.
/// </summary>
internal static class RecordCodec
{
    internal static readonly UTF8Encoding Text = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Makes the record of a version set in one of the <see cref="RecordBuffers"/>.</summary>
    /// <exception cref="ArgumentException">The key cannot be stored, or the record is longer than is allowed.</exception>
    internal static (byte[] Buffer, int Length) Set(int range, ObjectKey key, VersionSet set, int maxBytes)
    {
        var most = RecordFormat.HeadBytes + (2 * Varint.MaxLength) + Text.GetMaxByteCount(key.Bucket.Length) + Text.GetMaxByteCount(key.Key.Length)
            + VersionSetCodec.MaxLengthOf(set) + RecordFormat.Alignment;
        if (most > Array.MaxLength) throw TooLong(most, maxBytes);
        var buffer = RecordBuffers.Rent((int)most);
        try
        {
            var keyLength = WriteKey(range, key, buffer.AsSpan(RecordFormat.HeadBytes));
            if (keyLength > RecordFormat.MaxKeyBytes) throw new ArgumentException($"A bucket and a key of {keyLength} bytes are too long to be stored.", nameof(key));
            var bodyLength = VersionSetCodec.Write(set, buffer.AsSpan(RecordFormat.HeadBytes + keyLength));
            if (RecordFormat.LengthOf(keyLength, bodyLength) is var length && Exceeds(length, set, maxBytes))
                throw TooLong(length, maxBytes);
            return (buffer, RecordFormat.Frame(buffer, RecordKind.Set, keyLength, bodyLength));
        }
        catch
        {
            RecordBuffers.Return(buffer);
            throw;
        }
    }

    /// <summary>The digest of a set under its key: that of its record, whichever store it is in. See <see cref="RecordDigest"/>.</summary>
    internal static uint DigestOf(int range, ObjectKey key, VersionSet set)
    {
        var (buffer, _) = Set(range, key, set, Array.MaxLength);
        var digest = DigestOf(buffer, set);
        RecordBuffers.Return(buffer);
        return digest;
    }

    /// <summary>The digest of a set whose record is there.</summary>
    internal static uint DigestOf(ReadOnlySpan<byte> record, VersionSet set) => RecordDigest.Of(RecordFormat.BodyChecksumOf(record), set.MayEnd());

    internal static byte[] Epoch(ulong epoch, ulong mark) => Numbers(RecordKind.Epoch, epoch, mark);

    internal static byte[] Damage(DamagedExtent extent) =>
        Numbers(RecordKind.Damage, (ulong)extent.Segment, (ulong)extent.Start, (ulong)extent.End, extent.IsTorn ? 1UL : 0UL);

    internal static byte[] Closed() => Numbers(RecordKind.Closed);

    internal static byte[] Removed(IReadOnlyList<RemovedInterval> intervals) => Numbers(
        RecordKind.Removed,
        [(ulong)intervals.Count, .. intervals.SelectMany(static interval => new[] { (ulong)interval.First, (ulong)interval.Last, (ulong)interval.PreviousEnd })]);

    /// <summary>All numbers in the body of a record without a key.</summary>
    internal static ulong[] NumbersOf(ReadOnlySpan<byte> body)
    {
        var numbers = new List<ulong>();
        while (Varint.TryRead(ref body, out var number)) numbers.Add(number);
        return [.. numbers];
    }

    internal static bool TryReadKey(ReadOnlySpan<byte> bytes, out int range, out ObjectKey key)
    {
        (range, key) = (0, default);
        if (!Varint.TryRead(ref bytes, out var number) || number > int.MaxValue) return false;
        if (!Varint.TryReadBytes(ref bytes, out var bucket) || !Utf8.IsValid(bucket) || !Utf8.IsValid(bytes)) return false;
        range = (int)number;
        key = new ObjectKey(Text.GetString(bucket), Text.GetString(bytes));
        return true;
    }

    /// <summary>Bytes of the key part, but for the two numbers in it.</summary>
    internal static int KeyLengthOf(ObjectKey key) => Text.GetByteCount(key.Bucket) + Text.GetByteCount(key.Key);

    private static int WriteKey(int range, ObjectKey key, Span<byte> buffer)
    {
        var at = Varint.Write((ulong)range, buffer);
        at += Varint.Write((ulong)Text.GetByteCount(key.Bucket), buffer[at..]);
        at += Text.GetBytes(key.Bucket, buffer[at..]);
        return at + Text.GetBytes(key.Key, buffer[at..]);
    }

    private static byte[] Numbers(RecordKind kind, params ReadOnlySpan<ulong> numbers)
    {
        var record = new byte[RecordFormat.LengthOf(0, numbers.Length * Varint.MaxLength)];
        var length = 0;
        foreach (var number in numbers) length += Varint.Write(number, record.AsSpan(RecordFormat.HeadBytes + length));
        return record[..RecordFormat.Frame(record, kind, 0, length)];
    }

    internal static ArgumentException TooLong(long length, int maxBytes) =>
        new($"The key's versions take up to {length} bytes; a record of the store has at most {maxBytes}.");

    /// <summary>The old value beside an intent does not count. So a transaction can write what a put can.</summary>
    internal static bool Exceeds(long length, VersionSet set, int maxBytes) =>
        length > maxBytes && !(set.HasIntent() && length - set.Siblings[0].Content.Value.Length <= maxBytes);
}

/// <summary>A stretch of a segment that holds no whole record although it should.</summary>
/// <param name="Segment">The segment's number.</param>
/// <param name="Start">Where it begins.</param>
/// <param name="End">Where the next whole head, or the segment's data, ends it.</param>
/// <param name="IsTorn">True for what was being written at a crash and was never acknowledged.</param>
internal readonly record struct DamagedExtent(int Segment, int Start, int End, bool IsTorn);
