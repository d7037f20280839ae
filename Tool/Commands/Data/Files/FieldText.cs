using System.Globalization;
using System.Text.RegularExpressions;
using OrleansKv.Silo.Data.Screen;

namespace OrleansKv.Silo.Data.Files;

/// <summary>What fields mean alike in all formats.</summary>
internal static partial class FieldText
{
    private const string Form = "yyyy-MM-dd'T'HH:mm:ss.FFF'Z'";

    /// <summary>An expiry as files have it.</summary>
    public static string OfExpiry(DateTimeOffset expires) =>
        expires == EntryValue.Never ? EntryValue.NeverText : expires.UtcDateTime.ToString(Form, CultureInfo.InvariantCulture);

    /// <summary>Reads an expiry. A date that may mean two days, or a time of no place, is refused.</summary>
    public static bool TryReadExpiry(string text, out DateTimeOffset? expires)
    {
        expires = null;
        if (string.IsNullOrWhiteSpace(text)) return true;
        if (text.Trim().Equals(EntryValue.NeverText, StringComparison.OrdinalIgnoreCase))
        {
            expires = EntryValue.Never;
            return true;
        }

        if (!Iso().IsMatch(text) || !DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.None, out var time))
            return false;
        expires = time;
        return true;
    }

    /// <summary>What an expiry must look like, for messages.</summary>
    public static string ExpiryProblem(string text) =>
        $"'{Short(text)}' is no time: write it as 2026-12-31T00:00:00Z, or {EntryValue.NeverText}.";

    /// <summary>Text of a file as a message quotes it.</summary>
    public static string Short(string text) => TerminalText.OneLine(TerminalText.Cut(text, 60).Replace(TextInput.Invalid, "?"));

    /// <summary>The first names of columns or fields, for messages.</summary>
    public static string Names(IEnumerable<string> names) =>
        string.Join(", ", names.Take(31).Select(static (name, i) => i < 30 ? $"'{Short(name)}'" : "…").DefaultIfEmpty("none"));

    [GeneratedRegex(@"^\s*\d{4}-\d{2}-\d{2}[T ]\d{2}:\d{2}(:\d{2}(\.\d+)?)?\s?(Z|[+-]\d{2}:?\d{2})\s*$", RegexOptions.IgnoreCase)]
    private static partial Regex Iso();
}
