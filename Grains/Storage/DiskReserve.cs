using OrleansKv.Storage.Files;

namespace OrleansKv.Storage;

/// <summary>Which values a node still stores. Deletes and its own records always pass. The numbers are those of a metric.</summary>
internal enum DiskLevel
{
    Normal,

    /// <summary>None from clients. Repair and hints may use half of the reserve.</summary>
    Full,

    /// <summary>None: the rest is for deletes, compaction and the index.</summary>
    Exhausted,
}

/// <summary>
/// Watches a log store's free space. A log frees space only by writing, so a disk that clients have filled to the last byte would stay
/// full. The store checks with each new segment and each round of compaction. Safe for concurrent use.
/// </summary>
internal sealed class DiskReserve(IStoreDirectory directory, long? configuredBytes, ILogger logger)
{
    private const int LeastStep = 64 << 10;

    private readonly Lock _lock = new();
    private volatile DiskLevel _level;
    private long _stepBytes = long.MaxValue;
    private bool _isFailureLogged;

    public DiskLevel Level => _level;

    /// <summary>0 while the disk's size is not known, like <see cref="FreeBytes"/>.</summary>
    public long ReserveBytes { get; private set; }

    public long FreeBytes { get; private set; }

    /// <summary>The most that a new segment, or a round of compaction, may take. Segments are allocated whole.</summary>
    public long StepBytes => Volatile.Read(ref _stepBytes);

    /// <summary>A quarter of a small disk. A large one has a larger index to merge, and more keys to delete at once.</summary>
    public static long DefaultFor(long totalBytes) => Math.Min(totalBytes / 4, (1L << 30) + (totalBytes / 500));

    /// <summary>Near the reserve, space is worth more than the cost of copying a segment that is nine tenths live.</summary>
    public bool WantsCompacted(long liveBytes, long dataBytes) =>
        FreeBytes < 1.5 * ReserveBytes && dataBytes - liveBytes > Math.Max(dataBytes / 10, 4096);

    public async ValueTask CheckAsync()
    {
        try
        {
            if (await directory.GetSpaceAsync() is var (total, free)) Note(total, free);
        }
        catch (IOException exception)
        {
            // The level stays. A write still fails cleanly if the disk is full.
            if (!Interlocked.Exchange(ref _isFailureLogged, true)) logger.SpaceUnknown(directory.Name, exception.Message);
        }
    }

    private void Note(long total, long free)
    {
        lock (_lock)
        {
            var (before, reserve) = (_level, configuredBytes ?? DefaultFor(total));
            (ReserveBytes, FreeBytes) = (reserve, free);
            Volatile.Write(ref _stepBytes, Math.Max(LeastStep, Math.Min(total / 32, free / 8)));
            // Compaction takes a segment and frees one, which must not switch the level each time.
            _level = free < reserve / 2 ? DiskLevel.Exhausted
                : free < reserve + (before == DiskLevel.Normal ? 0 : reserve / 4) ? DiskLevel.Full
                : DiskLevel.Normal;
            if (before == DiskLevel.Normal && _level != before) logger.DiskNearlyFull(directory.Name, free >> 20, reserve >> 20);
            if (before != DiskLevel.Normal && _level == DiskLevel.Normal) logger.DiskFreed(directory.Name, free >> 20);
        }
    }
}

/// <summary>Log messages of the disk reserve: event ids 1245 to 1249.</summary>
internal static partial class DiskLog
{
    [LoggerMessage(
        1245, LogLevel.Warning,
        "Store {Directory} refuses new values: {FreeMiB} MiB are free, and {ReserveMiB} MiB are reserved. Add space, or delete keys")]
    public static partial void DiskNearlyFull(this ILogger logger, string directory, long freeMiB, long reserveMiB);

    [LoggerMessage(1246, LogLevel.Information, "Store {Directory} takes new values again: {FreeMiB} MiB are free")]
    public static partial void DiskFreed(this ILogger logger, string directory, long freeMiB);

    [LoggerMessage(1247, LogLevel.Warning, "Store {Directory} cannot read its disk's free space: {Reason}")]
    public static partial void SpaceUnknown(this ILogger logger, string directory, string reason);
}
