namespace OrleansKv.Identity;

/// <summary>What a node shows another before the two exchange anything else.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="RingVersion">The version of its ring.</param>
/// <param name="IsUnused">It started empty, its cluster has one founder, and no user has changed the ring, the catalog or a key.</param>
/// <param name="Directories">Some of its cluster's data directories. They identify a cluster that has no catalog.</param>
/// <param name="Settings">The settings that all nodes should share.</param>
/// <param name="Cluster">The identity of its cluster; null for a new store, and before an import.</param>
/// <param name="AwaitsImport">Its cluster has metadata from before the catalog, so nobody may begin an empty one.</param>
/// <param name="HasKeys">Its catalog has access keys.</param>
/// <param name="KnowsProof">False from release 8847e8fb, whose nodes cannot prove that they belong.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeCard")]
internal sealed record NodeCard(
    [property: Id(0)] string Node,
    [property: Id(1)] long RingVersion,
    [property: Id(2)] bool IsUnused,
    [property: Id(3)] ImmutableArray<string> Directories,
    [property: Id(4)] ImmutableArray<NodeSetting> Settings,
    [property: Id(5)] string? Cluster = null,
    [property: Id(6)] bool AwaitsImport = false,
    [property: Id(7)] bool HasKeys = false,
    [property: Id(8)] bool KnowsProof = false);

/// <summary>A setting that a node's store records.</summary>
/// <param name="Name">Its name in the configuration.</param>
/// <param name="Value">Its value as text.</param>
/// <param name="IsFixed">True if it decides where data is, or what data means. A change is then refused, and otherwise logged.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeSetting")]
internal sealed record NodeSetting([property: Id(0)] string Name, [property: Id(1)] string Value, [property: Id(2)] bool IsFixed);
