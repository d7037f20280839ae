using OrleansKv.Identity;
using OrleansKv.Storage;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Topology.Identity;

/// <summary>Which cluster this node belongs to. Safe on any thread.</summary>
/// <remarks><paramref name="configuredKey"/>: the id of the access key in the node's settings, or empty.</remarks>
internal sealed class NodeIdentity(
    string configuredKey, RingJournal journal, CurrentRing ring, NodeCatalog catalog, FoundingSettings settings,
    RangeCompleteness completeness, INodeStore store, ILocalSiloDetails silo, ILogger<NodeIdentity> logger)
{
    private readonly TaskCompletionSource<bool> _loaded = new();
    private readonly Lock _lock = new();
    private volatile bool _hasHeldKeys;

    /// <summary>
    /// The first cluster that a node without one has met. It belongs to that one before it has the catalog, so that seeds of two clusters
    /// cannot make it a bridge between them.
    /// </summary>
    public string? Chosen { get; private set; }

    /// <summary>Null for a new store, and before an import.</summary>
    public string? Cluster => Chosen ?? journal.Record.Catalog?.Cluster ?? (catalog.State.Version > 0 ? catalog.State.Cluster : null);

    /// <summary>True if no user has changed the catalog. The configured access key stays in force without it.</summary>
    public bool HasUnusedCatalog =>
        catalog.State is var state && state.Count == (state.Keys.GetValueOrDefault(configuredKey) is { WithdrawnAt: null } ? 1 : 0);

    /// <summary>Completes with <see cref="SetLoaded"/>.</summary>
    public Task Loaded => _loaded.Task;

    /// <summary>Called when the node has read and checked its store. It meets nobody before.</summary>
    public void SetLoaded(bool isEmpty) => _loaded.TrySetResult(isEmpty);

    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task<NodeCard> CardAsync()
    {
        // After a restart it may have other seeds, and so meet a cluster that was never its own.
        var beganEmpty = await _loaded.Task;
        var isUnused = beganEmpty && ring.Snapshot is { Version: 1, MostMembers: 1 } && HasUnusedCatalog && !await HasHeldKeysAsync();
        // A majority of the founders takes sloppy writes before all have met, and so before there is a catalog.
        var known = completeness.Directories;
        var isBound = known.IsRemembered || (Cluster is null && !known.Identities.IsEmpty && await HasHeldKeysAsync());
        return new(
            silo.Name, ring.Snapshot.Version, isUnused && Chosen is null, isBound ? known.Identities : [], settings.Shared, Cluster,
            catalog.AwaitsImport, HasKeys: !catalog.State.Keys.IsEmpty, KnowsProof: true);
    }

    /// <summary>Compares another node's card with this one's. Returns why the two must exchange nothing, or null.</summary>
    public async Task<string?> MeetAsync(NodeCard other)
    {
        var own = await CardAsync();
        lock (_lock)
        {
            if (Chosen is not null) own = own with { Cluster = Chosen, IsUnused = false };
            if (NodeCards.Refusal(own, other) is { } refusal)
            {
                logger.Stranger(other.Node, refusal);
                return refusal;
            }

            if (own.Cluster is null ? !other.IsUnused : NodeCards.GivesWay(own, other)) Chosen = other.Cluster;
            if (other.AwaitsImport) catalog.AwaitsImport = true;
            if (other.HasKeys) catalog.ExpectsKeys = true;
            if (!other.KnowsProof) catalog.ExpectsLowLevel = true;
            settings.AreAgreed |= other.Node != own.Node;
        }

        if (NodeCards.Differences(own, other, areFixed: false).FirstOrDefault() is { } difference) logger.SettingDiffers(difference);
        return null;
    }

    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task<bool> HasHeldKeysAsync() =>
        _hasHeldKeys = _hasHeldKeys || (await store.ListRangesAsync()).Any(static range => range < KeySpace.MaxKeyRanges);
}

/// <summary>Log messages about a node's cluster and its recorded settings: event ids 1901 and 1910 to 1919.</summary>
internal static partial class IdentityLog
{
    [LoggerMessage(1901, LogLevel.Error, "This node exchanges nothing with node {Node}. {Reason}")]
    public static partial void Stranger(this ILogger logger, string node, string reason);

    [LoggerMessage(1910, LogLevel.Warning, "Two nodes differ in a setting: {Difference}")]
    public static partial void SettingDiffers(this ILogger logger, string difference);

    [LoggerMessage(
        1911, LogLevel.Warning,
        "{Setting} was '{Before}' at the last start, and is '{Now}' now. See docs/operate/changing-settings.md for the effect")]
    public static partial void SettingChanged(this ILogger logger, string setting, string before, string now);

    [LoggerMessage(1912, LogLevel.Information, "This node belongs to cluster {Cluster}. The cluster that it was copied from refuses it")]
    public static partial void HasNewIdentity(this ILogger logger, string cluster);

    [LoggerMessage(1913, LogLevel.Debug, "Node {Node} did not answer the handshake: {Reason}")]
    public static partial void NoHandshake(this ILogger logger, string node, string reason);
}
