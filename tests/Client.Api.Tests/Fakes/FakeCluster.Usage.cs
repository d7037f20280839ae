using System.Collections.Immutable;
using OrleansKv.Usage;

namespace OrleansKv.Client.Api.Fakes;

/// <summary>Gives every bucket the same figures.</summary>
public sealed partial class FakeCluster : IUsageGrain
{
    ValueTask<UsageResult> IUsageGrain.GetAsync(string bucket) => ((IUsageGrain)this).GetManyAsync([bucket]);

    async ValueTask<UsageResult> IUsageGrain.GetManyAsync(ImmutableArray<string> buckets) => new(
        Fault is null ? null : await Fault(CancellationToken.None),
        [.. buckets.Select(static bucket => new BucketUsage(bucket, 1, 100, null, Partial: false))]);
}
