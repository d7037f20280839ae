namespace OrleansKv.Reaping;

/// <summary>What a range's first home replica asks of the others while it reaps. Key: see <see cref="KeyRangeId"/>.</summary>
[Alias("kv.IReapPageGrain"), DefaultGrainType("keyrange")]
internal interface IReapPageGrain : IGrainWithStringKey
{
    /// <summary>Compares a page of dead keys with what the replica holds.</summary>
    [Alias("Confirm"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<PageReply> ConfirmAsync(long ringVersion, ImmutableArray<KeyDigest> keys);

    /// <summary>Removes the keys that are unchanged. Returns the hashes of those that are gone and were not copied meanwhile.</summary>
    [Alias("Remove"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<ImmutableArray<ulong>> RemoveAsync(PageRemoval removal);

    /// <summary>Tells a node that is behind a horizon what the replica holds of that node's keys.</summary>
    [Alias("Recall"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<RecallReply> RecallAsync(long ringVersion, ReapHorizon horizon, ImmutableArray<KeyDigest> keys);
}

/// <summary>What a replica holds of a page.</summary>
/// <param name="Status">Whether it could tell.</param>
/// <param name="Missing">The hashes of the keys that it lacks.</param>
/// <param name="Differing">The hashes of the keys of which it holds another version set, or is writing one.</param>
/// <param name="Lookups">Changes when an exchange fetches records from the replica.</param>
[GenerateSerializer, Immutable, Alias("kv.PageReply")]
internal sealed record PageReply(
    [property: Id(0)] ExchangeStatus Status,
    [property: Id(1)] ImmutableArray<ulong> Missing,
    [property: Id(2)] ImmutableArray<ulong> Differing,
    [property: Id(3)] long Lookups);

/// <summary>Dead keys of one bucket, on which all nodes have agreed.</summary>
/// <param name="RingVersion">The version of the range.</param>
/// <param name="Bucket">The bucket.</param>
/// <param name="Keys">The keys.</param>
/// <param name="Floor">Their highest ballot; 0 unless the bucket is linearizable.</param>
/// <param name="Lookups">From the replica's last <see cref="PageReply"/>.</param>
[GenerateSerializer, Immutable, Alias("kv.PageRemoval")]
internal sealed record PageRemoval(
    [property: Id(0)] long RingVersion,
    [property: Id(1)] string Bucket,
    [property: Id(2)] ImmutableArray<KeyDigest> Keys,
    [property: Id(3)] long Floor,
    [property: Id(4)] long Lookups);
