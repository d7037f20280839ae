using System.Numerics;
using System.Runtime.InteropServices;
using System.Text;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Postgres;

/// <summary>A record on its way to the database, or a mere place in the queue.</summary>
internal sealed class PendingWrite : QueuedWrite
{
    private readonly byte[] _buffer = [];

    private PendingWrite()
    {
    }

    internal PendingWrite(int range, ObjectKey key, VersionSet set, int maxRecordBytes)
    {
        var keyBytes = RecordKey.Encode(key) ?? throw new ArgumentException(
            $"A bucket and a key can only be stored as valid Unicode of at most {RecordKey.MaxBytes} bytes together, the bucket without the character 0.", nameof(key));
        (Range, Key, Set, KeyBytes) = (range, key, set, keyBytes);
        // As a record of the log, whose body goes to the database: the digest is the same in every store.
        (_buffer, Length) = RecordCodec.Set(range, key, set, Array.MaxLength);
        Record = _buffer.AsMemory(RecordFormat.BodyOf(_buffer));
        if (RecordCodec.Exceeds(Record.Length, set, maxRecordBytes))
        {
            ReturnBuffer();
            throw RecordCodec.TooLong(Record.Length, maxRecordBytes);
        }

        Checksum = RecordKey.ChecksumOf(range, key, keyBytes, Record.Span);
        Digest = RecordCodec.DigestOf(_buffer, set);
    }

    public int Range { get; }

    public ObjectKey Key { get; }

    public VersionSet? Set { get; }

    public byte[] KeyBytes { get; } = [];

    public ReadOnlyMemory<byte> Record { get; }

    public int Checksum { get; }

    public override uint Digest { get; }

    public override int Length { get; }

    /// <summary>What the index gets; null for a removal.</summary>
    public PlacedKey? Entry => Set is { IsNothing: false } ? ListedIndex.EntryOf(Key, Set, Digest, Length) : null;

    /// <summary>Brings nothing, and is done when all before it is.</summary>
    internal static PendingWrite Nothing() => new();

    public override void ReturnBuffer()
    {
        if (Set is not null) RecordBuffers.Return(_buffer);
    }
}

/// <summary>Keys as the database has them, and the checksum of a row.</summary>
internal static class RecordKey
{
    /// <summary>Most bytes of a bucket's name and a key: with the rest, an entry of the index has at most about 2,700.</summary>
    internal const int MaxBytes = 2048;

    /// <summary>The key's bytes, as PostgreSQL's own texts cannot hold every key. Null when bucket or key cannot be stored, for which an error of the database would be too late.</summary>
    internal static byte[]? Encode(ObjectKey key)
    {
        try
        {
            var bytes = RecordCodec.Text.GetBytes(key.Key);
            return key.Bucket.Contains('\0') || RecordCodec.Text.GetByteCount(key.Bucket) + bytes.Length > MaxBytes ? null : bytes;
        }
        catch (EncoderFallbackException)
        {
            return null;
        }
    }

    /// <summary>CRC32C of all of a row, so that a record that stands under another key is not taken for that key's.</summary>
    internal static int ChecksumOf(int range, ObjectKey key, ReadOnlySpan<byte> keyBytes, ReadOnlySpan<byte> record)
    {
        var crc = BitOperations.Crc32C(BitOperations.Crc32C(uint.MaxValue, (uint)range), (uint)keyBytes.Length);
        crc = Crc32C.Append(crc, keyBytes);
        // UTF-16 in memory is little endian on every platform that .NET supports.
        crc = Crc32C.Append(crc, MemoryMarshal.AsBytes(key.Bucket.AsSpan()));
        return (int)~Crc32C.Append(crc, record);
    }
}
