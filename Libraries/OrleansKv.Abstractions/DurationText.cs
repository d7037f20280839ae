using System.Globalization;

namespace OrleansKv;

/// <summary>Finds durations that .NET reads differently from how people mean them.</summary>
internal static class DurationText
{
    /// <summary>What the text means, and how to write it; null for a text that is clear, or no duration.</summary>
    public static string? DoubtOf(string setting, string? text)
    {
        if (!TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out var value) || value <= TimeSpan.Zero) return null;
        var parts = text.Trim().Split(':');
        if (parts[0].Contains('.', StringComparison.Ordinal)) return null;
        TimeSpan? meant = parts.Length switch
        {
            1 => new TimeSpan(0, 0, value.Days),
            2 => new TimeSpan(0, value.Hours, value.Minutes),
            3 when value.Days > 0 => new TimeSpan(value.Days, value.Hours, value.Minutes),
            _ => null,
        };
        return meant is not { } other ? null
            : $"{setting} is '{text}', which means {InWords(value)}. For {InWords(other)}, write {other:c}. To keep it, write {value:c}.";
    }

    private static string InWords(TimeSpan time)
    {
        (int Count, string Unit)[] parts = [(time.Days, "day"), (time.Hours, "hour"), (time.Minutes, "minute"), (time.Seconds, "second")];
        return string.Join(' ', parts.Where(static part => part.Count > 0)
            .Select(static part => $"{part.Count} {part.Unit}{(part.Count == 1 ? "" : "s")}"));
    }
}
