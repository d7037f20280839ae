using OrleansKv.Topology.Ring;

namespace OrleansKv.Topology.Identity;

/// <summary>
/// Keeps out running nodes whose release is too old. A node must not start beside those from before 0.3.0, nor import what they can still
/// change. Safe on any thread.
/// </summary>
internal sealed class OldPeers(RingJournal journal, NodeCatalog catalog, TimeProvider time, ILogger<NodeIdentity> logger)
{
    /// <summary>A peer that still runs is met again sooner.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(10);

    private volatile Meeting? _last;

    /// <summary>Why this node must not go on with its start; null if it may.</summary>
    public string? Refusal => _last is { } last && time.GetElapsedTime(last.At) < Memory ? last.Reason : null;

    /// <summary>The ring's record may tell of a catalog that this node has yet to fetch.</summary>
    private int ClusterLevel => catalog.State.Level > 0 ? catalog.State.Level
        : CatalogRules.IsInForce(journal.Record.Catalog) ? FeatureLevel.Catalog : 0;

    /// <summary>Why a node whose release goes up to that level must stay out of the cluster; null if it has the cluster's level.</summary>
    public string? RefusalByLevel(string node, int releaseLevel) => FeatureLevel.Refusal(node, releaseLevel, ClusterLevel);

    /// <summary>
    /// Returns the reason to refuse a peer that shows no card. If the cluster has risen above its level, the peer is only a stray one.
    /// Otherwise the cluster is not ready for this release, and the meeting ends this node's start.
    /// </summary>
    public string RefuseWithoutCard(string node, int releaseLevel)
    {
        if (RefusalByLevel(node, releaseLevel) is not { } reason)
        {
            reason = $"Node '{node}' runs a release before 0.3.0, and a rolling upgrade starts from 0.3.0. Upgrade all nodes to 0.3.0 "
                + "first. Or stop all nodes, and then start them with this release: see docs/operate/upgrade.md.";
            _last = new(reason, time.GetTimestamp());
        }

        logger.Stranger(node, reason);
        return reason;
    }

    /// <exception cref="OrleansConfigurationException">The node must not start.</exception>
    public void ThrowIfMet()
    {
        if (Refusal is { } reason) throw new OrleansConfigurationException(reason);
    }

    private sealed record Meeting(string Reason, long At);
}
