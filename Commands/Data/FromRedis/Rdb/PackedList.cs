using System.Buffers.Binary;

namespace OrleansKv.Commands.Data.FromRedis.Rdb;

internal enum Packing
{
    Ziplist,
    Listpack,
    Intset,

    /// <summary>The small hashes of Redis before 2.6.</summary>
    Zipmap,
}

/// <summary>Reads the elements that Redis has packed into one string. Numbers become text.</summary>
internal sealed class PackedList
{
    /// <summary>A ziplist or listpack with this count may have any number of elements.</summary>
    private const int Uncounted = ushort.MaxValue;

    private readonly RdbInput _input;
    private readonly byte[] _bytes;
    private readonly Packing _packing;
    private readonly long _width;
    private readonly int _end;
    private long? _left;
    private int _at;
    private bool _isValue;

    public PackedList(byte[] bytes, Packing packing, RdbInput input)
    {
        (_bytes, _packing, _input, _end) = (bytes, packing, input, bytes.Length);
        if (packing == Packing.Intset)
        {
            (_width, _left) = (IntegerOf(Take(4)), IntegerOf(Take(4)));
            if (_width is not (2 or 4 or 8)) throw Damaged();
            return;
        }

        if (packing == Packing.Zipmap)
        {
            // From 254 on, the pairs are not counted.
            if (Take(1)[0] is < 0xFE and var pairs) _left = 2 * pairs;
            if (_end == 1 || bytes[--_end] != 0xFF) throw Damaged();
            return;
        }

        if (IntegerOf(Take(4)) != bytes.Length || bytes[--_end] != 0xFF) throw Damaged();
        // The offset of the last element.
        if (packing == Packing.Ziplist) Take(4);
        if (BinaryPrimitives.ReadUInt16LittleEndian(Take(2)) is not Uncounted and var count) _left = count;
    }

    /// <summary>A signed number of up to 8 bytes, with the lowest one first.</summary>
    public static long IntegerOf(ReadOnlySpan<byte> bytes)
    {
        long number = (sbyte)bytes[^1];
        for (var i = bytes.Length - 2; i >= 0; i--) number = (number << 8) + bytes[i];
        return number;
    }

    public bool HasNext() => _at < _end || _left is null or 0 ? _at < _end : throw Damaged();

    public RdbString Next()
    {
        _left--;
        return _packing switch
        {
            Packing.Intset => Number(_width),
            Packing.Zipmap => NextOfZipmap(),
            Packing.Ziplist => NextOfZiplist(),
            _ => NextOfListpack(),
        };
    }

    private RdbString NextOfZipmap()
    {
        var first = Take(1)[0];
        var length = first < 0xFE ? first : first == 0xFE ? BinaryPrimitives.ReadUInt32LittleEndian(Take(4)) : throw Damaged();
        // A value that has shrunk leaves unused bytes behind it.
        var unused = _isValue ? Take(1)[0] : 0;
        var text = Text(length);
        Take(unused);
        _isValue = !_isValue;
        return text;
    }

    private RdbString NextOfZiplist()
    {
        // The length of the element before.
        if (Take(1)[0] == 0xFE) Take(4);
        var first = Take(1)[0];
        return first switch
        {
            < 0x40 => Text(first),
            < 0x80 => Text(((first & 0x3F) << 8) + Take(1)[0]),
            0x80 => Text(BinaryPrimitives.ReadUInt32BigEndian(Take(4))),
            0xC0 => Number(2),
            0xD0 => Number(4),
            0xE0 => Number(8),
            0xF0 => Number(3),
            0xFE => Number(1),
            > 0xF0 and < 0xFE => RdbString.Of(first - 0xF1),
            _ => throw Damaged(),
        };
    }

    private RdbString NextOfListpack()
    {
        var (start, first) = (_at, Take(1)[0]);
        var element = first switch
        {
            < 0x80 => RdbString.Of(first),
            < 0xC0 => Text(first & 0x3F),
            < 0xE0 => RdbString.Of(((first & 0x0F) << 8) + Take(1)[0] - ((first & 0x10) << 8)),
            < 0xF0 => Text(((first & 0x0F) << 8) + Take(1)[0]),
            0xF0 => Text(BinaryPrimitives.ReadUInt32LittleEndian(Take(4))),
            < 0xF4 => Number(first - 0xEF),
            0xF4 => Number(8),
            _ => throw Damaged(),
        };
        // The element's size follows, in groups of 7 bits. At 16,383 and other such bounds, some writers put a zero in front.
        var (size, stated) = (_at - start, 0L);
        while (stated < size) stated = (stated << 7) + (Take(1)[0] & 0x7F);
        return stated == size ? element : throw Damaged();
    }

    private RdbString Text(long length) => new(Take(length).ToArray());

    private RdbString Number(long size) => RdbString.Of(IntegerOf(Take(size)));

    private ReadOnlySpan<byte> Take(long count)
    {
        if (count > _end - _at) throw Damaged();
        _at += (int)count;
        return _bytes.AsSpan(_at - (int)count, (int)count);
    }

    private CommandException Damaged() => _input.Damaged($"a collection in the encoding '{EnumText.Of(_packing)}' is not valid");
}
