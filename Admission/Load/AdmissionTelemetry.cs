using System.Diagnostics.Metrics;

namespace OrleansKv.Admission.Load;

internal static class TrafficMeter
{
    internal static readonly KnownCounter Refusals = new(
        new Meter("OrleansKv"), "kv.admission.refused", "{request}",
        "Requests that admission control refused, because they had waited too long or too many were waiting.");
}

internal static class OverloadMeter
{
    internal static readonly KnownCounter Ended = new(
        new Meter("OrleansKv"), "kv.overload.ended", "{request}",
        "Unfinished uploads and unread answers that were ended, because their share of memory was full.",
        "kv.reason", "upload", "download");
}

/// <summary>The log messages of overload (5140 to 5149).</summary>
internal static partial class OverloadLog
{
    [LoggerMessage(5140, LogLevel.Warning, "A request was refused as overloaded, at the limit of {Limit}. kv status counts further ones.")]
    public static partial void Overloaded(this ILogger logger, string limit);

    [LoggerMessage(5141, LogLevel.Warning, "Unfinished uploads fill their share of memory, so the slowest was ended.")]
    public static partial void UploadEnded(this ILogger logger);

    [LoggerMessage(5142, LogLevel.Warning, "Unread answers fill their share of memory, so the slowest was ended.")]
    public static partial void DownloadEnded(this ILogger logger);
}
