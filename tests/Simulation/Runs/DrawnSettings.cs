using OrleansKv.Reaping;
using OrleansKv.Simulation.World;
using OrleansKv.Storage.Log;

namespace OrleansKv.Simulation.Runs;

/// <summary>The nodes' settings that a seed chooses for its <see cref="SimulationPlan"/>.</summary>
internal static class DrawnSettings
{
    /// <summary>Digests for all keys, large ones or none, and hedges after as few answers as a run has.</summary>
    public static CoordinationOptions Reads(Random random) => new()
    {
        LatencyWindow = random.Pick([8, 64]),
        HedgeAfterAtLeast = random.Pick([TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(10)]),
        MaxHedgedShare = random.Pick([0, 0.05, 1]),
        DigestReadFromBytes = random.Pick([0, 100, int.MaxValue]),
    };

    /// <summary>Small segments, caches and batches, so that there are many segments, disk reads, batches and compactions.</summary>
    public static LogStoreOptions Store(Random random) => new()
    {
        SegmentBytes = random.Pick([16, 256, 4_096]) * 1_024,
        CacheBytes = random.Pick([0, 64, 4_096]) * 1_024,
        MaxBatchBytes = random.Pick([4, 64, 4_096]) * 1_024,
        MaxQueuedBytes = random.Pick([4, 64]) * 1_024 * 1_024,
        CompactionLiveShare = random.Pick([0.5, 0.9]),
        CompactionBytesPerSecond = random.Pick([1, 1_024]) * 1_024L * 1_024,
        SnapshotAfterBytes = random.Pick([4, 64 * 1_024]) * 1_024L,
        MaintenanceInterval = random.Pick([TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(1)]),
        IndexBufferBytes = random.Pick([1, 16, 1_024]) * 1_024,
    };

    /// <summary>Often enough to repair a range several times before anybody reads it, in messages large and small.</summary>
    public static AntiEntropyOptions AntiEntropy(Random random) => new()
    {
        Interval = random.Pick([TimeSpan.FromSeconds(4), TimeSpan.FromSeconds(8)]),
        MaxConcurrent = random.Pick([1, 2, 8]),
        BytesPerSecond = random.Pick([1, 16]) * 1_024L * 1_024,
        MaxBatchBytes = random.Pick([1, 1_024]) * 1_024,
        MaxBatchKeys = random.Pick([1, 16, 256]),
        MaxListedKeys = random.Pick([1, 64, 8_192]),
        CallTimeout = random.Pick([TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5)]),
        VerifyInterval = random.Pick([TimeSpan.FromSeconds(10), TimeSpan.FromHours(1)]),
    };

    /// <summary>As usual, or so impatient that nodes are taken for down that only stood still, or were cut off, for a moment.</summary>
    public static GossipOptions Gossip(Random random) => random.Chance(0.3)
        ? new GossipOptions()
        : new GossipOptions
        {
            Interval = TimeSpan.FromMilliseconds(250),
            MinStandardDeviation = TimeSpan.FromMilliseconds(random.Pick([50, 100])),
            FirstInterval = TimeSpan.FromSeconds(1),
            PhiThreshold = random.Pick([3, 5]),
            SuspicionTime = TimeSpan.FromMilliseconds(random.Next(0, 300)),
        };

    /// <summary>Roles go and come back within seconds. With narrow margins, the other faults make nodes hand over too.</summary>
    public static HealthOptions Health(Random random) => new()
    {
        Period = TimeSpan.FromMilliseconds(random.Pick([400, 800])),
        NetworkMargin = TimeSpan.FromMilliseconds(random.Pick([4, 12])),
        DiskMargin = TimeSpan.FromMilliseconds(random.Pick([10, 20])),
        WarmUp = TimeSpan.FromSeconds(random.Pick([0, 2])),
        ReturnAfter = TimeSpan.FromSeconds(random.Pick([0.5, 2])),
    };

    /// <summary>
    /// Some runs forget nothing; in others, keys are forgotten soon after they were deleted, and hints grow old sooner. No message is on
    /// its way for longer than a clog and a delay take.
    /// </summary>
    public static ReapingOptions Reaping(Random random) => new()
    {
        Grace = random.Pick([TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(10), TimeSpan.FromDays(1)]),
        ConfirmedFor = TimeSpan.FromSeconds(12),
        Interval = random.Pick([TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(3)]),
        MaxKeysPerRange = random.Pick([1, 100]),
        CallTimeout = TimeSpan.FromSeconds(1),
    };
}
