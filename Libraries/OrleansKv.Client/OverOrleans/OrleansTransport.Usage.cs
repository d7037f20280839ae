using OrleansKv.Membership;
using OrleansKv.Usage;

namespace OrleansKv.Client.OverOrleans;

internal sealed partial class OrleansTransport
{
    public async Task<KvBucketUsage> GetUsageAsync(string address, string bucket, CancellationToken cancellationToken) =>
        UsageOf(await CallAsync(address, (IClusterGrain grain) => grain.GetUsageAsync(bucket), cancellationToken))[0];

    public async Task<KvPage<KvBucketUsage>> ListUsageAsync(string address, string? after, CancellationToken cancellationToken)
    {
        var (names, next) = await ListBucketsAsync(address, after, cancellationToken);
        return new(UsageOf(await CallAsync(address, (IClusterGrain grain) => grain.GetUsageAsync(names), cancellationToken)), next);
    }

    private static KvBucketUsage[] UsageOf(UsageResult result) =>
        result.Error is { } error ? throw CoordinatorErrors.Of(error, 0) : [.. result.Buckets.Select(UsageOf)];

    private static KvBucketUsage UsageOf(BucketUsage usage) =>
        new() { Bucket = usage.Bucket, Keys = usage.Keys, Bytes = usage.Bytes, QuotaBytes = usage.Quota, IsPartial = usage.Partial };
}
