using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Coordination.Reads;

/// <summary>Runs a node's quorum reads, and keeps what one read learns for the next.</summary>
internal sealed record QuorumReader(Peers Peers, ReadRepair Repair)
{
    private uint _reads;

    public HedgeBudget Hedges { get; } = new(Peers.Options);

    public ValueSizes ValueSizes { get; } = new();

    /// <inheritdoc cref="QuorumRead.RunAsync"/>
    public Task<(RequestError? Error, VersionSet? Set)> ReadAsync(DataTarget target, bool isForCondition = false) =>
        QuorumRead.RunAsync(this, target, isForCondition);

    /// <summary>Numbers the reads, so that they can ask the replicas in turn.</summary>
    public uint NextRead() => Interlocked.Increment(ref _reads);
}
