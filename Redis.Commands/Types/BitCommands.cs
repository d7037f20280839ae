using System.Numerics;
using System.Runtime.InteropServices;
using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

/// <summary>A string as bits. Bit 0 is the highest of the first byte.</summary>
internal static class BitCommands
{
    public static Reply Get(WorkingKey key, byte[][] args)
    {
        var offset = Offset(args[2]);
        return Reply.Integer(BitAt(key.String.Span, offset));
    }

    public static Reply Set(WorkingKey key, byte[][] args)
    {
        var offset = Offset(args[2]);
        if (!TryInteger(args[3], out var bit) || bit is not (0 or 1)) return Reply.Error("ERR bit is not an integer or out of range");
        var old = BitAt(key.String.Span, offset);
        if (old != bit || offset / 8 >= key.String.Length) Write(key, offset, 1, bit);
        return Reply.Integer(old);
    }

    public static Reply Count(WorkingKey key, byte[][] args)
    {
        if (!key.Exists) return Reply.Integer(0);
        var text = key.String.Span;
        if (args.Length is 3 or > 5) throw SyntaxError();
        var (first, last) = args.Length == 2 ? (0, -1) : (Integer(args[2]), Integer(args[3]));
        if (first < 0 && first > last) return Reply.Integer(0);
        var (start, end) = BitsBetween(key, first, last, args.Length == 5 ? Unit(args[4]) : 8);
        var count = 0L;
        while (start < end && start % 8 != 0) count += BitAt(text, start++);
        while ((end - start) % 64 != 0) count += BitAt(text, --end);
        foreach (var word in MemoryMarshal.Cast<byte, ulong>(text[(int)(start / 8)..(int)(end / 8)])) count += BitOperations.PopCount(word);
        return Reply.Integer(count);
    }

    public static Reply Position(WorkingKey key, byte[][] args)
    {
        var bit = Integer(args[2]);
        if (bit is not (0 or 1)) return Reply.Error("ERR The bit argument must be 1 or 0.");
        if (!key.Exists) return Reply.Integer(-bit);
        var text = key.String.Span;
        if (args.Length > 6) throw SyntaxError();
        var (first, unit, hasLast) = (args.Length > 3 ? Integer(args[3]) : 0, args.Length == 6 ? Unit(args[5]) : 8, args.Length > 4);
        var (start, end) = BitsBetween(key, first, hasLast ? Integer(args[4]) : -1, unit);
        for (var at = start; at < end; at++)
        {
            if (at % 8 == 0)
            {
                var skipped = text[(int)(at / 8)..(int)((end + 7) / 8)].IndexOfAnyExcept(bit == 1 ? byte.MinValue : byte.MaxValue);
                if (skipped < 0) break;
                at += 8L * skipped;
            }
            if (BitAt(text, at) == bit) return Reply.Integer(at);
        }
        return Reply.Integer(bit == 0 && !hasLast && start < end ? end : -1);
    }

    /// <summary>BITOP. Shorter strings go on with zeros.</summary>
    public static Reply Combine(WorkingKey key, byte[][] args)
    {
        var operation = OneOf(args[1], "AND", "OR", "XOR", "NOT") ?? throw SyntaxError();
        if (operation == "NOT" && args.Length > 4) return Reply.Error("ERR BITOP NOT must be called with a single source key.");
        var sources = Array.ConvertAll(args[3..], name => key.Peer(name).String);
        var length = sources.Max(static source => source.Length);
        key.Budget.Spend((long)length * sources.Length / 4);
        var bytes = new byte[length];
        sources[0].CopyTo(bytes);
        var (isAnd, isOr) = (operation == "AND", operation == "OR");
        foreach (var source in sources.AsSpan(1))
        {
            var other = source.Span;
            for (var i = 0; i < other.Length; i++)
                bytes[i] = (byte)(isAnd ? bytes[i] & other[i] : isOr ? bytes[i] | other[i] : bytes[i] ^ other[i]);
            if (isAnd) bytes.AsSpan(other.Length).Clear();
        }
        if (operation == "NOT")
            foreach (ref var bits in bytes.AsSpan()) bits ^= 0xFF;
        if (bytes.Length == 0) key.Delete();
        else key.Store(bytes);
        return Reply.Integer(bytes.Length);
    }

    public static long Offset(ReadOnlySpan<byte> text, int unit = 1) =>
        TryInteger(text, out var count) && count >= 0 && (Int128)count * unit < 8 * StringCommands.LongestInRedis
            ? count * unit
            : throw new CommandException("ERR bit offset is not an integer or out of range");

    public static long BitAt(ReadOnlySpan<byte> text, long at) => at / 8 < text.Length ? (text[(int)(at / 8)] >> (int)(7 - at % 8)) & 1 : 0;

    public static void Write(WorkingKey key, long offset, int width, long number)
    {
        var end = (int)(offset % 8) + width;
        var bytes = key.Edit(offset / 8, (end + 7) / 8);
        for (var at = end - 1; at >= end - width; at--, number >>= 1)
            if (BitAt(bytes, at) != (number & 1)) bytes[at / 8] ^= (byte)(0x80 >> (at % 8));
    }

    private static int Unit(byte[] word) => Is(word, "BIT") ? 1 : Is(word, "BYTE") ? 8 : throw SyntaxError();

    private static (long Start, long End) BitsBetween(WorkingKey key, long first, long last, int unit)
    {
        (first, last) = StringCommands.Clamp(first, last, 8L * key.String.Length / unit);
        if (first > last) return (0, 0);
        key.Budget.Spend((last - first) * unit / 8 / Budget.BytesInStep);
        return (first * unit, (last + 1) * unit);
    }
}
