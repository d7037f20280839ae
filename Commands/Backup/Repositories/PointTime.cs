using OrleansKv.Commands.Data;

namespace OrleansKv.Commands.Backup.Repositories;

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

    /// <summary>In the local zone, or in UTC if that is not known.</summary>
    public static string Show(DateTimeOffset time) => Show(time, LocalZone.Find() ?? TimeZoneInfo.Utc);

    /// <summary>A time without a zone is in the given one. Without a date, it is the last time that the clock showed it.</summary>
    /// <exception cref="CommandException">It is no time, its zone is not known, or the zone's clocks showed it twice or never.</exception>
    public static DateTimeOffset Parse(string text, TimeZoneInfo? zone, DateTimeOffset now)
    {
        var (typed, culture) = (Fraction().Replace(text.Trim(), ".$1"), CultureInfo.InvariantCulture);
        string[] zoned = [.. Dates.SelectMany(static date => Zones.Select(suffix => date + suffix))];
        if (DateTimeOffset.TryParseExact(typed, zoned, culture, DateTimeStyles.AssumeUniversal, out var exact)) return exact;
        if (TimeOnly.TryParseExact(typed, Clocks, culture, DateTimeStyles.None, out var clock))
        {
            var present = TimeZoneInfo.ConvertTime(now, zone ?? throw UnknownZone()).DateTime;
            var today = present.Date + clock.ToTimeSpan();
            // After the clocks were set back, they have shown later times than the present one.
            var hasPassed = today <= present || MomentsOf(today, zone).Any(moment => moment <= now);
            return InZone(hasPassed ? today : today.AddDays(-1), zone);
        }

        return DateTime.TryParseExact(typed, Dates, culture, DateTimeStyles.None, out var local) && local.Year is > 1 and < 9999
            ? InZone(local, zone ?? throw UnknownZone())
            : throw Misuse($"--at must be a time such as 14:05, '2027-01-31 14:05:30' or 2027-01-31T13:05:30Z; it is '{text}'.");
    }

    private static DateTimeOffset InZone(DateTime local, TimeZoneInfo zone) => MomentsOf(local, zone) is [var only] ? only : throw Misuse(
        string.Create(CultureInfo.InvariantCulture, $"--at: the clocks were changed around {local:s}. Add an offset, such as +01:00."));

    /// <summary>When the zone's clocks showed a time. <c>IsAmbiguousTime</c> misses the changes of a zone's standard offset.</summary>
    private static List<DateTimeOffset> MomentsOf(DateTime local, TimeZoneInfo zone) =>
    [
        .. Enumerable.Range(-1, 3).Select(days => zone.GetUtcOffset(new DateTimeOffset(local.AddDays(days), TimeSpan.Zero))).Distinct()
            .Select(offset => new DateTimeOffset(local, offset)).Where(moment => zone.GetUtcOffset(moment) == moment.Offset),
    ];

    private static CommandException UnknownZone() => Misuse(
        "--at: the variable TZ names neither a zone file of this machine nor a fixed offset, so a local time is in doubt. "
        + "Give the date and an offset, such as 2027-01-31T14:05+01:00.");

    /// <summary>The command <c>date</c> writes nanoseconds, after a comma.</summary>
    [GeneratedRegex("[.,]([0-9]{1,7})[0-9]*")]
    private static partial Regex Fraction();

    private static CommandException Misuse(string message) => new(message, ExitCode.WrongCommandLine);
}
