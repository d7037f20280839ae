using System.Globalization;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Listener.Keyspace;

/// <summary>The arguments of SCAN. A null pattern or type lets every key pass.</summary>
internal sealed record ScanArguments(long Cursor, int Count = 10, byte[]? Pattern = null, byte[]? Type = null)
{
    /// <summary>A larger COUNT counts as this.</summary>
    public const int MaxCount = 10_000;

    /// <exception cref="CommandException">An argument is wrong.</exception>
    public static ScanArguments Of(byte[][] command)
    {
        var scan = new ScanArguments(CursorOf(CString(command[1])));
        for (var i = 2; i < command.Length; i += 2)
        {
            var value = i + 1 < command.Length ? command[i + 1] : throw SyntaxError();
            scan = OneOf(command[i], "COUNT", "MATCH", "TYPE") switch
            {
                "COUNT" when Integer(value) is >= 1 and var count => scan with { Count = (int)Math.Min(count, MaxCount) },
                "MATCH" => scan with { Pattern = value },
                "TYPE" => scan with { Type = value },
                _ => throw SyntaxError(),
            };
        }
        return scan;
    }

    /// <summary>Redis takes an empty or negative cursor too. One beyond the last position ends the scan.</summary>
    private static long CursorOf(ReadOnlySpan<byte> text) =>
        text.IsEmpty ? 0
        : Int128.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            && number <= ulong.MaxValue && number >= -(Int128)ulong.MaxValue
            ? long.CreateSaturating(ulong.CreateTruncating(number))
            : throw new CommandException("ERR invalid cursor");
}
