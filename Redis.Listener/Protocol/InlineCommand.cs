using System.Globalization;
using System.Text;

namespace OrleansKv.Redis.Listener.Protocol;

/// <summary>A command as a person types it: words on a line, with quotes around those that have spaces.</summary>
internal static class InlineCommand
{
    private static ReadOnlySpan<byte> Spaces => " \t\r\v\f"u8;

    /// <summary>The words of a line; null if it has none.</summary>
    /// <exception cref="ProtocolException">Its quotes do not match, or it looks like HTTP.</exception>
    public static byte[][]? Split(ReadOnlySpan<byte> line)
    {
        line = line.Trim(Spaces);
        if (line.IsEmpty) return null;
        if (IsHttp(line)) throw ProtocolException.Http();
        var (words, word) = (new List<byte[]>(), new List<byte>());
        for (; !line.IsEmpty; line = line.TrimStart(Spaces), word.Clear())
        {
            var plain = line.IndexOfAny(" \t\r\"'"u8) is >= 0 and var end ? end : line.Length;
            word.AddRange(line[..plain]);
            line = line[plain..];
            if (line is [(byte)'"' or (byte)'\'', ..]) line = line[Unquote(line, word)..];
            words.Add([.. word]);
        }

        return [.. words];
    }

    /// <summary>A request line with any method, since a page may choose <c>SET</c> or <c>DEL</c> as its method; or a Host header.</summary>
    private static bool IsHttp(ReadOnlySpan<byte> line) =>
        (line.Length >= 5 && Ascii.EqualsIgnoreCase(line[..5], "host:"u8))
        || (line is [.. var start, _, (byte)'.', _] && start.EndsWith(" HTTP/"u8) && line.Count((byte)' ') == 2);

    /// <summary>Adds the quoted text at the start to a word. Returns its length with the quotes.</summary>
    private static int Unquote(ReadOnlySpan<byte> text, List<byte> word)
    {
        var (quote, at) = (text[0], 1);
        while (at < text.Length && text[at] != quote)
        {
            var (value, length) = text[at] == '\\' && at + 1 < text.Length ? Unescape(text[at..], quote) : (text[at], 1);
            word.Add(value);
            at += length;
        }

        var isClosed = at == text.Length - 1 || (at < text.Length && Spaces.Contains(text[at + 1]));
        return isClosed ? at + 1 : throw new ProtocolException("unbalanced quotes in request");
    }

    private static (byte Value, int Length) Unescape(ReadOnlySpan<byte> text, byte quote)
    {
        if (quote == '\'') return text[1] == quote ? (quote, 2) : (text[0], 1);
        if (text is [_, (byte)'x', _, not 0, ..] && byte.TryParse(text[2..4], NumberStyles.AllowHexSpecifier, null, out var value))
            return (value, 4);
        return ("nrtba"u8.IndexOf(text[1]) is >= 0 and var known ? "\n\r\t\b\a"u8[known] : text[1], 2);
    }
}
