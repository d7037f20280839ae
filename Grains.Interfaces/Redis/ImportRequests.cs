using System.Runtime.InteropServices;
using OrleansKv.Access;

namespace OrleansKv.Redis;

/// <summary>Takes the keys of a Redis from <c>kv import</c>, by the rules of the listener. A stateless worker.</summary>
[Alias("kv.IImportGrain")]
internal interface IImportGrain : IGrainWithIntegerKey
{
    [Alias("Describe"), AllowClients(AccessNeed.Key)]
    ValueTask<ImportLimits> DescribeAsync();

    /// <summary>Creates the database if it is new. It is safe to repeat. Without keys, it only checks the bucket.</summary>
    [Alias("Store"), AllowClients(AccessNeed.ReadAndWrite)]
    ValueTask<ImportResult> StoreAsync(string bucket, ImportBatch batch);
}

/// <summary>Which buckets are a node's Redis databases.</summary>
internal sealed record DatabaseNames(string BucketPrefix, int Count)
{
    public static DatabaseNames Default { get; } = new("redis-", 16);

    public bool Contains(string bucket) => Enumerable.Range(0, Count).Any(database => bucket == $"{BucketPrefix}{database}");
}

/// <summary>What decides whether a key fits. The time is the cluster's, in Unix milliseconds.</summary>
[GenerateSerializer, Immutable, Alias("kv.ImportLimits")]
internal sealed record ImportLimits(
    [property: Id(0)] string BucketPrefix,
    [property: Id(1)] int Databases,
    [property: Id(2)] int MaxValueBytes,
    [property: Id(3)] long Now)
{
    /// <summary>A collection is sent in one request, in the form of a small one.</summary>
    public const int LargestCollection = 64 << 20;

    /// <summary>0 where a collection has the limit of a value.</summary>
    [Id(4)]
    public int MaxCollectionBytes { get; init; }
}

[GenerateSerializer, Immutable, Alias("kv.ImportBatch")]
internal sealed record ImportBatch([property: Id(0)] ImmutableArray<ImportedKey> Keys, [property: Id(1)] bool IfAbsent);

/// <summary>A key in its stored form. The expiry is in Unix milliseconds.</summary>
[GenerateSerializer(IncludePrimaryConstructorParameters = false), Immutable, Alias("kv.ImportedKey")]
internal sealed record ImportedKey(
    [property: Id(0)] string Key,
    ImmutableArray<byte> Value,
    [property: Id(2)] string? ContentType = null,
    [property: Id(3)] long? ExpiresAt = null)
{
    [Id(1)]
    private readonly byte[]? _bytes = ImmutableCollectionsMarshal.AsArray(Value);

    public ImmutableArray<byte> Value => ImmutableCollectionsMarshal.AsImmutableArray(_bytes);
}

/// <summary>An error if no key was finished, or else a status for each key, in their order.</summary>
[GenerateSerializer, Immutable, Alias("kv.ImportResult")]
internal sealed record ImportResult([property: Id(0)] RequestError? Error, [property: Id(1)] ImmutableArray<ImportStatus> Keys);

[GenerateSerializer, Alias("kv.ImportStatus")]
internal enum ImportStatus
{
    /// <summary>The key failed or was not begun, and must be sent again.</summary>
    Pending,
    Written,
    Unchanged,

    /// <summary>It has another value, which was to stay.</summary>
    Kept,
}
