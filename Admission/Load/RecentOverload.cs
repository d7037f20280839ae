using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using OrleansKv.Admission.Memory;
using OrleansKv.Logging;
using OrleansKv.Traffic;

namespace OrleansKv.Admission.Load;

/// <summary>
/// What a node or a front door has lately refused or ended for lack of room, for <c>kv status</c>. No health check reads it: to take a busy
/// node out of service would only move its load to the others. Safe on any thread.
/// </summary>
internal sealed class RecentOverload(TimeProvider time, ILogger<RecentOverload> logger)
{
    public static readonly TimeSpan Window = TimeSpan.FromMinutes(5);

    private const int Periods = 30;

    private readonly Lock _lock = new();
    private readonly Counts[] _periods = new Counts[Periods];
    private readonly long _started = time.GetTimestamp();
    private TimeSpan _lastAt;

    /// <summary>A node and the front door in its host share one.</summary>
    public static void AddTo(IServiceCollection services) => services.LogSparingly<RecentOverload>().TryAddSingleton<RecentOverload>();

    /// <summary>Counts a request or connection that was refused at a limit, which is named for the log.</summary>
    public void NoteRefusal(string limit)
    {
        lock (_lock) Current().Refused++;
        logger.Overloaded(limit);
    }

    public void NoteEnded(BufferKind kind)
    {
        var isUpload = kind == BufferKind.Upload;
        lock (_lock)
        {
            if (isUpload) Current().Uploads++;
            else Current().Downloads++;
        }

        OverloadMeter.Ended.Add(1, isUpload ? "upload" : "download");
        if (isUpload) logger.UploadEnded();
        else logger.DownloadEnded();
    }

    /// <summary>Null if nothing has happened within the <see cref="Window"/>.</summary>
    public OverloadReport? Report()
    {
        lock (_lock)
        {
            var now = time.GetElapsedTime(_started);
            var recent = Array.FindAll(_periods, each => each.Period > PeriodOf(now) - Periods);
            var report = new OverloadReport(
                recent.Sum(static each => each.Refused), recent.Sum(static each => each.Uploads), recent.Sum(static each => each.Downloads),
                (long)(now - _lastAt).TotalSeconds);
            return report is { RefusedRequests: 0, EndedUploads: 0, EndedDownloads: 0 } ? null : report;
        }
    }

    private static long PeriodOf(TimeSpan time) => time.Ticks / (Window.Ticks / Periods);

    private ref Counts Current()
    {
        _lastAt = time.GetElapsedTime(_started);
        var period = PeriodOf(_lastAt);
        ref var counts = ref _periods[period % Periods];
        if (counts.Period != period) counts = new() { Period = period };
        return ref counts;
    }

    private record struct Counts(long Period, long Refused, long Uploads, long Downloads);
}
