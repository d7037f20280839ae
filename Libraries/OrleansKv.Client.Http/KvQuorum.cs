using OrleansKv.Coordination;

namespace OrleansKv.Client;

/// <summary>How many replicas to wait for, where it is no plain number: <c>W = KvQuorum.All</c>.</summary>
public static class KvQuorum
{
    /// <summary>One replica.</summary>
    public static QuorumSize One { get; } = new(QuorumKind.One, 0);

    /// <summary>A majority of the home replicas.</summary>
    public static QuorumSize Majority => QuorumSize.Quorum;

    /// <summary>A majority of the home replicas in the zone of the node that takes the request.</summary>
    public static QuorumSize LocalMajority { get; } = new(QuorumKind.LocalQuorum, 0);

    /// <summary>All home replicas.</summary>
    public static QuorumSize All { get; } = new(QuorumKind.All, 0);
}
