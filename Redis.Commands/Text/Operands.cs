using System.Buffers.Text;
using System.Text;

namespace OrleansKv.Redis.Commands.Text;

/// <summary>Reads a command's arguments by Redis' rules.</summary>
internal static class Operands
{
    public const string NotInteger = "ERR value is not an integer or out of range";
    public const string NotPositive = "ERR value is out of range, must be positive";

    /// <summary>Redis reads options and echoes arguments as C strings, which end at a zero byte.</summary>
    public static ReadOnlySpan<byte> CString(ReadOnlySpan<byte> text) => text.IndexOf((byte)0) is >= 0 and var end ? text[..end] : text;

    public static bool Is(byte[] argument, string word) =>
        (argument.Length == word.Length || (argument.Length > word.Length && argument[word.Length] == 0))
        && Ascii.EqualsIgnoreCase(argument.AsSpan(0, word.Length), word);

    /// <summary>The word that the argument is, or null.</summary>
    public static string? OneOf(byte[] argument, params ReadOnlySpan<string> words)
    {
        foreach (var word in words)
            if (Is(argument, word)) return word;
        return null;
    }

    /// <summary>For an error's text, with one character for each byte.</summary>
    public static string Echo(byte[] argument, int most = 128) =>
        Encoding.Latin1.GetString(CString(argument.AsSpan(0, Math.Min(most, argument.Length))));

    /// <summary>Accepts only the shortest form: no plus sign, spaces or leading zeros.</summary>
    public static bool TryInteger(ReadOnlySpan<byte> text, out long number)
    {
        number = 0;
        return text is [(byte)'0'] or [>= (byte)'1' and <= (byte)'9', ..] or [(byte)'-', >= (byte)'1' and <= (byte)'9', ..]
            && Utf8Parser.TryParse(text, out number, out var length) && length == text.Length;
    }

    public static long Integer(ReadOnlySpan<byte> text, string error = NotInteger) =>
        TryInteger(text, out var number) ? number : throw new CommandException(error);

    public static long AtLeast(long least, byte[] text, string error) =>
        TryInteger(text, out var number) && number >= least ? number : throw new CommandException(error);

    /// <summary>An integer whose negative is one too.</summary>
    public static long Negatable(byte[] text) => Integer(text) is not long.MinValue and var number
        ? number
        : throw new CommandException($"ERR value is out of range, value must between {-long.MaxValue} and {long.MaxValue}");

    public static byte[] Digits(long number)
    {
        Span<byte> text = stackalloc byte[20];
        Utf8Formatter.TryFormat(number, text, out var length);
        return text[..length].ToArray();
    }

    /// <summary>The elements between two inclusive indexes, of which negative ones count from the end.</summary>
    public static (int Start, int Count) Between(long first, long last, int length)
    {
        if (first < 0) first = Math.Max(0, first + length);
        last = last < 0 ? last + length : Math.Min(last, length - 1);
        return first > last ? (0, 0) : ((int)first, (int)(last - first + 1));
    }

    public static CommandException SyntaxError() => new("ERR syntax error");

    public static CommandException ArityError(string name) => new($"ERR wrong number of arguments for '{name}' command");

    public static string NameOf(byte[][] command) => Echo(command[0]).ToLowerInvariant();
}

/// <summary>Ends a command with an error reply. What the command has changed is undone.</summary>
internal sealed class CommandException(string message) : Exception(message)
{
    public Reply Reply => Reply.Error(Encoding.Latin1.GetBytes(Message));

    /// <summary>For a script or a command without a key: whether Redis would have run it. That aborts its transaction.</summary>
    public bool IsLimit { get; init; }
}
