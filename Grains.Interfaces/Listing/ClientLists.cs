using System.Runtime.InteropServices;
using OrleansKv.Access;
using OrleansKv.Deletions;

namespace OrleansKv.Listing;

/// <summary>
/// Lists buckets and keys, a page at a time. A stateless worker, of any key, and always on the silo that took the request. Refusals and
/// failures are results, not exceptions. After a failure a listing can go on with the same token.
/// </summary>
[Alias("kv.IListingGrain")]
public interface IListingGrain : IGrainWithIntegerKey
{
    /// <summary>The buckets that hold keys or were given properties, in the order of their names.</summary>
    [Alias("ListBuckets"), AllowClients(AccessNeed.Key)]
    ValueTask<NamePage> ListBucketsAsync(string? after, int? limit, CancellationToken cancellationToken);

    /// <summary>The keys of a bucket that have a value.</summary>
    [Alias("ListKeys"), AllowClients(AccessNeed.List)]
    ValueTask<NamePage> ListKeysAsync(KeyListRequest request, CancellationToken cancellationToken);

    /// <summary>The same, with their values.</summary>
    [Alias("ListValues"), AllowClients(AccessNeed.ReadAndList)]
    ValueTask<ValuePage> ListValuesAsync(KeyListRequest request, CancellationToken cancellationToken);
}

/// <summary>Asks for a page of a bucket's keys.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Prefix">What the keys begin with; null or empty: anything.</param>
/// <param name="After">The token of the page before; null for the first page.</param>
/// <param name="Limit">The most keys that the page may have; null: <see cref="ListLimits.DefaultPage"/>.</param>
[GenerateSerializer, Immutable, Alias("kv.KeyListRequest")]
public sealed record KeyListRequest(
    [property: Id(0)] string Bucket,
    [property: Id(1)] string? Prefix = null,
    [property: Id(2)] string? After = null,
    [property: Id(3)] int? Limit = null)
{
    /// <summary>The lowest key of the listing. This and the next two need a prefix within one partition.</summary>
    [Id(4)]
    public string? From { get; init; }

    /// <summary>The listing has only keys below this one.</summary>
    [Id(5)]
    public string? To { get; init; }

    /// <summary>Whether the highest key comes first.</summary>
    [Id(6)]
    public bool Reverse { get; init; }
}

/// <summary>A page of a list of names. It may have fewer than were asked for, also none, and not be the last.</summary>
/// <param name="Error">Why there is no page; null when there is one.</param>
/// <param name="Names">The names.</param>
/// <param name="Next">The token of the next page; null after the last one.</param>
[GenerateSerializer, Immutable, Alias("kv.NamePage")]
public sealed record NamePage(
    [property: Id(0)] RequestError? Error,
    [property: Id(1)] ImmutableArray<string> Names,
    [property: Id(2)] string? Next);

/// <summary>A page of keys with their values. It may have fewer than were asked for, also none, and not be the last.</summary>
/// <param name="Error">Why there is no page; null when there is one.</param>
/// <param name="Keys">The keys. With an error that is about one value alone, which is too large to be read, or damaged: its key.</param>
/// <param name="Next">The token of the next page; null after the last one. With such an error, of the page behind that key.</param>
[GenerateSerializer, Immutable, Alias("kv.ValuePage")]
public sealed record ValuePage(
    [property: Id(0)] RequestError? Error,
    [property: Id(1)] ImmutableArray<ListedKey> Keys,
    [property: Id(2)] string? Next);

/// <summary>A key with its values.</summary>
/// <param name="Key">The key.</param>
/// <param name="Versions">Its live versions: one, or several that were written concurrently.</param>
[GenerateSerializer, Immutable, Alias("kv.ListedKey")]
public sealed record ListedKey(
    [property: Id(0)] string Key,
    [property: Id(1)] ImmutableArray<ValueContent> Versions)
{
    /// <summary>How many bytes the values have.</summary>
    public long ValueBytes() => Versions.Sum(static version => (long)version.Value.Length);
}

