using System.Buffers.Binary;

namespace OrleansKv.Commands.Data.FromRedis.Rdb;

/// <summary>A string, or only its beginning if it is too long to keep.</summary>
internal readonly record struct RdbString(byte[] Bytes, long Length)
{
    /// <summary>Enough to name a key.</summary>
    public const int PrefixBytes = 100;

    public RdbString(byte[] bytes)
        : this(bytes, bytes.Length)
    {
    }

    public bool IsWhole => Bytes.Length == Length;

    public string Text => Encoding.UTF8.GetString(Bytes);

    public static RdbString Of(long number) => new(Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture)));

    /// <summary>Room for a string, or for its beginning if it has more than the limit.</summary>
    public static RdbString RoomFor(long length, int limit) =>
        new(new byte[length <= limit ? length : Math.Min(limit, PrefixBytes)], length);
}

/// <summary>Reads the numbers and strings of RDB, and keeps its checksum. Damage is a <see cref="CommandException"/>.</summary>
/// <param name="stream">The bytes.</param>
/// <param name="length">How many of them may be read.</param>
/// <param name="cancellationToken">Ends the reading.</param>
internal sealed class RdbInput(Stream stream, long length, CancellationToken cancellationToken)
{
    /// <summary>For CRC-64 with the Jones polynomial, reflected.</summary>
    private static readonly ulong[] CrcTable = [.. Enumerable.Range(0, 256).Select(static first => Enumerable.Range(0, 8)
        .Aggregate((ulong)first, static (crc, _) => (crc >> 1) ^ ((crc & 1) * 0x95AC9329AC4BC9B5)))];

    private readonly byte[] _buffer = new byte[Math.Min(length, 64 * 1024)];
    private int _at;
    private int _end;
    private ulong _crc;

    public long Position { get; private set; }

    public bool IsAtEnd => _at == _end && !Fill();

    public CommandException Damaged(string reason) => new($"The RDB data is damaged before byte {Position:N0}: {reason}.");

    public byte ReadByte() => Take(1)[0];

    public void Read(Span<byte> target)
    {
        while (!target.IsEmpty)
        {
            var part = Take(target.Length);
            part.CopyTo(target);
            target = target[part.Length..];
        }
    }

    public void Skip(long count)
    {
        while (count > 0) count -= Take(count).Length;
    }

    /// <summary>A signed number of up to 8 bytes, with the lowest one first.</summary>
    public long ReadInteger(int size)
    {
        Span<byte> bytes = stackalloc byte[size];
        Read(bytes);
        return PackedList.IntegerOf(bytes);
    }

    /// <summary>A number in the encoding of lengths, with all 64 bits.</summary>
    public ulong ReadNumber() => ReadNumber(ReadByte());

    public long ReadLength() => LengthOf(ReadNumber());

    public void SkipNumbers(int count)
    {
        for (var i = 0; i < count; i++) ReadNumber();
    }

    /// <summary>The limit bounds the memory, whatever length the data states.</summary>
    public RdbString ReadString(int limit)
    {
        var first = ReadByte();
        if (first is >= 0xC0 and <= 0xC2) return RdbString.Of(ReadInteger(1 << (first & 3)));
        var isCompressed = first == 0xC3;
        var stored = isCompressed ? ReadLength() : LengthOf(ReadNumber(first));
        var text = RdbString.RoomFor(isCompressed ? ReadLength() : stored, limit);
        var end = Position + stored;
        if (isCompressed) Decompress(text);
        else Read(text.Bytes);
        if (text.IsWhole ? Position != end : Position > end) throw Damaged("a compressed string has the wrong length");
        Skip(end - Position);
        return text;
    }

    public void SkipString() => ReadString(0);

    /// <summary>Checks all that was read. False if the writer made no checksum.</summary>
    public bool ReadChecksum()
    {
        var (expected, stored) = (_crc, (ulong)ReadInteger(8));
        return stored == 0 || stored == expected ? stored != 0 : throw Damaged("the checksum does not match");
    }

    /// <summary>The bound keeps sums of lengths from overflowing.</summary>
    private long LengthOf(ulong number) => number < 1UL << 48 ? (long)number : throw Damaged("a length is too large");

    private ulong ReadNumber(byte first) => first switch
    {
        < 0x40 => first,
        < 0x80 => (ulong)(((first & 0x3F) << 8) | ReadByte()),
        0x80 => BinaryPrimitives.ReverseEndianness((uint)ReadInteger(4)),
        0x81 => BinaryPrimitives.ReverseEndianness((ulong)ReadInteger(8)),
        _ => throw Damaged("a length has an unknown encoding"),
    };

    /// <summary>LZF is a sequence of literal runs and of references to earlier output. This stops when the room is full.</summary>
    private void Decompress(RdbString text)
    {
        var output = text.Bytes;
        for (var at = 0; at < output.Length;)
        {
            var control = ReadByte();
            var count = control < 0x20 ? control + 1 : (control >> 5) + 2 + (control >= 0xE0 ? ReadByte() : 0);
            var distance = control < 0x20 ? 0 : ((control & 0x1F) << 8) + ReadByte() + 1;
            if (distance > at || at + count > text.Length) throw Damaged("a compressed string is not valid");
            var end = Math.Min(at + count, output.Length);
            if (distance == 0) Read(output.AsSpan(at..end));
            // A reference may overlap its own output, so this goes byte by byte.
            for (var i = at; distance > 0 && i < end; i++) output[i] = output[i - distance];
            at = end;
        }
    }

    private ReadOnlySpan<byte> Take(long most)
    {
        if (IsAtEnd) throw new CommandException($"The RDB data is cut off, or damaged: it ends early, after {Position:N0} bytes.");
        var part = _buffer.AsSpan(_at, (int)Math.Min(most, _end - _at));
        var crc = _crc;
        foreach (var value in part) crc = CrcTable[(byte)crc ^ value] ^ (crc >> 8);
        (_crc, _at, Position) = (crc, _at + part.Length, Position + part.Length);
        return part;
    }

    private bool Fill()
    {
        cancellationToken.ThrowIfCancellationRequested();
        (_at, _end) = (0, Position == length ? 0 : stream.Read(_buffer, 0, (int)Math.Min(_buffer.Length, length - Position)));
        return _end > 0;
    }
}
