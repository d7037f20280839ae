using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using OrleansKv.Redis.Commands.Text;

namespace OrleansKv.Redis.Commands.Values;

/// <summary>In lower case, these are the answers of TYPE.</summary>
internal enum KeyType
{
    None,
    String,
    Hash,
    List,
    Set,
    ZSet,
}

/// <summary>An element or member, a field with its value, or a member with the bytes of its score.</summary>
internal readonly record struct Entry(ReadOnlyMemory<byte> Name, ReadOnlyMemory<byte> Value = default) : IComparable<Entry>
{
    public double Score => BinaryPrimitives.ReadDoubleLittleEndian(Value.Span);

    public static Entry Scored(ReadOnlyMemory<byte> member, double score)
    {
        var bytes = new byte[sizeof(double)];
        BinaryPrimitives.WriteDoubleLittleEndian(bytes, score);
        return new(member, bytes);
    }

    /// <summary>The order of a sorted set.</summary>
    public int CompareTo(Entry other) =>
        Score.CompareTo(other.Score) is not 0 and var order ? order : Name.Span.SequenceCompareTo(other.Name.Span);
}

/// <summary>A version byte, and then the entries. See docs/reference/storage-formats.md.</summary>
internal static class CollectionFormat
{
    public const byte Version = 1;

    private const string Prefix = "application/vnd.orleanskv.redis-";

    public static string MediaTypeOf(KeyType type) => Prefix + NameOf(type);

    public static string NameOf(KeyType type) => type.ToString().ToLowerInvariant();

    public static KeyType TypeOf(string? mediaType) => mediaType switch
    {
        Prefix + "hash" => KeyType.Hash,
        Prefix + "list" => KeyType.List,
        Prefix + "set" => KeyType.Set,
        Prefix + "zset" => KeyType.ZSet,
        _ => KeyType.String,
    };

    /// <summary>Orders the cursors of scans, and the pages of names. The multiplication spreads the checksums of similar names.</summary>
    public static uint HashOf(ReadOnlySpan<byte> name)
    {
        var crc = uint.MaxValue;
        foreach (var each in name) crc = BitOperations.Crc32C(crc, each);
        return crc * 0x9E3779B1;
    }

    /// <summary>Checks a value, and finds where each entry starts.</summary>
    public static BlockList OffsetsOf(KeyType type, byte[] bytes)
    {
        if (bytes is not [Version, _, ..]) throw Damaged();
        var offsets = new BlockList();
        var previous = default(Entry);
        for (var at = 1; at < bytes.Length; at = EndOf(type, bytes, at))
        {
            offsets.Add(at);
            if (type != KeyType.ZSet) continue;
            var end = at;
            var entry = Read(type, bytes, ref end);
            if (double.IsNaN(entry.Score) || (offsets.Count > 1 && previous.CompareTo(entry) >= 0)) throw Damaged();
            previous = entry;
        }
        return offsets;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Entry Read(KeyType type, byte[] bytes, ref int at)
    {
        var name = Take(bytes, ReadLength(bytes, ref at), ref at);
        var length = type == KeyType.Hash ? ReadLength(bytes, ref at) : type == KeyType.ZSet ? sizeof(double) : 0;
        return new(name, Take(bytes, length, ref at));
    }

    /// <summary>Where the entry at an offset ends. This is cheaper than reading it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int EndOf(KeyType type, byte[] bytes, int at)
    {
        Skip(bytes.Length, ReadLength(bytes, ref at), ref at);
        if (type is KeyType.Hash or KeyType.ZSet)
            Skip(bytes.Length, type == KeyType.Hash ? ReadLength(bytes, ref at) : sizeof(double), ref at);
        return at;
    }

    public static byte[] Encode(KeyType type, Entry entry)
    {
        var (name, value) = (entry.Name.Length, entry.Value.Length);
        var bytes = new byte[SizeOfLength(name) + name + (type == KeyType.Hash ? SizeOfLength(value) : 0) + value];
        var rest = WriteLength(bytes, name);
        entry.Name.Span.CopyTo(rest);
        entry.Value.Span.CopyTo(type == KeyType.Hash ? WriteLength(rest[name..], value) : rest[name..]);
        return bytes;
    }

    public static int SizeOfLength(long length) => BitOperations.Log2((ulong)length) / 7 + 1;

    public static Span<byte> WriteLength(Span<byte> target, long length)
    {
        var at = 0;
        for (; length >= 0x80; length >>= 7) target[at++] = (byte)(length | 0x80);
        target[at++] = (byte)length;
        return target[at..];
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static long ReadLength(ReadOnlySpan<byte> bytes, ref int at)
    {
        var length = 0L;
        for (var shift = 0; shift < 63 && at < bytes.Length; shift += 7)
        {
            length |= (bytes[at] & 0x7FL) << shift;
            if (bytes[at++] < 0x80) return length;
        }
        throw Damaged();
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlyMemory<byte> Take(ReadOnlyMemory<byte> bytes, long length, ref int at)
    {
        Skip(bytes.Length, length, ref at);
        return bytes.Slice(at - (int)length, (int)length);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Skip(int end, long length, ref int at) => at += length <= end - at ? (int)length : throw Damaged();

    public static CommandException Damaged() =>
        new("ERR the value has the media type of a collection, but not a format that this node can read; SET or DEL replaces it");
}
