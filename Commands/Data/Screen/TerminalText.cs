using System.Text.Unicode;

namespace OrleansKv.Commands.Data.Screen;

/// <summary>
/// Makes text of users harmless for a terminal: what would move the cursor, change colours or turn the direction of a line is shown as an
/// escape.
/// </summary>
internal static class TerminalText
{
    /// <summary>The text in one line, also where it had several.</summary>
    public static string OneLine(string text) => Escape(text, static rune => rune.Value switch
    {
        '\n' => @"\n",
        '\r' => @"\r",
        '\t' => @"\t",
        _ => Named(rune),
    });

    /// <summary>The text with its lines and tabs.</summary>
    public static string Lines(string text) =>
        Escape(text.ReplaceLineEndings("\n"), static rune => rune.Value is '\n' or '\t' ? null : Named(rune));

    /// <summary>JSON that means the same: such characters are only inside of its strings.</summary>
    public static string Json(string json) => Escape(json, static rune => rune.Value is '\n' ? null : string.Concat(
        rune.ToString().Select(static unit => string.Create(CultureInfo.InvariantCulture, $"\\u{(int)unit:X4}"))));

    /// <summary>The beginning of a text, in at most so many characters.</summary>
    public static string Cut(string text, int length) => text.Length <= length ? text : string.Concat(text.AsSpan(0, length - 1), "…");

    private static string Escape(string text, Func<Rune, string?> escape)
    {
        var escaped = new StringBuilder(text.Length);
        for (var rest = text.AsSpan(); !rest.IsEmpty;)
        {
            // A half of a surrogate pair alone is no character.
            var isWhole = Rune.DecodeFromUtf16(rest, out var rune, out var length) == OperationStatus.Done;
            escaped.Append((!isWhole || IsSteering(rune)) && escape(rune) is { } shown ? shown : rest[..length]);
            rest = rest[length..];
        }

        return escaped.ToString();
    }

    private static string Named(Rune rune) => rune.Value < 0x100
        ? string.Create(CultureInfo.InvariantCulture, $"\\x{rune.Value:x2}")
        : string.Create(CultureInfo.InvariantCulture, $"\\u{{{rune.Value:x}}}");

    private static bool IsSteering(Rune rune) => Rune.GetUnicodeCategory(rune) switch
    {
        UnicodeCategory.Control or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator => true,
        // Joiners are part of Persian words and of emoji.
        UnicodeCategory.Format => rune.Value is not (0x200C or 0x200D),
        _ => false,
    };
}

/// <summary>Writes a text so that a shell takes it as one word: for commands that people copy.</summary>
internal static class ShellText
{
    /// <summary>The text, in quotes where it needs them.</summary>
    public static string Of(string text) =>
        text.Length > 0
            && text.All(static c => char.IsLetterOrDigit(c) || c is '.' or '_' or '-' or '/' or ':' or '@' or '%' or '+' or ',' or '=')
            ? text : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}

/// <summary>Tells values that are text from others.</summary>
internal static class ValueText
{
    /// <summary>The text of a value; null when it is not valid UTF-8.</summary>
    public static string? Of(ReadOnlyMemory<byte> value) => Utf8.IsValid(value.Span) ? Encoding.UTF8.GetString(value.Span) : null;

    /// <summary>How many of these bytes are whole characters, when the last one may have been cut.</summary>
    public static int WholeCharacters(ReadOnlySpan<byte> bytes) =>
        Rune.DecodeLastFromUtf8(bytes, out _, out var length) == OperationStatus.NeedMoreData ? bytes.Length - length : bytes.Length;
}

/// <summary>How far something is, for people.</summary>
internal static class RateText
{
    /// <summary>Before this an estimate would jump about.</summary>
    private static readonly TimeSpan Settled = TimeSpan.FromSeconds(2);

    /// <summary>A count, its rate, and the time that is left.</summary>
    /// <remarks><paramref name="part"/>: which part of the whole that is; null: nobody knows.</remarks>
    public static string Of(long count, string what, TimeSpan time, double? part)
    {
        var text = string.Create(
            CultureInfo.InvariantCulture, $"{count:N0} {what}, {count / Math.Max(0.001, time.TotalSeconds):N0} a second");
        if (part is not (> 0 and <= 1) || time < Settled) return text;
        return string.Create(CultureInfo.InvariantCulture, $"{text}, {part:P0}, about {Left(time * ((1 / part.Value) - 1))} left");
    }

    private static string Left(TimeSpan time) => time.TotalSeconds < 90
        ? string.Create(CultureInfo.InvariantCulture, $"{Math.Ceiling(time.TotalSeconds):0} s")
        : string.Create(CultureInfo.InvariantCulture, $"{Math.Ceiling(time.TotalMinutes):0} min");
}
