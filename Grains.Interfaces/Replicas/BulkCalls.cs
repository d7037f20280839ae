using OrleansKv.Versioning;

namespace OrleansKv.Replicas;

/// <summary>A node's part in bulk writes. Each call answers for each item, in their order. Key: the node's name; pinned to it.</summary>
[Alias("kv.IBulkReplicaGrain")]
internal interface IBulkReplicaGrain : IGrainWithStringKey
{
    /// <summary>Tells what the replicas hold. One that is not complete for the given N answers <see cref="Holding.Unusual"/>.</summary>
    [Alias("Probe"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<ImmutableArray<Probed>> ProbeAsync(string bucket, int completeUpTo, ImmutableArray<BulkKey> keys);

    /// <summary>As <see cref="IKeyRangeGrain.WriteAsync"/>.</summary>
    [Alias("Mint"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<ImmutableArray<BulkMinted>> MintAsync(
        string bucket, ConflictPolicy conflict, DateTimeOffset deadline, ImmutableArray<BulkMint> writes);

    /// <summary>As <see cref="IKeyRangeGrain.MergeAsync"/>, for new writes.</summary>
    [Alias("Merge"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<ImmutableArray<WriteStatus>> MergeAsync(string bucket, ConflictPolicy conflict, ImmutableArray<BulkMerge> sets);
}

/// <summary>A key, its range, and the version of the ring by which the coordinator chose the replica.</summary>
[GenerateSerializer, Immutable, Alias("kv.BulkKey")]
internal readonly record struct BulkKey([property: Id(0)] string Key, [property: Id(1)] int Range, [property: Id(2)] long RingVersion);

/// <summary>What a replica holds of a key.</summary>
[GenerateSerializer, Alias("kv.Holding")]
internal enum Holding
{
    /// <summary>Something large or damaged, or the replica cannot tell. The key must be written alone.</summary>
    Unusual,
    Nothing,
    Value,

    /// <summary>Only deletes and expired values.</summary>
    Ended,
}

/// <summary>What a replica holds, and the digest of that.</summary>
[GenerateSerializer, Immutable, Alias("kv.Probed")]
internal readonly record struct Probed([property: Id(0)] Holding Holding, [property: Id(1)] uint Digest = 0);

/// <summary>A write for its minter. An empty context is sent as null.</summary>
[GenerateSerializer, Immutable, Alias("kv.BulkMint")]
internal readonly record struct BulkMint(
    [property: Id(0)] BulkKey Key,
    [property: Id(1)] ValueContent Content,
    [property: Id(2)] CausalContext? Context,
    [property: Id(3)] bool IfAbsent);

/// <summary>
/// A <see cref="WriteReply"/>. The set is encoded as in the log, so the coordinator passes it on unread. The new version is given by its
/// index among the siblings.
/// </summary>
[GenerateSerializer, Immutable, Alias("kv.BulkMinted")]
internal readonly record struct BulkMinted(
    [property: Id(0)] WriteStatus Status, [property: Id(1)] CallBatch? Set, [property: Id(2)] int Sibling);

/// <summary>The set of a <see cref="BulkMinted"/>, for another home replica.</summary>
[GenerateSerializer, Immutable, Alias("kv.BulkMerge")]
internal readonly record struct BulkMerge([property: Id(0)] BulkKey Key, [property: Id(1)] CallBatch Set);
