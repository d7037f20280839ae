using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

/// <summary>BITFIELD and BITFIELD_RO.</summary>
internal static class BitFields
{
    public static Reply Run(WorkingKey key, byte[][] args)
    {
        var steps = Parse(args);
        var length = steps.Where(step => step.Verb != "GET").Select(step => (step.Offset + step.Width + 7) / 8).DefaultIfEmpty().Max();
        if (length > 0 && Is(args[0], "BITFIELD_RO")) return Reply.Error("ERR BITFIELD_RO only supports the GET subcommand");
        // The string grows even for a write that then fails.
        if (length > key.String.Length) key.Edit(length, 0);
        return Reply.Array(steps.Select(step => Apply(key, step)));
    }

    private static List<Step> Parse(byte[][] args)
    {
        var steps = new List<Step>();
        var overflow = "WRAP";
        for (var i = 2; i < args.Length; i++)
        {
            var verb = OneOf(args[i], "GET", "SET", "INCRBY", "OVERFLOW");
            if (verb is null || i + verb switch { "OVERFLOW" => 1, "GET" => 2, _ => 3 } >= args.Length) throw SyntaxError();
            if (verb == "OVERFLOW")
            {
                overflow = OneOf(args[++i], "WRAP", "SAT", "FAIL") ?? throw new CommandException("ERR Invalid OVERFLOW type specified");
                continue;
            }
            var (isSigned, width) = ParseType(CString(args[++i]));
            var offset = args[++i] is [(byte)'#', .. var index] ? BitCommands.Offset(index, width) : BitCommands.Offset(args[i]);
            steps.Add(new(verb, isSigned, width, offset, verb == "GET" ? 0 : Integer(args[++i]), overflow));
        }
        return steps;
    }

    private static (bool IsSigned, int Width) ParseType(ReadOnlySpan<byte> type) =>
        type is [(byte)'i' or (byte)'u', ..] && TryInteger(type[1..], out var width) && width > 0 && width <= (type[0] == 'i' ? 64 : 63)
            ? (type[0] == 'i', (int)width)
            : throw new CommandException(
                "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.");

    private static Reply Apply(WorkingKey key, Step step)
    {
        var text = key.String.Span;
        var old = 0L;
        for (var i = 0; i < step.Width; i++) old = (old << 1) | BitCommands.BitAt(text, step.Offset + i);
        old = step.Wrap(old);
        if (step.Verb == "GET") return Reply.Integer(old);
        var exact = step.Verb == "INCRBY" ? (Int128)old + step.Operand : step.IsSigned ? (Int128)step.Operand : (ulong)step.Operand;
        var next = step.Wrap((long)exact);
        if (next != exact && step.Overflow == "FAIL") return Reply.Null;
        if (next != exact && step.Overflow == "SAT")
        {
            var most = long.MaxValue >> ((step.IsSigned ? 64 : 63) - step.Width);
            // Redis takes a value to be too high if its distance to the maximum overflows.
            var isHigh = exact > most || (step.Verb == "SET" && most - exact > long.MaxValue);
            next = isHigh ? most : step.IsSigned ? ~most : 0;
        }
        if (next != old) BitCommands.Write(key, step.Offset, step.Width, next);
        return Reply.Integer(step.Verb == "SET" ? old : next);
    }

    private sealed record Step(string Verb, bool IsSigned, int Width, long Offset, long Operand, string Overflow)
    {
        public long Wrap(long number) => IsSigned ? number << (64 - Width) >> (64 - Width) : number << (64 - Width) >>> (64 - Width);
    }
}
