using OrleansKv.Deletions;

namespace OrleansKv.Simulation.Deletions;

/// <summary>What a <see cref="DeletionWorkload"/> did and saw.</summary>
internal sealed class DeletionHistory
{
    public List<BitWrite> Writes { get; } = [];

    public List<BitRead> Reads { get; } = [];

    /// <summary>Without those that were certainly not done.</summary>
    public List<DeletionCall> Calls { get; } = [];

    /// <summary>The values in the stores at the end.</summary>
    public List<(string Node, ObjectKey Key, DateTimeOffset Written)> Held { get; } = [];

    /// <summary>Answers that tell only how many writes are left at least: counts of sets, and refused puts if absent.</summary>
    public List<(ObjectKey Key, long Count, TimeSpan Started)> Counts { get; } = [];

    /// <summary>The buckets that have their ttl at the end.</summary>
    public HashSet<string> WithTtl { get; } = [];
}

internal sealed record BitWrite(ObjectKey Key, long Bit, TimeSpan Started, TimeSpan? Acknowledged);

internal sealed record BitRead(ObjectKey Key, long Bits, TimeSpan Started, bool IsFinal);

/// <summary>A deletion without an answer may have taken effect.</summary>
internal sealed record DeletionCall(string Bucket, string Prefix, TimeSpan Started, TimeSpan Ended, DeletionStatus? Answer)
{
    public bool Covers(ObjectKey key) => key.Bucket == Bucket && key.Key.StartsWith(Prefix, StringComparison.Ordinal);
}
