using System.Buffers;
using System.Buffers.Text;
using System.Text;
using OrleansKv.Redis.Commands.Text;

namespace OrleansKv.Redis.Commands;

/// <summary>A RESP value. A type that only RESP3 has is written in RESP2 as Redis writes it.</summary>
internal abstract class Reply
{
    public static readonly Reply Ok = Encoded("+OK\r\n"u8.ToArray());
    public static readonly Reply Null = new Choice(Encoded("$-1\r\n"u8.ToArray()), Encoded("_\r\n"u8.ToArray()));
    public static readonly Reply NullArray = new Choice(Encoded("*-1\r\n"u8.ToArray()), Null);

    public virtual bool IsError => false;

    public static Reply Simple(string text) => Line('+', Encoding.UTF8.GetBytes(text));

    /// <summary>The text starts with its code, such as <c>ERR</c>.</summary>
    public static Reply Error(string text) => Line('-', Encoding.UTF8.GetBytes(text));

    public static Reply Error(ReadOnlySpan<byte> text) => Line('-', text);

    public static Reply Integer(long number) => new Number(number);

    public static Reply Integer(bool isOne) => new Number(isOne ? 1 : 0);

    public static Reply Bulk(byte[]? bytes) => bytes is null ? Null : new Blob('$', bytes);

    public static Reply Bulk(ReadOnlyMemory<byte> bytes) => new Blob('$', bytes);

    public static Reply Bulk(string? text) => text is null ? Null : Bulk(Encoding.UTF8.GetBytes(text));

    public static Reply Double(double number)
    {
        var text = Floats.Format(number);
        return new Choice(Bulk(text), Line(',', text));
    }

    public static Reply Verbatim(string text) => new Choice(Bulk(text), new Blob('=', Encoding.UTF8.GetBytes("txt:" + text)));

    public static Reply Array(params IEnumerable<Reply> items) => new Aggregate('*', [.. items]);

    public static Reply Set(params IEnumerable<Reply> items) => new Aggregate('~', [.. items]);

    public static Reply Push(params IEnumerable<Reply> items) => new Aggregate('>', [.. items]);

    /// <summary>Each key is followed by its value.</summary>
    public static Reply Map(params IEnumerable<Reply> items) => new Aggregate('%', [.. items]);

    /// <summary>A value that is already in the connection's protocol.</summary>
    public static Reply Encoded(byte[] bytes) => new Raw(bytes);

    public abstract long Length(bool isResp3);

    public void WriteTo(IBufferWriter<byte> writer, bool isResp3) =>
        writer.Advance(Write(writer.GetSpan(checked((int)Length(isResp3))), isResp3));

    /// <summary>The array may be shared, and must not be changed.</summary>
    public virtual byte[] Encode(bool isResp3)
    {
        var bytes = new byte[Length(isResp3)];
        Write(bytes, isResp3);
        return bytes;
    }

    public override string ToString() => Encoding.UTF8.GetString(Encode(isResp3: true));

    protected abstract int Write(Span<byte> target, bool isResp3);

    private static Raw Line(char type, ReadOnlySpan<byte> text)
    {
        byte[] line = [(byte)type, .. text, .. "\r\n"u8];
        line.AsSpan(1, text.Length).Replace((byte)'\r', (byte)' ');
        line.AsSpan(1, text.Length).Replace((byte)'\n', (byte)' ');
        return new Raw(line);
    }

    private static int HeaderLength(long number)
    {
        var length = number < 0 ? 5 : 4;
        while ((number /= 10) != 0) length++;
        return length;
    }

    private static int WriteHeader(Span<byte> target, char type, long number)
    {
        target[0] = (byte)type;
        Utf8Formatter.TryFormat(number, target[1..], out var digits);
        "\r\n"u8.CopyTo(target[(digits + 1)..]);
        return digits + 3;
    }

    private sealed class Raw(byte[] bytes) : Reply
    {
        public override bool IsError => bytes is [(byte)'-', ..];

        public override long Length(bool isResp3) => bytes.Length;

        public override byte[] Encode(bool isResp3) => bytes;

        protected override int Write(Span<byte> target, bool isResp3)
        {
            bytes.CopyTo(target);
            return bytes.Length;
        }
    }

    private sealed class Choice(Reply resp2, Reply resp3) : Reply
    {
        public override long Length(bool isResp3) => (isResp3 ? resp3 : resp2).Length(isResp3);

        protected override int Write(Span<byte> target, bool isResp3) => (isResp3 ? resp3 : resp2).Write(target, isResp3);
    }

    private sealed class Number(long number) : Reply
    {
        public override long Length(bool isResp3) => HeaderLength(number);

        protected override int Write(Span<byte> target, bool isResp3) => WriteHeader(target, ':', number);
    }

    private sealed class Blob(char type, ReadOnlyMemory<byte> bytes) : Reply
    {
        public override long Length(bool isResp3) => HeaderLength(bytes.Length) + bytes.Length + 2L;

        protected override int Write(Span<byte> target, bool isResp3)
        {
            var start = WriteHeader(target, type, bytes.Length);
            bytes.Span.CopyTo(target[start..]);
            "\r\n"u8.CopyTo(target[(start + bytes.Length)..]);
            return start + bytes.Length + 2;
        }
    }

    private sealed class Aggregate(char type, Reply[] items) : Reply
    {
        public override long Length(bool isResp3)
        {
            long length = HeaderLength(Count(isResp3));
            foreach (var item in items) length += item.Length(isResp3);
            return length;
        }

        protected override int Write(Span<byte> target, bool isResp3)
        {
            var length = WriteHeader(target, isResp3 ? type : '*', Count(isResp3));
            foreach (var item in items) length += item.Write(target[length..], isResp3);
            return length;
        }

        private int Count(bool isResp3) => isResp3 && type == '%' ? items.Length / 2 : items.Length;
    }
}
