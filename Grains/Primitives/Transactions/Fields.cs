using System.Buffers;
using System.Text;

namespace OrleansKv.Primitives.Transactions;

/// <summary>Writes the stored records of transactions. Numbers are varints, and bytes follow their length.</summary>
internal sealed class FieldWriter
{
    private readonly ArrayBufferWriter<byte> _buffer = new();

    public ReadOnlySpan<byte> Bytes => _buffer.WrittenSpan;

    public FieldWriter Add(params ReadOnlySpan<long> numbers)
    {
        foreach (var number in numbers) _buffer.Advance(Varint.Write((ulong)number, _buffer.GetSpan(Varint.MaxLength)));
        return this;
    }

    public FieldWriter AddBytes(ReadOnlySpan<byte> bytes)
    {
        Add(bytes.Length);
        _buffer.Write(bytes);
        return this;
    }

    public FieldWriter AddOptional(long? number) => number is { } known ? Add(1, known) : Add(0);

    public FieldWriter AddText(string? text) => text is null ? Add(0) : Add(1).AddBytes(Encoding.UTF8.GetBytes(text));

    public FieldWriter AddContent(ValueContent content) => AddBytes(content.Value.AsSpan()).AddText(content.ContentType)
        .Add(content.Checksum, content.IsTombstone ? 1 : 0).AddOptional(content.ExpiresAt);
}

/// <summary>Reads what <see cref="FieldWriter"/> wrote. Throws <see cref="InvalidDataException"/> where the bytes end early.</summary>
internal sealed class FieldReader(ReadOnlyMemory<byte> bytes)
{
    public ReadOnlyMemory<byte> Rest { get; private set; } = bytes;

    public long Number()
    {
        var rest = Rest.Span;
        if (!Varint.TryRead(ref rest, out var number)) throw CutShort();
        Rest = Rest[^rest.Length..];
        return (long)number;
    }

    public ReadOnlyMemory<byte> Bytes()
    {
        var length = Number();
        if (length < 0 || length > Rest.Length) throw CutShort();
        (var read, Rest) = (Rest[..(int)length], Rest[(int)length..]);
        return read;
    }

    public long? Optional() => Number() == 0 ? null : Number();

    public string? Text() => Number() == 0 ? null : Encoding.UTF8.GetString(Bytes().Span);

    public ValueContent Content() => new(Bytes().Span.ToImmutableArray(), Text(), (uint)Number(), Number() != 0, Optional());

    private static InvalidDataException CutShort() => new("A record of a transaction is cut short.");
}
