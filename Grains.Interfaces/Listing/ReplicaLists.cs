using System.Runtime.InteropServices;
using OrleansKv.AntiEntropy;
using OrleansKv.Replicas;

namespace OrleansKv.Listing;

/// <summary>A replica's side of listings. Key: as for <see cref="IKeyRangeGrain"/>.</summary>
[Alias("kv.IReplicaListGrain")]
public interface IReplicaListGrain : IGrainWithStringKey
{
    /// <summary>The keys of a bucket that the replica holds, deleted ones included, in the order of their names.</summary>
    [Alias("ListKeys"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<HeldNames> ListKeysAsync(HeldNamesRequest request);

    /// <summary>What the replica holds of some keys, from the first one on, as many as fit into so many bytes, but one at least.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="keys">The keys.</param>
    /// <param name="withValues">False: without the values, which are then left out as in a digest read.</param>
    /// <param name="maxBytes">The most bytes.</param>
    [Alias("ReadKeys"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<FetchReply> ReadKeysAsync(string bucket, ImmutableArray<string> keys, bool withValues, int maxBytes);

    /// <summary>
    /// The cells of a value of a data type that the replica holds, with what readers see of them: <see cref="HeldNames.Keys"/> has the
    /// names without the prefix.
    /// </summary>
    [Alias("ListCells"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<HeldNames> ListCellsAsync(HeldNamesRequest request);

    /// <summary>The buckets of which the replica holds keys, deleted ones included.</summary>
    [Alias("ListBuckets"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<ImmutableArray<string>> ListBucketsAsync();
}

/// <summary>A node's side of the list of buckets. Key: the node's name; pinned to it.</summary>
[Alias("kv.INodeListGrain")]
public interface INodeListGrain : IGrainWithStringKey
{
    /// <summary>The buckets of which the node holds keys, or knows the properties, in the order of their names.</summary>
    /// <param name="after">The name after which to begin; empty: at the first.</param>
    /// <param name="max">The most names.</param>
    [Alias("ListBuckets"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<ImmutableArray<string>> ListBucketsAsync(string after, int max);
}

/// <summary>Asks a replica for the names of keys.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Prefix">What the keys begin with; empty: anything.</param>
/// <param name="After">The key after which to begin; null: at the first.</param>
/// <param name="MaxKeys">The most keys.</param>
/// <param name="RingVersion">The version of the ring by which the sender chose this replica.</param>
/// <param name="IsGrouped">Of the cells of each value of a data type, one is enough: one that is there, if any is.</param>
/// <param name="OnlyThere">Of cells of values of a data type, only those are wanted that are there, and the first ones of counters of which
/// others are.</param>
[GenerateSerializer, Immutable, Alias("kv.HeldNamesRequest")]
public sealed record HeldNamesRequest(
    [property: Id(0)] string Bucket,
    [property: Id(1)] string Prefix,
    [property: Id(2)] string? After,
    [property: Id(3)] int MaxKeys,
    [property: Id(4)] long RingVersion,
    [property: Id(5)] bool IsGrouped = false,
    [property: Id(6)] bool OnlyThere = false);

/// <summary>A replica's answer with the names of keys.</summary>
/// <param name="Status">What happened.</param>
/// <param name="Keys">The keys with what tells whether they have a value, in one piece: thousands of them, which Orleans would write one by
/// one.</param>
/// <param name="IsLast">True when there are no more keys.</param>
/// <param name="CompleteUpTo">As in <see cref="ReadReply"/>.</param>
[GenerateSerializer(IncludePrimaryConstructorParameters = false), Immutable, Alias("kv.HeldNames")]
public sealed record HeldNames(
    [property: Id(0)] ExchangeStatus Status,
    ImmutableArray<byte> Keys,
    [property: Id(2)] bool IsLast,
    [property: Id(3)] int CompleteUpTo)
{
    /// <summary>What is sent: Orleans writes an array of bytes in one piece, and an immutable one byte by byte.</summary>
    [Id(1)]
    private readonly byte[]? _keys = ImmutableCollectionsMarshal.AsArray(Keys);

    /// <summary>The keys.</summary>
    public ImmutableArray<byte> Keys => ImmutableCollectionsMarshal.AsImmutableArray(_keys);
}
