using OrleansKv.Access;
using OrleansKv.Coordination;
using OrleansKv.Versioning;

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
    [property: Id(3)] int? Limit = null);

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
