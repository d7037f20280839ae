namespace OrleansKv.Commands.Backup.Repositories;

/// <summary>The zone that <c>date</c> goes by. .NET knows only zone files, and silently takes any other value of TZ for UTC.</summary>
internal static partial class LocalZone
{
    private static readonly TimeSpan LargestOffset = TimeSpan.FromHours(14);

    /// <summary>Null if TZ has a value whose rules are not known here.</summary>
    public static TimeZoneInfo? Find() => OperatingSystem.IsWindows() ? TimeZoneInfo.Local : Of(Environment.GetEnvironmentVariable("TZ"));

    /// <summary>The zone for the process's value of TZ.</summary>
    public static TimeZoneInfo? Of(string? variable)
    {
        if (variable is null) return TimeZoneInfo.Local;
        var name = variable.StartsWith(':') ? variable[1..] : variable;
        if (name is "" or "UTC" or "GMT" or "Etc/UTC") return TimeZoneInfo.Utc;
        if (IsZoneFile(Path.Combine(Environment.GetEnvironmentVariable("TZDIR") ?? "/usr/share/zoneinfo", name))) return TimeZoneInfo.Local;
        if (FixedOffset().Match(name) is not { Success: true, Groups: var parts }) return null;
        var offset = new TimeSpan(NumberOf(parts["hours"]), NumberOf(parts["minutes"]), 0);
        // POSIX counts westwards.
        return offset > LargestOffset ? null
            : TimeZoneInfo.CreateCustomTimeZone(name, parts["sign"].Value == "-" ? offset : -offset, name, name);

        static int NumberOf(Group digits) => digits.Success ? int.Parse(digits.Value, CultureInfo.InvariantCulture) : 0;
    }

    private static bool IsZoneFile(string path)
    {
        try
        {
            using var file = File.OpenRead(path);
            var head = new byte[4];
            return file.ReadAtLeast(head, head.Length, throwOnEndOfStream: false) == head.Length && head.AsSpan().SequenceEqual("TZif"u8);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>The form of POSIX without daylight saving time, such as KST-9.</summary>
    [GeneratedRegex(@"^([A-Za-z]{3,}|<[A-Za-z0-9+-]{3,}>)(?<sign>[+-])?(?<hours>[0-9]{1,2})(:(?<minutes>[0-5][0-9])(:00)?)?\z")]
    private static partial Regex FixedOffset();
}