/// <summary>The listings that involve all nodes. Only a few run at once on a node. A stateless worker, of any key.</summary>
[Alias("kv.IClusterListingGrain")]
internal interface IClusterListingGrain : IGrainWithIntegerKey
{
    /// <remarks><paramref name="caller"/>: the key whose buckets are listed; null for all.</remarks>
    [Alias("ListBuckets")]
    ValueTask<NamePage> ListBucketsAsync(string? after, int? limit, AccessKey? caller, CancellationToken cancellationToken);

    [Alias("ListKeys")]
    ValueTask<ValuePage> ListKeysAsync(KeyListRequest request, bool withValues, CancellationToken cancellationToken);
}

/// <summary>A replica's side of listings. Key: as for <see cref="IKeyRangeGrain"/>.</summary>
[Alias("kv.IReplicaListGrain"), DefaultGrainType("keyrange")]
internal interface IReplicaListGrain : IGrainWithStringKey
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
internal interface INodeListGrain : IGrainWithStringKey
{
    /// <summary>The buckets of which the node holds keys, or knows the properties, in the order of their names.</summary>
    /// <param name="after">The name after which to begin; empty: at the first.</param>
    /// <param name="max">The most names.</param>
    [Alias("ListBuckets"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<ImmutableArray<string>> ListBucketsAsync(string after, int max);
}

/// <summary>Tells which of a node's replicas are worth a call. Key: the node's name; pinned to it.</summary>
[Alias("kv.INodeRangesGrain"), DefaultGrainType("nodelist")]
internal interface INodeRangesGrain : IGrainWithStringKey
{
    /// <summary>The key ranges in which the node holds keys, deleted ones included; null if it has another ring.</summary>
    /// <param name="ringVersion">The caller's ring.</param>
    /// <param name="bucket">Whose keys; null for any. With a bucket, ranges count too in which the node may have forgotten keys.</param>
    [Alias("FindRanges"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<ImmutableArray<int>?> FindRangesAsync(long ringVersion, string? bucket);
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
internal sealed record HeldNamesRequest(
    [property: Id(0)] string Bucket,
    [property: Id(1)] string Prefix,
    [property: Id(2)] string? After,
    [property: Id(3)] int MaxKeys,
    [property: Id(4)] long RingVersion,
    [property: Id(5)] bool IsGrouped = false,
    [property: Id(6)] bool OnlyThere = false)
{
    /// <summary>The time by which cells expire, in Unix milliseconds.</summary>
    [Id(7)]
    internal long At { get; init; }

    /// <summary>Whether the cells are elements of a set, of which only the number is wanted.</summary>
    [Id(8)]
    internal bool IsCount { get; init; }

    /// <summary>Keys of one partition. They replace the prefix and the name to begin after, and come in their own order.</summary>
    [Id(9)]
    internal KeyInterval? Keys { get; init; }

    /// <summary>Whether the heads of partitions are wanted too.</summary>
    [Id(10)]
    internal bool WithHeads { get; init; }
}

/// <summary>A replica's answer with the names of keys.</summary>
/// <param name="Status">What happened.</param>
/// <param name="Keys">The keys with what tells whether they have a value, in one piece: thousands of them, which Orleans would write one by
/// one.</param>
/// <param name="IsLast">True when there are no more keys.</param>
/// <param name="CompleteUpTo">As in <see cref="ReadReply"/>.</param>
[GenerateSerializer(IncludePrimaryConstructorParameters = false), Immutable, Alias("kv.HeldNames")]
internal sealed record HeldNames(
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

    /// <summary>The bucket's unfinished deletions, which the coordinator may have missed; null for none.</summary>
    [Id(4)]
    internal ImmutableArray<Deletion>? Deletions { get; init; }

    /// <summary>The node may have forgotten keys, or that the bucket has changed its kind.</summary>
    [Id(5)]
    internal bool IsUnsure { get; init; }

    /// <summary>It had intents of a transaction that may be acknowledged. Only a later page is sure to show those writes.</summary>
    [Id(6)]
    internal bool MetIntents { get; init; }

    /// <summary>The heads with a trim that is not swept yet; null for none. Only consensus can tell which keys it has taken.</summary>
    [Id(7)]
    internal ImmutableArray<string>? TrimmedHeads { get; init; }
}
