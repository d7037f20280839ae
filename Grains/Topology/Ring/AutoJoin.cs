namespace OrleansKv.Topology.Ring;

/// <summary>
/// What a node with <c>Kv:Node:AutoJoin</c> asks of the ring: to be a member, in its real zone. It gossips that wish, and the first member
/// makes the plan. Safe on any thread.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="isOn">False for a node that waits for an operator's plan.</param>
/// <param name="zone">Its real zone; null if that is not known.</param>
/// <param name="ring">The ring that the node has started with, and those that follow.</param>
internal sealed class AutoJoin(string node, bool isOn, string? zone, CurrentRing ring)
{
    private readonly long _startVersion = ring.Snapshot.Version;
    private volatile bool _hasLeft;

    /// <summary>Null if the node wants no change. One that was told to leave stays out until it restarts.</summary>
    public RingChange? Wish => !isOn ? null : ring.Snapshot switch
    {
        var now when !now.Contains(node) => _hasLeft ? null : new(RingChangeKind.Join, node),
        var now when zone is not null && now.State.FindMember(node) is { } member && member.Zone != zone =>
            new(RingChangeKind.Weight, node, Zone: zone),
        _ => null,
    };

    /// <summary>Why the node does not have the share of the data that it is meant to have; null if it has.</summary>
    public string? Lack => ring.Snapshot.State switch
    {
        var state when state.FindMember(node) is not null =>
            state.Memberships.All(each => each.Members.Any(member => member.Node == node)) ? null : "This node is joining the ring.",
        _ when !isOn => null,
        _ when Wish is null => "This node was told to leave the ring. It joins again when it is restarted.",
        _ => "This node waits to join the ring. If that lasts, see log events 1462 and 1463 of the first member.",
    };

    /// <summary>
    /// Called when the node reports on its moves, which each phase of a leave waits for. The stored ring proves nothing: the leave that it
    /// shows may have ended long before this start.
    /// </summary>
    public void NoteMoves()
    {
        var now = ring.Snapshot;
        if (now.Version > _startVersion && now.Contains(node)) _hasLeft = now.State.FindMember(node) is null;
    }
}
