using OrleansKv.Admission.Memory;

namespace OrleansKv.Coordination;

/// <summary>How requests are coordinated.</summary>
public sealed record CoordinationOptions
{
    private readonly long? _maxRequestBytesInFlight;

    /// <summary>Timeout of a call to a replica. 1 ms to 10 s; default 1 s.</summary>
    public TimeSpan ReplicaTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Timeout of a request that names none. 1 ms to <see cref="MaxRequestTimeout"/>; default 5 s.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The longest timeout that a request may name. 1 ms to 10 min; default 60 s.</summary>
    public TimeSpan MaxRequestTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The largest value. Front doors and clients have their own limit. 1 byte to 64 MiB; default 1 MiB.</summary>
    public int MaxValueBytes { get; init; } = 1024 * 1024;

    /// <summary>The longest media type that a client may give a value, in characters. 1 to 4,096; default 1,024.</summary>
    public int MaxContentTypeLength { get; init; } = 1024;

    /// <summary>The longest time to live (TTL). 1 s to 36,500 days; default 3,650 days.</summary>
    public TimeSpan MaxTtl { get; init; } = TimeSpan.FromDays(3_650);

    /// <summary>Client requests that a node runs at once; more are refused. 1 to 1,000,000; default 4,096.</summary>
    public int MaxConcurrentRequests { get; init; } = 4_096;

    /// <summary>
    /// Bytes that running requests may write; more are refused. <see cref="MaxValueBytes"/> to 64 GiB; default 256 MiB, at most 1/64 of
    /// memory.
    /// </summary>
    public long MaxRequestBytesInFlight
    {
        get => _maxRequestBytesInFlight ?? DefaultBytesInFlight;
        // Who reads settings may write back a default, which is to follow MaxValueBytes still.
        init => _maxRequestBytesInFlight = value == DefaultBytesInFlight ? null : value;
    }

    /// <summary>
    /// Unanswered calls above which a node is not asked. <see cref="MaxRequestBytesInFlight"/> limits their bytes. A call is forgotten
    /// after 10 s. 1 to 1,000,000; default 32,768.
    /// </summary>
    public int MaxUnansweredCalls { get; init; } = 32_768;

    /// <summary>
    /// Read repairs at once; more are skipped. All are skipped above half of <see cref="MaxConcurrentRequests"/>. 1 to 100,000; default
    /// 256.
    /// </summary>
    public int MaxConcurrentReadRepairs { get; init; } = 256;

    /// <summary>The shortest wait for a slow replica before a hedged read asks another. 100 µs to 10 s; default 10 ms.</summary>
    public TimeSpan HedgeAfterAtLeast { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>The share of reads that may be hedged. 0 to 1; default 0.05.</summary>
    public double MaxHedgedShare { get; init; } = 0.05;

    /// <summary>The share of the heap at which a node refuses new keys in memory; 1 is no limit. 0.01 to 1; default 0.65.</summary>
    public double MaxMemoryShare { get; init; } = 0.65;

    /// <summary>
    /// How long a home replica may lack the writes that a fallback took for it. Meanwhile sloppy reads also wait for other replicas that
    /// may still answer. 0 to 10 min; default 10 s.
    /// </summary>
    public TimeSpan CatchUpTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Answers after which a node's latency is estimated again. 8 to 65,536; default 256.</summary>
    public int LatencyWindow { get; init; } = 256;

    /// <summary>From this size, one replica sends the value and the others send digests. 0 to 2,147,483,647; default 4 KiB.</summary>
    public int DigestReadFromBytes { get; init; } = 4 * 1024;

    /// <summary>How often unknown access keys make a node ask the others. 100 ms to 1 hour; default 5 s.</summary>
    public TimeSpan BucketRefreshInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The cluster's feature level does not rise above this while the node is a member. It never lowers the level. The lowest level
    /// is 2, so 1 means 2. 1 to 3; default 3.
    /// </summary>
    public int MaxFeatureLevel { get; init; } = FeatureLevel.Latest;

    internal int AllowedLevel => Math.Max(MaxFeatureLevel, FeatureLevel.Catalog);

    /// <summary>
    /// Lets a node start with a new value of a setting that its store has recorded: <c>NAME=VALUE,...</c>, such as
    /// <c>Kv:Redis:BucketPrefix=db-</c>. Default none.
    /// </summary>
    public string ConfirmedChanges { get; init; } = "";

    /// <summary>
    /// Properties of a bucket that has none. Set its parts, such as the replication factor <c>DefaultBucket:N=2</c> or
    /// <c>DefaultBucket:R:Kind=one</c>. N may exceed the number of nodes. Default N 3, R and W quorum, siblings, eventual.
    /// </summary>
    public BucketProperties DefaultBucket { get; init; } = new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);

