using OrleansKv.Identity;

namespace OrleansKv.Catalog;

/// <summary>A node's copy of the catalog, as other nodes call it. Key: the node's name; pinned to it.</summary>
[Alias("kv.ICatalogGrain")]
internal interface ICatalogGrain : IGrainWithStringKey
{
    /// <summary>Returns when the node has asked the others what it missed, whether they answered or not.</summary>
    [Alias("Start")]
    ValueTask StartAsync();

    /// <summary>Stores what is new to the node, and answers with what the caller lacks.</summary>
    [Alias("Sync")]
    ValueTask<CatalogNews> SyncAsync(CatalogNews news);

    /// <summary>Whether the node holds keys of a bucket. It first stores the catalog up to the version, which the caller has.</summary>
    [Alias("HasKeys"), ResponseTimeout("00:01:00")]
    ValueTask<bool> HasKeysAsync(string bucket, long version, string caller);

    /// <summary>Whether the node holds keys of a bucket that would have kept it from changing its kind.</summary>
    [Alias("IsInUse")]
    ValueTask<bool> IsInUseAsync(string bucket);
}

/// <summary>The step from one version of the catalog to a later one. A step from version 0 is a snapshot.</summary>
/// <param name="Cluster">The cluster's identity, drawn with its first version.</param>
/// <param name="After">The version that the changes apply to.</param>
/// <param name="Version">The version that they lead to.</param>
/// <param name="Changes">A list in JSON. It is sent as it is stored.</param>
[GenerateSerializer, Immutable, Alias("kv.CatalogRecord")]
internal sealed record CatalogRecord(
    [property: Id(0)] string Cluster, [property: Id(1)] long After, [property: Id(2)] long Version, [property: Id(3)] string Changes);

/// <summary>What one node tells another about the ring and the catalog.</summary>
/// <param name="Agreed">The newest decided state that the sender knows.</param>
/// <param name="Version">The version of the sender's catalog.</param>
/// <param name="StoredVersion">The version that the sender still has after a crash.</param>
/// <param name="Records">What the receiver is known to lack.</param>
[GenerateSerializer, Immutable, Alias("kv.CatalogNews")]
internal sealed record CatalogNews(
    [property: Id(0)] RingState Agreed,
    [property: Id(1)] long Version,
    [property: Id(2)] long StoredVersion,
    [property: Id(3)] ImmutableArray<CatalogRecord> Records)
{
    /// <summary>The sender's name if it may have forgotten changes of the catalog; otherwise null.</summary>
    [Id(4)]
    public string? Forgetful { get; init; }

    /// <summary>True if the sender may lack keys that it has acknowledged.</summary>
    [Id(5)]
    public bool IsRefilling { get; init; }

    /// <summary>Makes the message a handshake. An answer without it is from a release before 0.3.0.</summary>
    [Id(6)]
    public NodeCard? Card { get; init; }

    /// <summary>In a handshake: how far the two nodes' stores have come.</summary>
    [Id(7)]
    public MarkNote? Marks { get; init; }
}

/// <summary>What all nodes of a cluster can do. A feature is used only once the cluster has its level.</summary>
internal static class FeatureLevel
{
    /// <summary>No node runs at this level. Its stores are imported after a full stop.</summary>
    public const int BeforeCatalog = 1;

    /// <summary>The catalog, mint locks and packed transfers.</summary>
    public const int Catalog = 2;

    /// <summary>Peer authentication, configured keys that follow the members' settings, the right to monitor, and partitions.</summary>
    public const int PeerProof = 3;

    /// <summary>The highest level of this release.</summary>
    public const int Latest = PeerProof;

    /// <summary>Why a node whose release goes up to one level must stay out of a cluster that has another; null if it need not.</summary>
    public static string? Refusal(string node, int releaseLevel, int clusterLevel) => releaseLevel < clusterLevel
        ? $"Node '{node}' runs a release below the cluster's feature level {clusterLevel}. Upgrade it."
        : null;
}
