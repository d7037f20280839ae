using System.Buffers.Binary;
using System.Numerics;

namespace OrleansKv.Storage.Log;

/// <summary>
/// The frame of a record, in little endian:
/// <code>
/// 0  length of the body (4 bytes)
/// 4  length of the key part (2 bytes)
/// 6  kind (1 byte), flags (1 byte)
/// 8  CRC32C of body and padding (4 bytes)
/// 12 CRC32C of the store's id, the record's position, bytes 0 to 11 and the key part (4 bytes)
/// 16 key part, body, zeros up to a multiple of 8
/// </code>
/// The head has a checksum of its own so that a record with a damaged body still says which key it was of, and so that
/// the next record can be found after damage. The store's id, which is random and which no client sees, and the position are in it,
/// so that no bytes of a value and no misplaced block can pass for a record.
/// </summary>
internal static class RecordFormat
{
    internal const int HeadBytes = 16;
    internal const int Alignment = 8;
    internal const int MaxKeyBytes = 4096;

    /// <summary>The least that a disk writes at once.</summary>
    private const int SectorBytes = 512;
    private const byte AllBeforeIsDurable = 1;

    internal static ulong Position(int segment, int offset) => ((ulong)(uint)segment << 32) | (uint)offset;

    internal static int LengthOf(int keyLength, int bodyLength) => checked(HeadBytes + keyLength + bodyLength + (Alignment - 1)) & ~(Alignment - 1);

    /// <summary>Writes all of the frame that does not depend on where the record goes.</summary>
    internal static int Frame(Span<byte> record, RecordKind kind, int keyLength, int bodyLength)
    {
        var length = LengthOf(keyLength, bodyLength);
        record[(HeadBytes + keyLength + bodyLength)..length].Clear();
        BinaryPrimitives.WriteInt32LittleEndian(record, bodyLength);
        BinaryPrimitives.WriteUInt16LittleEndian(record[4..], checked((ushort)keyLength));
        record[6] = (byte)kind;
        record[7] = 0;
        BinaryPrimitives.WriteUInt32LittleEndian(record[8..], BodyChecksum(record[(HeadBytes + keyLength)..length]));
        return length;
    }

    /// <summary>Completes the frame once it is known where the record goes.</summary>
    internal static void Place(Span<byte> record, ulong storeId, ulong position, bool allBeforeIsDurable)
    {
        record[7] = allBeforeIsDurable ? AllBeforeIsDurable : (byte)0;
        var keyLength = BinaryPrimitives.ReadUInt16LittleEndian(record[4..]);
        BinaryPrimitives.WriteUInt32LittleEndian(record[12..], HeadChecksum(record[..(HeadBytes + keyLength)], storeId, position));
    }

    /// <summary>Where the body of a record is in it.</summary>
    internal static Range BodyOf(ReadOnlySpan<byte> record)
    {
        var start = HeadBytes + BinaryPrimitives.ReadUInt16LittleEndian(record[4..]);
        return start..(start + BinaryPrimitives.ReadInt32LittleEndian(record));
    }

    internal static uint BodyChecksumOf(ReadOnlySpan<byte> record) => BinaryPrimitives.ReadUInt32LittleEndian(record[8..]);