    /// <summary>The properties of a bucket that has none of its own in a cluster of that many nodes: one of fewer than N keeps a replica on each.</summary>
    public BucketProperties DefaultBucketAmong(int nodes) => nodes < DefaultBucket.N ? DefaultBucket with { N = nodes } : DefaultBucket;

    private long DefaultBytesInFlight => Math.Max(MaxValueBytes, ProcessMemory.Limit(256L * 1024 * 1024));

    /// <summary>Checks every value.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A value is out of bounds; the message names it.</exception>
    public void Validate()
    {
        OptionRange.Check(ReplicaTimeout, TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(10));
        OptionRange.Check(MaxRequestTimeout, TimeSpan.FromMilliseconds(1), TimeSpan.FromMinutes(10));
        OptionRange.Check(RequestTimeout, TimeSpan.FromMilliseconds(1), MaxRequestTimeout);
        OptionRange.Check(MaxValueBytes, 1, 64 * 1024 * 1024);
        OptionRange.Check(MaxContentTypeLength, 1, 4096);
        OptionRange.Check(MaxTtl, BucketRules.MinTtl, TimeSpan.FromDays(36_500));
        OptionRange.Check(MaxConcurrentRequests, 1, 1_000_000);
        OptionRange.Check(MaxRequestBytesInFlight, MaxValueBytes, 64L * 1024 * 1024 * 1024);
        OptionRange.Check(MaxUnansweredCalls, 1, 1_000_000);
        OptionRange.Check(MaxConcurrentReadRepairs, 1, 100_000);
        OptionRange.Check(HedgeAfterAtLeast, TimeSpan.FromMicroseconds(100), TimeSpan.FromSeconds(10));
        OptionRange.Check(MaxHedgedShare, 0, 1);
        OptionRange.Check(MaxMemoryShare, 0.01, 1);
        OptionRange.Check(CatchUpTime, TimeSpan.Zero, TimeSpan.FromMinutes(10));
        OptionRange.Check(LatencyWindow, 8, 65_536);
        OptionRange.Check(DigestReadFromBytes, 0, int.MaxValue);
        OptionRange.Check(BucketRefreshInterval, TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1));
        OptionRange.Check(MaxFeatureLevel, FeatureLevel.BeforeCatalog, FeatureLevel.Latest);
        if (BucketRules.Check(DefaultBucket, int.MaxValue, MaxTtl) is { } reason)
            throw new ArgumentOutOfRangeException(nameof(DefaultBucket), reason);
        if (DefaultBucket.PartitionBy is not null)
            throw new ArgumentOutOfRangeException(nameof(DefaultBucket), "Each bucket is partitioned by itself, not by default.");
        if (DefaultBucket.Evicts)
            throw new ArgumentOutOfRangeException(nameof(DefaultBucket), "Each bucket is made to evict by itself, not by default.");
        if (DefaultBucket.Consistency == Consistency.Linearizable)
            throw new ArgumentOutOfRangeException(nameof(DefaultBucket), "Each bucket is made linearizable by itself, not by default.");
    }
}
