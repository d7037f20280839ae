using System.Globalization;
using Microsoft.Extensions.Caching.Distributed;
using OrleansKv.Client;

namespace OrleansKv.Caching;

/// <summary>
/// How long an entry lives. The store keeps one expiry for each value. An entry that lives on with each use needs more: how long it lives
/// after a use, and how long at most. Both stand in its media type, in milliseconds. For 16 minutes after each use, and 2 hours in all,
/// that is <c>application/octet-stream; sliding=960000; total=7200000</c>.
/// </summary>
/// <remarks>
/// The cluster counts these times by its own clock. So an entry ends at the same moment for all hosts, even if their clocks differ.
/// The store keeps a value for at least a second. A shorter life is padded to that, and readers take the padding off again. If it does not
/// slide, it is written as equal sliding and total times.
/// </remarks>
/// <param name="Sliding">How long it lives after each use; null: uses change nothing.</param>
/// <param name="Total">How long it lives at most; null: there is no limit. Without either, it lives as long as the bucket says.</param>
internal readonly record struct EntryLife(TimeSpan? Sliding, TimeSpan? Total)
{
    private const string SlidingType = "application/octet-stream; sliding=";
    private const string TotalParameter = "; total=";

    /// <summary>
    /// A value gets a sixteenth more than its sliding time, so that not each use has to write. One with 16 minutes is written for 17. Who
    /// uses it within the first minute finds that it has 16 minutes left, and writes nothing.
    /// </summary>
    private const int Spare = 16;

    /// <summary>What the store takes as a time to live, unless it is configured otherwise.</summary>
    private static readonly TimeSpan Least = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Most = TimeSpan.FromDays(3_650);

    /// <summary>
    /// Whether the distributed cache drops the entry at once. ASP.NET's Redis cache does that with short lives, and its tests expect it of
    /// a quarter of a second.
    /// </summary>
    public bool IsTooShort => (Sliding ?? Total) <= TimeSpan.FromMilliseconds(250);

    /// <summary>How much longer the store keeps the value than the entry lives.</summary>
    public TimeSpan Padding => (Sliding ?? Total) is { } life && life < Least ? Least - life : TimeSpan.Zero;

    /// <summary>What an application asks for.</summary>
    /// <param name="options">The application's options.</param>
    /// <param name="now">The time by the application's clock.</param>
    /// <exception cref="ArgumentOutOfRangeException">The entry would expire in the past.</exception>
    public static EntryLife Of(DistributedCacheEntryOptions options, DateTimeOffset now)
    {
        if (options.AbsoluteExpiration <= now)
        {
            throw new ArgumentOutOfRangeException(
                nameof(DistributedCacheEntryOptions.AbsoluteExpiration),
                options.AbsoluteExpiration,
                "The absolute expiration value must be in the future.");
        }

        var life = InBounds(options.AbsoluteExpirationRelativeToNow ?? options.AbsoluteExpiration - now);
        var use = InBounds(options.SlidingExpiration);
        return new EntryLife(use >= life ? null : use, life);
    }

    /// <summary>What a stored value says. Both times are null where uses change nothing: there the store's expiry is enough.</summary>
    public static EntryLife Of(KvValue value)
    {
        if (!value.ContentType.StartsWith(SlidingType, StringComparison.Ordinal))
            return default;
        var text = value.ContentType.AsSpan(SlidingType.Length);
        var end = text.IndexOf(TotalParameter, StringComparison.Ordinal);
        return new EntryLife(Parse(end < 0 ? text : text[..end]), end < 0 ? null : Parse(text[(end + TotalParameter.Length)..]));
    }

    /// <summary>The options with which to write such an entry.</summary>
    public KvPutOptions ToPut()
    {
        if (Sliding is null && Padding == TimeSpan.Zero)
            return new KvPutOptions { Ttl = Total };
        var sliding = (Sliding ?? Total)!.Value;
        var type = string.Create(CultureInfo.InvariantCulture, $"{SlidingType}{sliding.Ticks / TimeSpan.TicksPerMillisecond}");
        if (Total is { } total)
            type += string.Create(CultureInfo.InvariantCulture, $"{TotalParameter}{total.Ticks / TimeSpan.TicksPerMillisecond}");
        var withSpare = sliding + (sliding / Spare);
        return new KvPutOptions { ContentType = type, Ttl = (withSpare > Total ? Total : InBounds(withSpare)) + Padding };
    }

    /// <summary>
    /// The new time to live of a value that was just used. Null if the present one is long enough; zero if the entry has reached its end,
    /// and counts as gone.
    /// </summary>
    /// <param name="value">The value.</param>
    /// <param name="readAt">When it was read, by the cluster's clock; null where that is not known.</param>
    public TimeSpan? Renewal(KvValue value, DateTimeOffset? readAt)
    {
        if (Sliding is not { } wanted)
            return null;
        if (readAt is not { } now)
            return wanted == Total ? null : wanted + Padding;
        var left = value.ExpiresAt - Padding - now;
        if (left <= TimeSpan.Zero)
            return TimeSpan.Zero;
        if (wanted == Total)
            return null;
        // No use changes the time of the write.
        if ((value.WrittenAt ?? value.LastModified) + Total - now is { } rest && rest < wanted)
            wanted = rest;
        if (wanted <= TimeSpan.Zero)
            return TimeSpan.Zero;
        return left >= wanted ? null : wanted < Least ? Least : wanted;
    }

    private static TimeSpan? InBounds(TimeSpan? time) => time > Most ? Most : time;

    private static TimeSpan? Parse(ReadOnlySpan<char> milliseconds) =>
        long.TryParse(milliseconds, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number <= Most.TotalMilliseconds
            ? TimeSpan.FromMilliseconds(number)
            : null;
}