    /// <summary>Reads the head of a record of this place; false when the bytes do not begin with one, key part included.</summary>
    internal static bool TryReadHead(ReadOnlySpan<byte> bytes, ulong storeId, ulong position, out RecordHead head)
    {
        head = default;
        if (bytes.Length < HeadBytes) return false;
        head = new RecordHead(
            (RecordKind)bytes[6],
            bytes[7] == AllBeforeIsDurable,
            BinaryPrimitives.ReadUInt16LittleEndian(bytes[4..]),
            BinaryPrimitives.ReadInt32LittleEndian(bytes),
            BodyChecksumOf(bytes));
        return head is { Kind: >= RecordKind.Set and <= RecordKind.Removed, KeyLength: <= MaxKeyBytes, BodyLength: >= 0 }
            && bytes[7] <= AllBeforeIsDurable
            && HeadBytes + head.KeyLength <= bytes.Length
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..]) == HeadChecksum(bytes[..(HeadBytes + head.KeyLength)], storeId, position);
    }

    /// <summary>Reads the head of a record of this place; false when the bytes do not begin with all of one.</summary>
    internal static bool TryRead(ReadOnlySpan<byte> bytes, ulong storeId, ulong position, out RecordHead head) =>
        TryReadHead(bytes, storeId, position, out head) && head.Length <= bytes.Length && HasWholeBody(bytes, head);

    internal static bool HasWholeBody(ReadOnlySpan<byte> record, in RecordHead head) =>
        BodyChecksum(record[(HeadBytes + head.KeyLength)..head.Length]) == head.BodyChecksum;

    /// <summary>How long a record is by its first bytes, whether they are whole or not.</summary>
    internal static long SaidLength(ReadOnlySpan<byte> bytes) =>
        ((long)HeadBytes + BinaryPrimitives.ReadUInt16LittleEndian(bytes[4..]) + BinaryPrimitives.ReadUInt32LittleEndian(bytes) + (Alignment - 1)) & ~(Alignment - 1);

    /// <summary>
    /// True when all of a record that is not whole had reached the disk. What a crash keeps from it reads as zeros, as nothing is written twice: single sectors, or all from one byte on. False if it may be so.
    /// </summary>
    internal static bool WasWritten(ReadOnlySpan<byte> record, int offset)
    {
        var content = BodyOf(record).End.Value;
        if (record[content - 1] == 0) return false;
        for (var from = 0; from < content;)
        {
            var to = Math.Min(content, (((offset + from) / SectorBytes) + 1) * SectorBytes - offset);
            if (!record[from..to].ContainsAnyExcept((byte)0)) return false;
            from = to;
        }

        return true;
    }

    internal static uint BodyChecksum(ReadOnlySpan<byte> body) => ~Crc32C.Append(uint.MaxValue, body);

    private static uint HeadChecksum(ReadOnlySpan<byte> head, ulong storeId, ulong position)
    {
        var crc = BitOperations.Crc32C(BitOperations.Crc32C(uint.MaxValue, storeId), position);
        return ~Crc32C.Append(Crc32C.Append(crc, head[..12]), head[HeadBytes..]);
    }
}

/// <summary>What a record of the log says. The numbers are part of the format.</summary>
internal enum RecordKind : byte
{
    /// <summary>No record: what preallocated bytes read as.</summary>
    None = 0,

    /// <summary>The version set of a key, in place of all earlier ones.</summary>
    Set = 1,

    /// <summary>The store's epoch, and up to which counter its dots may have been handed out.</summary>
    Epoch = 2,

    /// <summary>A stretch of the log that is known to be damaged and has been accounted for.</summary>
    Damage = 3,

    /// <summary>The store was closed in order; nothing follows in the segment.</summary>
    Closed = 4,

    /// <summary>Which segments were removed because nothing in them mattered any more: all of them, so that the newest such record suffices.</summary>
    Removed = 5,
}

/// <summary>What stands at the beginning of a record.</summary>
/// <param name="Kind">What the record says.</param>
/// <param name="AllBeforeIsDurable">True when everything before the record was durable before it was written.</param>
/// <param name="KeyLength">Bytes of the key part.</param>
/// <param name="BodyLength">Bytes of the body, its padding not counted.</param>
/// <param name="BodyChecksum">The checksum of the body and its padding.</param>
internal readonly record struct RecordHead(RecordKind Kind, bool AllBeforeIsDurable, int KeyLength, int BodyLength, uint BodyChecksum)
{
    /// <summary>Bytes of the whole record.</summary>
    public int Length => RecordFormat.LengthOf(KeyLength, BodyLength);

    public ReadOnlySpan<byte> KeyOf(ReadOnlySpan<byte> record) => record.Slice(RecordFormat.HeadBytes, KeyLength);

    public ReadOnlySpan<byte> BodyOf(ReadOnlySpan<byte> record) => record.Slice(RecordFormat.HeadBytes + KeyLength, BodyLength);
}
