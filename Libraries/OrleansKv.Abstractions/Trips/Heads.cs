using System.Buffers;
using System.Text;

namespace OrleansKv.Trips;

/// <summary>Writes the head of a call or of its answer: lines of printable ASCII, each ended by a line feed.</summary>
internal sealed class HeadWriter
{
    private readonly ArrayBufferWriter<byte> _bytes = new(384);

    /// <summary>False once a line had a character that a head cannot carry.</summary>
    public bool IsValid { get; private set; } = true;

    public ReadOnlyMemory<byte> Bytes => _bytes.WrittenMemory;

    public void AddHeader(string name, string? value) => AddLine(name, ": ", value);

    public void AddLine(ReadOnlySpan<char> first, ReadOnlySpan<char> separator = default, ReadOnlySpan<char> second = default)
    {
        var length = first.Length + separator.Length + second.Length;
        var line = _bytes.GetSpan(length + 1);
        IsValid = IsValid && TryCopy(first, line) && TryCopy(separator, line[first.Length..])
            && TryCopy(second, line[(length - second.Length)..]) && !line[..length].ContainsAnyExceptInRange((byte)' ', (byte)'~');
        line[length] = (byte)'\n';
        _bytes.Advance(length + 1);

        static bool TryCopy(ReadOnlySpan<char> text, Span<byte> target) => Ascii.FromUtf16(text, target, out _) == OperationStatus.Done;
    }
}

/// <summary>Reads what a <see cref="HeadWriter"/> writes. Throws <see cref="InvalidDataException"/> at anything else.</summary>
internal ref struct HeadReader(ReadOnlySpan<byte> head)
{
    private ReadOnlySpan<byte> _rest = head;

    public ReadOnlySpan<byte> ReadLine()
    {
        var end = _rest.IndexOfAnyExceptInRange((byte)' ', (byte)'~');
        if (end < 0 || _rest[end] != '\n') throw new InvalidDataException("A head must be lines of printable ASCII that end with LF.");
        var line = _rest[..end];
        _rest = _rest[(end + 1)..];
        return line;
    }

    /// <summary>Null at the end of the head.</summary>
    public (string Name, string Value)? ReadHeader()
    {
        if (_rest.IsEmpty) return null;
        var line = ReadLine();
        var colon = line.IndexOfAny((byte)':', (byte)' ');
        if (colon <= 0 || line[colon] != ':') throw new InvalidDataException("A header must have the form 'Name: value'.");
        return (Encoding.ASCII.GetString(line[..colon]), Encoding.ASCII.GetString(line[(colon + 1)..].Trim((byte)' ')));
    }
}
