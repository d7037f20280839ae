using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;
using OrleansKv.Pinning;

namespace OrleansKv.Consensus;

/// <summary>The end of other nodes' links on this node.</summary>
[Reentrant, Pinned, GrainDirectory(PinnedPlacement.Directory), Immovable, KeepAlive]
internal sealed class ConsensusGrain(NodeLinks links) : Grain, IConsensusGrain
{
    public ValueTask DeliverAsync(ConsensusBatch batch)
    {
        links.Receive(batch);
        return ValueTask.CompletedTask;
    }

    public ValueTask PingAsync() => ValueTask.CompletedTask;
}
