using OrleansKv.AntiEntropy;
using OrleansKv.Replicas;

namespace OrleansKv.Reaping;

/// <summary>Forgets keys that were deleted or have expired, of the ranges of which its node is the first home replica. Key: the node's name; pinned to it.</summary>
[Alias("kv.IReapGrain")]
internal interface IReapGrain : IGrainWithStringKey
{
    /// <summary>Returns when the grain is there; its rounds then begin by themselves.</summary>
    [Alias("Start")]
    ValueTask StartAsync();

    /// <summary>How reaping stands on the node.</summary>
    [Alias("GetStatus")]
    ValueTask<ReapStatus> GetStatusAsync();

    /// <summary>The key ranges of which the node's store holds, or has held, something.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    [Alias("GetRanges")]
    ValueTask<ImmutableArray<int>> GetRangesAsync();
}

/// <summary>How reaping stands on a node.</summary>
/// <param name="Node">The node.</param>
/// <param name="Pending">Keys of the node's first-home ranges that hold nothing but tombstones and values that expire, as of the last round.</param>
/// <param name="Confirmed">Of these, keys of which all nodes have said the same once, and are to say it again.</param>
/// <param name="Reaped">Keys forgotten since the node started.</param>
/// <param name="LastRound">The age of the last round that came to its end; null before the first.</param>
/// <param name="WaitsFor">Why the last round forgot nothing, such as a node that is down; null when nothing stood in its way.</param>
[GenerateSerializer, Immutable, Alias("kv.ReapStatus")]
public sealed record ReapStatus(
    [property: Id(0)] string Node,
    [property: Id(1)] long Pending,
    [property: Id(2)] int Confirmed,
    [property: Id(3)] long Reaped,
    [property: Id(4)] TimeSpan? LastRound,
    [property: Id(5)] string? WaitsFor)
{
    /// <summary>The node's clock. Null from a release without <see cref="IReapPageGrain"/>.</summary>
    [Id(6)]
    internal DateTimeOffset? Time { get; init; }

    [Id(7)]
    internal bool IsMemoryShort { get; init; }

    [Id(8)]
    internal bool IsRestoring { get; init; }

    /// <summary>The highest number of a <see cref="ReapHorizon"/> that the node has promised.</summary>
    [Id(9)]
    internal long Promised { get; init; }

    /// <summary>Whether the node is about to remove something, which takes a new horizon.</summary>
    [Id(10)]
    internal bool WantsHorizon { get; init; }
}

/// <summary>A vnode's part in forgetting keys that were deleted or have expired. Key: <c>range@node</c>, see <see cref="KeyRangeId"/>.</summary>
[Alias("kv.IReplicaReapGrain")]
internal interface IReplicaReapGrain : IGrainWithStringKey
{
    /// <summary>Lists keys of which everything that the replica holds has read as deleted since before an instant.</summary>
    [Alias("ListEnded"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<EndedKeysReply> ListEndedAsync(long ringVersion, DateTimeOffset endedBefore, int maxKeys);

    /// <summary>Says what the replica holds of keys.</summary>
    [Alias("GetHeld"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<HeldKeysReply> GetHeldAsync(long ringVersion, ImmutableArray<EndedKey> keys);

    /// <summary>Forgets keys whose version sets are still those with the given digests, and returns how many these were. The caller knows that no node holds anything else of them.</summary>
    [Alias("Reap"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<int> ReapAsync(long ringVersion, ImmutableArray<EndedKey> keys);
}

/// <summary>A replica's answer to which of its keys have come to their end.</summary>
/// <param name="Status">Whether it could tell.</param>
/// <param name="Keys">Those that have, as many as were asked for.</param>
/// <param name="Pending">Keys that hold nothing but tombstones and values that expire, these included.</param>
[GenerateSerializer, Immutable, Alias("kv.EndedKeysReply")]
internal sealed record EndedKeysReply(
    [property: Id(0)] ExchangeStatus Status,
    [property: Id(1)] ImmutableArray<EndedKey> Keys,
    [property: Id(2)] int Pending);

/// <summary>A key that has come to its end: all that is left of it reads as deleted.</summary>
/// <param name="Key">The key.</param>
/// <param name="Digest">The digest of its version set.</param>
/// <param name="N">The number of its home replicas.</param>
[GenerateSerializer, Immutable, Alias("kv.EndedKey")]
internal sealed record EndedKey(
    [property: Id(0)] ObjectKey Key,
    [property: Id(1)] uint Digest,
    [property: Id(2)] int N);

/// <summary>A replica's answer to what it holds of some keys.</summary>
/// <param name="Status">Whether it could tell.</param>
/// <param name="Keys">What it holds, in the order of the question; empty when it could not tell.</param>
[GenerateSerializer, Immutable, Alias("kv.HeldKeysReply")]
internal sealed record HeldKeysReply(
    [property: Id(0)] ExchangeStatus Status,
    [property: Id(1)] ImmutableArray<HeldKey> Keys);

/// <summary>What a replica holds of a key.</summary>
/// <param name="IsHeld">True when it holds something, or a write of the key is under way.</param>
/// <param name="Digest">The digest of its version set; 0, which no key that has ended has, while a write is under way.</param>
[GenerateSerializer, Immutable, Alias("kv.HeldKey")]
internal readonly record struct HeldKey(
    [property: Id(0)] bool IsHeld,
    [property: Id(1)] uint Digest);
