using System.Buffers.Binary;
using System.Text;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Index;

/// <summary>The first byte of a row's key. The key range follows in four bytes, and both together name a table.</summary>
internal enum RowKind : byte
{
    /// <summary>By bucket: its <see cref="BucketTotals"/>.</summary>
    Bucket = (byte)'B',

    /// <summary>By <see cref="IndexedKey.EndQueues">queue</see>, time and name: the keys that end.</summary>
    End = (byte)'E',

    /// <summary>Writes that the node keeps for others.</summary>
    Hint = (byte)'H',

    /// <summary>By bucket and name: the keys that a transaction holds.</summary>
    Intent = (byte)'I',

    /// <summary>By hash, which is the Merkle tree's order: name, place and state of each key with that hash.</summary>
    Key = (byte)'K',

    /// <summary>One row: the format, the run and the <see cref="LogPosition"/>.</summary>
    Marker = (byte)'M',

    /// <summary>By bucket and name: the key's state.</summary>
    Name = (byte)'N',

    /// <summary>By bucket and the key's UTF-8 bytes: the state of a key that has another place in that order.</summary>
    Utf8Name = (byte)'U',

    /// <summary>By name, the cells that are not removed. A set that serves as a queue has had far more elements than it has.</summary>
    PresentCell = (byte)'P',

    /// <summary>With a segment's number in place of the range: what is live in it.</summary>
    Segment = (byte)'S',

    /// <summary>By bucket and value of a data type: its <see cref="CellCounts"/>.</summary>
    Value = (byte)'V',

    /// <summary>By bucket, value, expiry and name: the cells that expire.</summary>
    ExpiringCell = (byte)'X',
}

/// <summary>Builds the key or the value of a row. Each thread has one, so finish a row before you begin the next.</summary>
internal sealed class RowWriter
{
    public const int TableBytes = 1 + sizeof(int);

    [ThreadStatic]
    private static RowWriter? _own;

    private byte[] _bytes = new byte[256];
    private int _length;

    public ReadOnlySpan<byte> Span => _bytes.AsSpan(0, _length);

    public static RowWriter Value()
    {
        (_own ??= new RowWriter())._length = 0;
        return _own;
    }

    public static RowWriter Key(RowKind kind, int range) => Value().Byte((byte)kind).Fixed32((uint)range);

    public byte[] ToArray() => Span.ToArray();

    /// <summary>Sorts behind all keys that continue this one with text, in which no byte is 255.</summary>
    public byte[] ToEnd() => Byte(byte.MaxValue).ToArray();

    public RowWriter Byte(byte value) => Bytes([value]);

    public RowWriter Bytes(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(Room(bytes.Length));
        return Advance(bytes.Length);
    }

    public RowWriter Fixed32(uint value)
    {
        BinaryPrimitives.WriteUInt32BigEndian(Room(sizeof(uint)), value);
        return Advance(sizeof(uint));
    }

    public RowWriter Fixed64(ulong value) => Fixed32((uint)(value >> 32)).Fixed32((uint)value);

    public RowWriter Number(long value) => Advance(Varint.Write((ulong)value, Room(Varint.MaxLength)));

    public RowWriter Name(ObjectKey key) => Text(key.Bucket).Byte(0).Text(key.Key);

    public RowWriter Utf8Name(ObjectKey key) =>
        Text(key.Bucket).Byte(0).Advance(Encoding.UTF8.GetBytes(key.Key, Room(3 * key.Key.Length)));

    /// <summary>CESU-8, whose bytes sort like UTF-16 code units. Listings have that order, and UTF-8 has another.</summary>
    public RowWriter Text(ReadOnlySpan<char> text)
    {
        var room = Room(3 * text.Length);
        _ = Ascii.FromUtf16(text, room, out var at);
        foreach (var unit in text[at..])
        {
            if (unit >= 0x800) room[at++] = (byte)(0xE0 | (unit >> 12));
            if (unit >= 0x80) room[at++] = (byte)((unit >= 0x800 ? 0x80 : 0xC0) | ((unit >> 6) & 0x3F));
            room[at++] = (byte)(unit >= 0x80 ? 0x80 | (unit & 0x3F) : unit);
        }

        return Advance(at);
    }

    private Span<byte> Room(int bytes)
    {
        if (_length + bytes > _bytes.Length) Array.Resize(ref _bytes, 2 * (_length + bytes));
        return _bytes.AsSpan(_length);
    }

    private RowWriter Advance(int bytes)
    {
        _length += bytes;
        return this;
    }
}

/// <summary>Reads what a <see cref="RowWriter"/> has written. The engine's checksums have vouched for the bytes.</summary>
internal ref struct RowReader(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _rest = bytes;

    public readonly ReadOnlySpan<byte> Rest => _rest;

    public static ObjectKey NameOf(ReadOnlySpan<byte> name)
    {
        var end = name.IndexOf((byte)0);
        return new ObjectKey(TextOf(name[..end]), TextOf(name[(end + 1)..]));
    }

    public static string TextOf(ReadOnlySpan<byte> text)
    {
        if (Ascii.IsValid(text)) return Encoding.Latin1.GetString(text);
        var (units, count) = (new char[text.Length], 0);
        foreach (var each in text)
        {
            if ((each & 0xC0) == 0x80) units[count - 1] = (char)((units[count - 1] << 6) | (each & 0x3F));
            else units[count++] = (char)(each < 0x80 ? each : each & 0x1F);
        }

        return new string(units, 0, count);
    }

    public ReadOnlySpan<byte> Bytes(int count)
    {
        var taken = _rest[..count];
        _rest = _rest[count..];
        return taken;
    }

    public byte Byte() => Bytes(1)[0];

    public uint Fixed32() => BinaryPrimitives.ReadUInt32BigEndian(Bytes(sizeof(uint)));

    public ulong Fixed64() => BinaryPrimitives.ReadUInt64BigEndian(Bytes(sizeof(ulong)));

    public long Number() => Varint.TryRead(ref _rest, out var number) ? (long)number : throw new IOException("A row is cut short.");
}
