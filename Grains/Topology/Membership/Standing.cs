namespace OrleansKv.Topology.Membership;

/// <summary>How this node ranks a peer as a replica, from the best to the worst. The rank never changes a quorum.</summary>
internal enum Standing
{
    Well,

    /// <summary>An operator has taken its roles.</summary>
    Drained,

    /// <summary>It answers this node later than the others do. Other nodes may not find so.</summary>
    Slow,

    /// <summary>It says that all its answers are late.</summary>
    Far,

    /// <summary>It says that its disk is slow, or that it stalls.</summary>
    Sick,

    /// <summary>Gossip misses its heartbeats, it stops, or too many calls wait for it. It is asked only if it is needed.</summary>
    Doubtful,

    /// <summary>It did not answer this node's last gossip call. Others may still reach it.</summary>
    Silent,

    /// <summary>It is silent, and gossip suspects it. This needs no majority.</summary>
    Away,

    /// <summary>It has no silo, or it is silent and gossip has it down or does not know it.</summary>
    Down,
}

/// <summary>
/// A replica's claim to mint and to propose, from the best to the worst. Only the node itself lowers it, so that all coordinators agree.
/// </summary>
internal enum RoleRank
{
    Holds,

    /// <summary>It may still serve the local quorums of its own zone.</summary>
    Far,

    /// <summary>It is sick or drained.</summary>
    Yields,

    /// <summary>It stops, or has not caught up since.</summary>
    Resigned,
}

/// <summary>The rules that rank a peer. Pure.</summary>
internal static class PeerRanks
{
    /// <summary>By gossip alone.</summary>
    /// <param name="hasSilo">Whether the node has an active silo.</param>
    /// <param name="beliefIfSilent">What gossip believes of a node that did not answer the last call; null if it answered.</param>
    public static Standing OfContact(bool hasSilo, MemberStatus? beliefIfSilent) => !hasSilo ? Standing.Down : beliefIfSilent switch
    {
        null => Standing.Well,
        MemberStatus.Alive => Standing.Silent,
        MemberStatus.Suspect => Standing.Away,
        _ => Standing.Down,
    };

    /// <summary>The worst of what gossip, the node's own report and this node's calls say.</summary>
    public static Standing Of(Standing contact, bool isDoubtful, NodeCondition? condition, bool isSlow) =>
        contact > Standing.Well ? contact
        : isDoubtful ? Standing.Doubtful
        : condition?.Cause is Ailment.Far ? Standing.Far
        : condition?.Cause > Ailment.None ? Standing.Sick
        : isSlow ? Standing.Slow
        : condition is null ? Standing.Well
        : Standing.Drained;

    public static RoleRank RoleOf(bool hasResigned, NodeCondition? condition) => hasResigned ? RoleRank.Resigned : condition switch
    {
        null => RoleRank.Holds,
        { Cause: Ailment.Far, IsDrained: false } => RoleRank.Far,
        _ => RoleRank.Yields,
    };

    /// <summary>Whether a node's own requests should use other replicas. A bad network or pauses would only slow them more.</summary>
    public static bool SparesOwnDisk(NodeCondition? own) =>
        own is { IsDrained: true } or { Cause: Ailment.DiskWrites or Ailment.DiskReads };

    /// <summary>Work that would wait for every replica does without such a one, as it does without a dead one.</summary>
    public static bool IsLate(this Standing standing) => standing is Standing.Far or Standing.Sick;
}
