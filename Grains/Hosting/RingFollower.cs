using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Hosting;

/// <summary>Learns of newer rings from other nodes, and keeps their history. Used in the turns of the ring grain.</summary>
internal sealed class RingFollower(
    RingAgreement agreement, Peers peers, NodeStates states, FoundingSettings settings, NodeRemoval removal, ILogger<RingGrain> logger)
{
    private readonly RingHistory _history = new(RingHistory.KeeperOf(states, peers.Node), () => settings.AreRecorded, peers.Time);

    /// <summary>The ring as of now, which is noted in the history.</summary>
    public RingSnapshot Current()
    {
        var snapshot = peers.Ring.Snapshot;
        _history.Note(snapshot);
        return snapshot;
    }

    public ValueTask<RingHistoryView> ReadHistoryAsync()
    {
        _ = Current();
        return _history.ReadAsync();
    }

    /// <summary>Stores the ring and its history, as far as they are not durable yet.</summary>
    public Task FlushAsync() => Task.WhenAll(_history.KeepAsync(), agreement.LearnAsync(agreement.State));

    public async Task LearnAsync(RingState state)
    {
        var before = agreement.State.Version;
        await agreement.LearnAsync(state);
        if (agreement.State.Version == before) return;
        var ring = Current();
        logger.RingChanged(ring.Version, ring.Ring.Members.Length, Enumerable.Range(0, ring.KeyRanges).Count(ring.Moves), ring.KeyRanges);
        StopIfRemoved();
    }

    /// <summary>Exchanges ring and catalog with one node.</summary>
    public async Task FollowAsync(string node)
    {
        var asked = peers.Grains.GetGrain<IRingAgreementGrain>(node).SyncAsync(agreement.State).AsTask();
        await LearnAsync(await asked.WaitAsync(peers.Options.ReplicaTimeout, peers.Time));
        if (agreement.State.Catalog is not null) await agreement.ExchangeAsync(node).WaitAsync(peers.Options.ReplicaTimeout, peers.Time);
    }

    /// <summary>Learns of a newer ring that a reachable node gossips about, and finishes a proposal that was left undecided.</summary>
    public async Task FollowGossipAsync()
    {
        var others = peers.Members.Current.Members.Select(static member => member.Record);
        var newest = others.Where(other => IsReachablePeer(other.Node)).MaxBy(static other => other.Facts.RingVersion);
        if (newest?.Facts.RingVersion > agreement.State.Version) await FollowAsync(newest.Node);
        await agreement.KeepAsync();
        _ = Current();
        await _history.KeepAsync();
        StopIfRemoved();
        await agreement.FinishAsync(peers.Time.GetUtcNow() + peers.Options.RequestTimeout);
    }

    /// <summary>Asks all nodes for the newest ring.</summary>
    public async Task CatchUpAsync()
    {
        var known = await peers.AskAllAsync(
            Current().Nodes.Where(IsReachablePeer), (IRingAgreementGrain other) => other.SyncAsync(agreement.State),
            peers.Options.ReplicaTimeout);
        foreach (var state in known.Values) await LearnAsync(state);
    }

    private bool IsReachablePeer(string node) => node != peers.Node && peers.Members.IsReachable(node);

    /// <summary>Stops the node once it has heard that the others have given it up for dead.</summary>
    private void StopIfRemoved()
    {
        if (agreement.State.FindFormer(peers.Node) is { WasRemoved: true } removed) removal.Stop(removed.Version);
    }
}
