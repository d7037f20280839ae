using OrleansKv.Coordination.Quorums;
using OrleansKv.Handoff;
using OrleansKv.Pinning;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.AntiEntropy;

/// <summary>
/// Reads distrust a returned node's "not found" for <see cref="CoordinationOptions.CatchUpTime"/>. A node that has missed a restore needs
/// longer. So it has all nodes extend that time once missed records arrive in bulk, until they stop and it has compared its ranges with
/// other replicas. Safe for concurrent use.
/// </summary>
internal sealed class CatchUp(Peers peers)
{
    /// <summary>Routine repair brings fewer in a quarter of that time.</summary>
    private const int BulkRecords = 256;

    private readonly Lock _lock = new();
    private (long Since, long Records, bool IsTold) _received;
    private volatile bool _hasUncompared;

    /// <summary>Hints are bounded, and repair may stall. So a pause in the records does not show that the node has them all.</summary>
    public void Continue(bool hasUncomparedRanges)
    {
        _hasUncompared = hasUncomparedRanges;
        Received(0);
    }

    /// <summary>Counts records that hints, a hand-over or repair have brought. For the turns of a grain.</summary>
    public void Received(int records)
    {
        lock (_lock)
        {
            if (peers.Time.GetElapsedTime(_received.Since) > peers.Options.CatchUpTime / 4)
                _received = (peers.Time.GetTimestamp(), _hasUncompared ? _received.Records : 0, false);
            if ((_received.Records += records) < BulkRecords || _received.IsTold) return;
            _received.IsTold = true;
        }

        // A range that moves is not read from its new replica until that is filled.
        if (peers.Ring.Snapshot.State.IsChanging()) return;
        _ = peers.AskAllAsync(peers.MembersAndSpares, (ICatchUpGrain node) => node.ExtendAsync(peers.Node), peers.Options.ReplicaTimeout);
    }
}

/// <summary>The other nodes' side of <see cref="CatchUp"/>.</summary>
internal sealed class CatchUpGrain(Peers peers) : PinnedGrain, ICatchUpGrain
{
    public ValueTask<bool> ExtendAsync(string node)
    {
        peers.CallsTo(node).StandIn(peers.Time);
        return new(true);
    }
}
