namespace OrleansKv.Usage;

/// <summary>A node's side of eviction. Key: the node's name; pinned to it.</summary>
[Alias("kv.IEvictionGrain")]
internal interface IEvictionGrain : IGrainWithStringKey
{
    /// <summary>Counts a bucket after this call, and evicts some keys if it is over its quota. Calls that wait share a round.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="node">Who asks.</param>
    /// <param name="reserved">The bytes of its large writes that wait or run. They count until it asks again.</param>
    [Alias("MakeRoom"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<EvictionRound> MakeRoomAsync(string bucket, string node, long reserved);

    /// <summary>The keys in some of this node's key ranges that expire soonest, for about so many bytes in the whole cluster.</summary>
    [Alias("Offer")]
    ValueTask<EvictionOffer> OfferAsync(string bucket, ImmutableArray<int> ranges, long bytes);

    /// <summary>Evicts offered keys, unless their expiry has been put off since. Returns their bytes.</summary>
    [Alias("Evict"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<long> EvictAsync(string bucket, ImmutableArray<ExpiringKey> keys);
}

/// <param name="Bytes">What the bucket holds afterwards, with what is reserved.</param>
/// <param name="Freed">The bytes that were evicted.</param>
/// <param name="IsFull">Whether it has reached its quota, and has no key that expires.</param>
[GenerateSerializer, Immutable, Alias("kv.EvictionRound")]
internal sealed record EvictionRound([property: Id(0)] long Bytes, [property: Id(1)] long Freed, [property: Id(2)] bool IsFull);

/// <summary>No other key of these ranges ends before the horizon, in ticks.</summary>
[GenerateSerializer, Immutable, Alias("kv.EvictionOffer")]
internal sealed record EvictionOffer([property: Id(0)] ImmutableArray<ExpiringKey> Keys, [property: Id(1)] long Horizon);

[GenerateSerializer, Immutable, Alias("kv.ExpiringKey")]
internal readonly record struct ExpiringKey([property: Id(0)] string Key, [property: Id(1)] long EndTicks, [property: Id(2)] int Bytes);

/// <summary>What a node's Redis listener tells of eviction.</summary>
internal interface IEvictionFigures
{
    /// <summary>The live keys that this node has evicted since its start.</summary>
    long EvictedKeys { get; }

    BucketProperties PropertiesOf(string bucket);
}
