using OrleansKv.Catalog;
using OrleansKv.Ring;

namespace OrleansKv.Identity;

/// <summary>
/// Notes running nodes at feature level 1. A node without a catalog must not start beside them, nor import what they can still change.
/// Safe on any thread.
/// </summary>
internal sealed class OldPeers(RingJournal journal, NodeCatalog catalog, TimeProvider time, ILogger<NodeIdentity> logger)
{
    /// <summary>A peer that still runs is met again sooner.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(10);

    private volatile Meeting? _last;

    /// <summary>With a catalog, it is the old peer that has to catch up or stay out.</summary>
    public bool LacksCatalog => catalog.State.Version == 0 && !CatalogRules.IsInForce(journal.Record.Catalog);

    /// <summary>Why this node must not go on; null if it may.</summary>
    public string? Refusal => _last is { } last && time.GetElapsedTime(last.At) < Memory && LacksCatalog ? last.Reason : null;

    /// <summary>A peer without a catalog that may be new, or held at level 1. Only its introduction tells.</summary>
    public string? Unclear { get; private set; }

    /// <summary>Judges a node of release d18e6e84 by its ring. Returns the reason to refuse it, or null.</summary>
    public string? Judge(string node, RingState ring)
    {
        if (!LacksCatalog || CatalogRules.IsInForce(ring.Catalog)) return null;
        if (ring.Catalog is not null || catalog.AwaitsImport) return Refuse(node);
        Unclear = node;
        return null;
    }

    public void Judge(string node, NodeIntroduction said)
    {
        if (said is { ClusterLevel: FeatureLevel.BeforeCatalog } or { AllowedLevel: FeatureLevel.BeforeCatalog }) Refuse(node);
        if (node == Unclear) Unclear = null;
    }

    /// <summary>Notes a peer at level 1, and returns the reason to refuse it.</summary>
    public string Refuse(string node)
    {
        var reason = $"Node '{node}' runs at feature level 1, and this release needs level 2 for a rolling upgrade. Stop all nodes, and "
            + "then start them with this release. Or first reach level 2 with an earlier release: see docs/operate/upgrade.md.";
        _last = new(reason, time.GetTimestamp());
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
