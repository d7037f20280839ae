namespace OrleansKv.Storage.Index.Engines;

/// <summary>The refused attempts of one write to RocksDB. It tells a full disk from one that is only slow.</summary>
internal struct WriteStall
{
    public const int PauseMilliseconds = 2;

    /// <summary>Two seconds. RocksDB repeats a failed compaction once a second.</summary>
    public const int LongAttempts = 1_000;

    private long _attempts;
    private long _earlierErrors;

    public readonly bool HasBegun => _attempts > 0;

    /// <summary>True every two seconds of the stall.</summary>
    public readonly bool IsLong => HasBegun && _attempts % LongAttempts == 0;

    /// <summary>Notes a refusal. RocksDB counts errors since it was opened, so only new ones say anything of the present.</summary>
    public bool MeansFullDisk(long backgroundErrors)
    {
        if (_attempts++ == 0) _earlierErrors = backgroundErrors;
        return _attempts >= LongAttempts && backgroundErrors > _earlierErrors;
    }
}
