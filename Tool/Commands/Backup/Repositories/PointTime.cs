using OrleansKv.Silo.Data;

namespace OrleansKv.Silo.Backup;

/// <summary>The times of restore points, as people type and read them.</summary>
internal static partial class PointTime
{
    private static readonly string[] Clocks = ["H:mm", "H:mm:ss", "H:mm:ss.FFFFFFF"];
    private static readonly string[] Dates =
        [.. Clocks.SelectMany(static clock => (string[])[$"yyyy-MM-dd'T'{clock}", $"yyyy-MM-dd {clock}"])];
    private static readonly string[] Zones = ["'Z'", " 'Z'", " 'UTC'", "zzz", " zzz", "zz", " zz"];

    /// <summary>With the zone, and in a form that <see cref="Parse"/> reads.</summary>
    public static string Show(DateTimeOffset time, TimeZoneInfo zone) =>
        TimeZoneInfo.ConvertTime(time, zone).ToString("yyyy-MM-dd'T'HH:mm:ss.fffzzz", CultureInfo.InvariantCulture);

    /// <summary>A time without a zone is in the given one. Without a date, it is the last time that the clock showed it.</summary>
    /// <exception cref="CommandException">It is no time, or the zone's clocks showed it twice or never.</exception>
    public static DateTimeOffset Parse(string text, TimeZoneInfo zone, DateTimeOffset now)
    {
        var (typed, culture) = (Fraction().Replace(text.Trim(), ".$1"), CultureInfo.InvariantCulture);
        string[] zoned = [.. Dates.SelectMany(static date => Zones.Select(suffix => date + suffix))];
        if (DateTimeOffset.TryParseExact(typed, zoned, culture, DateTimeStyles.AssumeUniversal, out var exact)) return exact;
        if (TimeOnly.TryParseExact(typed, Clocks, culture, DateTimeStyles.None, out var clock))
        {
            var present = TimeZoneInfo.ConvertTime(now, zone).DateTime;
            var today = present.Date + clock.ToTimeSpan();
            return InZone(today <= present ? today : today.AddDays(-1), zone);
        }

        return DateTime.TryParseExact(typed, Dates, culture, DateTimeStyles.None, out var local) && local.Year is > 1 and < 9999
            ? InZone(local, zone)
            : throw Misuse($"--at must be a time such as 14:05, '2027-01-31 14:05:30' or 2027-01-31T13:05:30Z; it is '{text}'.");
    }

    private static DateTimeOffset InZone(DateTime local, TimeZoneInfo zone) => zone.IsAmbiguousTime(local) || zone.IsInvalidTime(local)
        ? throw Misuse(
            string.Create(CultureInfo.InvariantCulture, $"--at: the clocks were changed around {local:s}. Add an offset, such as +01:00."))
        : new DateTimeOffset(local, zone.GetUtcOffset(local));

    /// <summary>The command <c>date</c> writes nanoseconds, after a comma.</summary>
    [GeneratedRegex("[.,]([0-9]{1,7})[0-9]*")]
    private static partial Regex Fraction();

    private static CommandException Misuse(string message) => new(message, ExitCode.WrongCommandLine);
}
