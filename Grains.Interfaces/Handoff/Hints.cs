namespace OrleansKv.Handoff;

/// <summary>What a node keeps for another one.</summary>
/// <param name="Target">The node that is to have it.</param>
/// <param name="Count">Keys with a hint.</param>
/// <param name="Bytes">Bytes of their values, roughly.</param>
/// <param name="Oldest">When the oldest of them was written; null when there is none.</param>
/// <param name="Delivered">Hints delivered since the node started.</param>
/// <param name="Dropped">Hints not kept, or given up, because there were too many or they were too old.</param>
[GenerateSerializer, Immutable, Alias("kv.HintsView")]
public sealed record HintsView(
    [property: Id(0)] string Target,
    [property: Id(1)] long Count,
    [property: Id(2)] long Bytes,
    [property: Id(3)] DateTimeOffset? Oldest,
    [property: Id(4)] long Delivered,
    [property: Id(5)] long Dropped);

/// <summary>A vnode's side of handing over what its node is no home of. Key: <c>range@node</c>, see <see cref="KeyRangeId"/>.</summary>
[Alias("kv.IReplicaHandOverGrain"), DefaultGrainType("keyrange")]
internal interface IReplicaHandOverGrain : IGrainWithStringKey
{
    /// <summary>Removes keys that all their home replicas have, unless they were written since, or have a hint; returns how many.</summary>
    [Alias("Drop"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<int> DropAsync(long ringVersion, ImmutableArray<KeyDigest> keys);
}

/// <summary>What a replica holds of which its node is no home replica.</summary>
/// <param name="Status">Whether it can say.</param>
/// <param name="Keys">The keys that may go once their home replicas have them.</param>
/// <param name="Waiting">How many more there are of which a home replica is away.</param>
/// <param name="Busy">How many more are being written, or have a hint.</param>
/// <param name="WithoutHint">How many of the busy ones have no hint: nobody is told when they are free.</param>
[GenerateSerializer, Immutable, Alias("kv.ForeignKeysReply")]
internal sealed record ForeignKeysReply(
    [property: Id(0)] ExchangeStatus Status,
    [property: Id(1)] ImmutableArray<KeyDigest> Keys,
    [property: Id(2)] int Waiting,
    [property: Id(3)] int Busy,
    [property: Id(4)] int WithoutHint = 0)
{
    /// <summary>The leaf of the Merkle tree at which the next page begins.</summary>
    [Id(5)]
    internal int NextLeaf { get; init; }

    /// <summary>The number of such keys on all pages.</summary>
    [Id(6)]
    internal int Total { get; init; }
}

/// <summary>Key: the node's name; pinned to it.</summary>
[Alias("kv.ICatchUpGrain")]
internal interface ICatchUpGrain : IGrainWithStringKey
{
    /// <summary>Says that a node still receives what it has missed. The answer is only a receipt.</summary>
    [Alias("Extend")]
    ValueTask<bool> ExtendAsync(string node);
}
