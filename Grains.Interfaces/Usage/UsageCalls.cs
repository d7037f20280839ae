using OrleansKv.Access;

namespace OrleansKv.Usage;

/// <summary>Tells clients how much buckets hold. The same grain as <see cref="IClusterGrain"/>.</summary>
[Alias("kv.IUsageGrain"), DefaultGrainType("cluster")]
internal interface IUsageGrain : IGrainWithIntegerKey
{
    [Alias("Get"), AllowClients(AccessNeed.List)]
    ValueTask<UsageResult> GetAsync(string bucket);

    /// <summary>For a page of the list of buckets. It leaves out those that the caller may not list.</summary>
    [Alias("GetMany"), AllowClients(AccessNeed.Key)]
    ValueTask<UsageResult> GetManyAsync(ImmutableArray<string> buckets);
}

/// <summary>A node's side of counting. Key: the node's name; pinned to it.</summary>
[Alias("kv.INodeUsageGrain")]
internal interface INodeUsageGrain : IGrainWithStringKey
{
    /// <summary>Sums this node's totals of buckets with <paramref name="n"/> replicas over some key ranges.</summary>
    [Alias("Sum"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<RangeSums> SumAsync(ImmutableArray<string> buckets, int n, ImmutableArray<int> ranges);

    /// <summary>A bucket's bytes in the whole cluster. Calls that wait together share their messages.</summary>
    [Alias("CountBytes")]
    ValueTask<long> CountBytesAsync(string bucket);
}

/// <summary>Keys and bytes in the order of the buckets asked for, and the ranges that the node could count.</summary>
[GenerateSerializer, Immutable, Alias("kv.RangeSums")]
internal sealed record RangeSums(
    [property: Id(0)] ImmutableArray<long> Keys,
    [property: Id(1)] ImmutableArray<long> Bytes,
    [property: Id(2)] ImmutableArray<int> Ranges);

/// <summary>What a bucket holds, with each key counted once. Partial figures lack the ranges that no replica could count.</summary>
[GenerateSerializer, Immutable, Alias("kv.BucketUsage")]
internal sealed record BucketUsage(
    [property: Id(0)] string Bucket,
    [property: Id(1)] long Keys,
    [property: Id(2)] long Bytes,
    [property: Id(3)] long? Quota,
    [property: Id(4)] bool Partial);

[GenerateSerializer, Immutable, Alias("kv.UsageResult")]
internal sealed record UsageResult([property: Id(0)] RequestError? Error, [property: Id(1)] ImmutableArray<BucketUsage> Buckets);

/// <summary>Sends calls about usage.</summary>
internal static class UsageCalls
{
    public static ValueTask<UsageResult> GetUsageAsync(this IClusterGrain cluster, string bucket) => Of(cluster).GetAsync(bucket);

    public static ValueTask<UsageResult> GetUsageAsync(this IClusterGrain cluster, ImmutableArray<string> buckets) =>
        Of(cluster).GetManyAsync(buckets);

    private static IUsageGrain Of(IClusterGrain cluster) => cluster as IUsageGrain ?? cluster.AsReference<IUsageGrain>();
}
