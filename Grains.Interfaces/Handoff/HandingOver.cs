using OrleansKv.AntiEntropy;
using OrleansKv.Replicas;

namespace OrleansKv.Handoff;

/// <summary>A vnode's side of handing over what its node is no home of. Key: <c>range@node</c>, see <see cref="KeyRangeId"/>.</summary>
[Alias("kv.IReplicaHandOverGrain")]
public interface IReplicaHandOverGrain : IGrainWithStringKey
{
    /// <summary>Lists the keys of buckets of so many home replicas at most. If wanted, nodes that are away get hints for theirs.</summary>
    [Alias("ListForeign"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<ForeignKeysReply> ListForeignAsync(long ringVersion, int replicas, ImmutableArray<string> away, bool getHints);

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
public sealed record ForeignKeysReply(
    [property: Id(0)] ExchangeStatus Status,
    [property: Id(1)] ImmutableArray<KeyDigest> Keys,
    [property: Id(2)] int Waiting,
    [property: Id(3)] int Busy,
    [property: Id(4)] int WithoutHint = 0);
