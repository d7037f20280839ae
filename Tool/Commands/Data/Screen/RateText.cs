namespace OrleansKv.Silo.Data.Screen;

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
