namespace OrleansKv.Coordination;

/// <summary>A bucket's settings.</summary>
/// <param name="N">Home replicas of each key, from 1.</param>
/// <param name="R">Replicas that a read waits for.</param>
/// <param name="W">Replicas that a write waits for.</param>
/// <param name="Conflict">What becomes of concurrent versions.</param>
/// <param name="Consistency">What readers are promised.</param>
/// <param name="Ttl">How long a value lives whose put does not say; null: for ever.</param>
[GenerateSerializer, Immutable, Alias("kv.BucketProperties")]
public sealed record BucketProperties(
    [property: Id(0)] int N,
    [property: Id(1)] QuorumSize R,
    [property: Id(2)] QuorumSize W,
    [property: Id(3)] ConflictPolicy Conflict,
    [property: Id(4)] Consistency Consistency,
    [property: Id(5)] TimeSpan? Ttl = null)
{
    /// <summary>
    /// What its values are, where <see cref="Conflict"/> is <see cref="ConflictPolicy.Merge"/>; null: bytes, as in other buckets.
    /// </summary>
    [Id(6)]
    public DataType? Type { get; init; }

    /// <summary>A condition of a write of properties, never stored: refuse to change <see cref="Conflict"/> if there are keys.</summary>
    [Id(7)]
    internal bool KeepsConflictUnderKeys { get; init; }

    /// <summary>These are what a drop has left of a linearizable bucket. It is listed only while it has values.</summary>
    [Id(8)]
    internal bool IsDropped { get; init; }

    /// <summary>Whether the bucket has a change feed.</summary>
    [Id(9)]
    public bool Changes { get; init; }

    /// <summary>Part of a write of properties, never stored: the nodes that the operator knows to be dead, with commas between.</summary>
    [Id(10)]
    internal string? DeadNodes { get; init; }

    /// <summary>The size from which the bucket refuses clients' writes, with each key counted once; null for no limit.</summary>
    [Id(11)]
    public long? QuotaBytes { get; init; }

    /// <summary>Whether the bucket makes room at its quota: the keys that expire soonest expire early. Keys without expiry stay.</summary>
    [Id(12)]
    public bool Evicts { get; init; }

    /// <summary>The N that the bucket is rising to; null unless it is. The cluster sets this, and ignores it in a change.</summary>
    [Id(13)]
    public int? RaisingTo { get; init; }

    /// <summary>
    /// Confirms a change to <see cref="ConflictPolicy.LastWriteWins"/> in a bucket that may have siblings: each key keeps only its latest
    /// value. It holds for one change, and is not stored.
    /// </summary>
    [Id(14)]
    public bool DiscardSiblings { get; init; }

    /// <summary>
    /// The separator that ends a key's partition; null if the bucket has no partitions. The keys of a partition have the same replicas,
    /// and are listed in order. It can change only while the bucket is empty.
    /// </summary>
    [Id(15)]
    public string? PartitionBy { get; init; }

    /// <summary>Without what belongs to one write of properties.</summary>
    internal BucketProperties WithoutOptions() => this with { KeepsConflictUnderKeys = false, DeadNodes = null, DiscardSiblings = false };

    internal BucketProperties AfterDrop() =>
        new(N, QuorumSize.Quorum, QuorumSize.Quorum, Conflict, Consistency) { IsDropped = true, PartitionBy = PartitionBy };
}

/// <summary>What a bucket promises its readers.</summary>
[GenerateSerializer, Alias("kv.Consistency")]
public enum Consistency
{
    /// <summary>R and W are free; R+W ≤ N is allowed.</summary>
    Eventual,

    /// <summary>R+W &gt; N is required of the bucket and of every request.</summary>
    Strong,

    /// <summary>
    /// Each key is linearizable, by consensus among its home replicas. It is chosen before the bucket's first write, and never changes.
    /// </summary>
    Linearizable,
}
