using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Coordination.Reads;

/// <summary>Runs a node's quorum reads, and keeps what one read learns for the next.</summary>
internal sealed record QuorumReader(Peers Peers, ReadRepair Repair)
{
    /// <summary>A read that asks all replicas costs several times as much as others, so a busy node makes fewer of them.</summary>
    internal static readonly TimeSpan SamplePause = TimeSpan.FromMilliseconds(50);

    private const uint OneIn32 = 1u << 27, OneIn256 = 1u << 24;

    private uint _reads;

    /// <summary>Kept without a lock: two reads at once may both be samples.</summary>
    private long _sampledAt = Peers.Time.GetTimestamp();

    public HedgeBudget Hedges { get; } = new(Peers.Options);

    public ValueSizes ValueSizes { get; } = new();

    /// <inheritdoc cref="QuorumRead.RunAsync"/>
    public Task<(RequestError? Error, VersionSet? Set)> ReadAsync(DataTarget target, bool isForCondition = false) =>
        QuorumRead.RunAsync(this, target, isForCondition);

    /// <summary>Numbers the reads, so that they can ask the replicas in turn.</summary>
    public uint NextRead() => Interlocked.Increment(ref _reads);

    /// <summary>
    /// Whether a read asks all replicas, to find stale or corrupt copies. One in 32 does, but only one in 256 within the
    /// <see cref="SamplePause"/> after the last.
    /// </summary>
    public bool IsSample(uint read)
    {
        // Spread by the golden ratio, so that it is not always the same keys of a client that reads some in turn.
        var spread = read * 2_654_435_769;
        if (spread >= OneIn32) return false;
        if (spread >= OneIn256 && Peers.Time.GetElapsedTime(_sampledAt) < SamplePause) return false;
        _sampledAt = Peers.Time.GetTimestamp();
        return true;
    }
}
