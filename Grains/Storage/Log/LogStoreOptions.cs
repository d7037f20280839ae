using OrleansKv.Storage.Index;

namespace OrleansKv.Storage.Log;

/// <summary>Settings of a log store.</summary>
public sealed record LogStoreOptions : NodeStoreOptions
{
    /// <summary>When the log is synced: <c>Always</c>, <c>Never</c>, or an <c>Interval</c> up to 1 hour. Default <c>Always</c>.</summary>
    public FsyncPolicy Fsync { get; init; } = FsyncPolicy.Always;

    /// <summary>The size to which segments grow with the log. A larger record gets its own. 4 KiB to 1 GiB; default 64 MiB.</summary>
    public int SegmentBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// Compaction runs while less than this share of full segments is live. At 0, only dead segments go. 0 to 0.9; default 0.5.
    /// </summary>
    public double CompactionLiveShare { get; init; } = 0.5;

    /// <summary>
    /// With less free disk space, the node refuses clients' new values, so that it can still delete and compact. 0 is no reserve.
    /// 0 to 1 TiB; default 1 GiB plus 0.2% of the disk, and at most a quarter of it.
    /// </summary>
    public long? DiskReserveBytes { get; init; }

    /// <summary>Rate limit for compaction. 64 KiB to 64 GiB; default 64 MiB.</summary>
    public long CompactionBytesPerSecond { get; init; } = 64 * 1024 * 1024;

    /// <summary>How often the store looks for something to compact. 10 ms to 1 hour; default 1 s.</summary>
    public TimeSpan MaintenanceInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The least log between flushes of the index; a large store has up to 128 MiB. A start replays the log after the last flush. 4 KiB to
    /// 1 TiB; default 16 MiB.
    /// </summary>
    public long SnapshotAfterBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>The size of the index's write buffer.</summary>
    internal long IndexBufferBytes { get; init; } = KeyIndex.DefaultBufferBytes;

    /// <inheritdoc/>
    public override void Validate()
    {
        base.Validate();
        ArgumentNullException.ThrowIfNull(Fsync);
        OptionRange.Check(SegmentBytes, 4096, 1 << 30);
        OptionRange.Check(DiskReserveBytes ?? 0, 0, 1L << 40, nameof(DiskReserveBytes));
        OptionRange.Check(CompactionLiveShare, 0, 0.9);
        OptionRange.Check(CompactionBytesPerSecond, 1 << 16, 1L << 36);
        OptionRange.Check(SnapshotAfterBytes, 4096, 1L << 40);
        OptionRange.Check(MaintenanceInterval, TimeSpan.FromMilliseconds(10), TimeSpan.FromHours(1));
    }
}

/// <summary>When the log is synced. Whatever is chosen, it is synced when a segment is full and when the store is closed.</summary>
public sealed record FsyncPolicy
{
    private FsyncPolicy(TimeSpan interval) => LeastInterval = interval;

    /// <summary>Before every acknowledgement: what was acknowledged survives a crash of the machine.</summary>
    public static FsyncPolicy Always { get; } = new(TimeSpan.Zero);

    /// <summary>Never while a segment is being filled: a crash of the machine may take back acknowledged writes. A crash of the process takes none.</summary>
    public static FsyncPolicy Never { get; } = new(Timeout.InfiniteTimeSpan);

    /// <summary>The least time between two syncs; zero for always, <see cref="Timeout.InfiniteTimeSpan"/> for never.</summary>
    public TimeSpan LeastInterval { get; }

    /// <summary>True when an acknowledgement may come before the sync.</summary>
    public bool IsRelaxed => LeastInterval != TimeSpan.Zero;

    /// <summary>
    /// With the first write after this long, or without one by the store's maintenance soon after, 10 ms at the least: a crash of the machine
    /// may take back what was acknowledged since.
    /// </summary>
    /// <param name="interval">Above 0, at most one hour.</param>
    /// <exception cref="ArgumentOutOfRangeException">The interval is out of bounds.</exception>
    public static FsyncPolicy Interval(TimeSpan interval) =>
        interval > TimeSpan.Zero && interval <= TimeSpan.FromHours(1)
            ? new(interval)
            : throw new ArgumentOutOfRangeException(nameof(interval), interval, "The interval must be above 0 and at most one hour.");
}
