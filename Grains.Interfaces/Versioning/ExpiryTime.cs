namespace OrleansKv.Versioning;

/// <summary>A Redis command may set an expiry far beyond the calendar's end.</summary>
internal static class ExpiryTime
{
    private static readonly long Latest = new DateTimeOffset(9999, 12, 31, 0, 0, 0, default).ToUnixTimeMilliseconds();

    /// <summary>The time of an expiry in Unix milliseconds, or the calendar's last day if that is earlier.</summary>
    public static DateTimeOffset Of(long expiresAt) => DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(expiresAt, Latest));
}
