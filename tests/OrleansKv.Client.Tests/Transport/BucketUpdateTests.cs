using OrleansKv.Client.Buckets;
using OrleansKv.Client.Fixtures;

namespace OrleansKv.Client.Transport;

[Collection(ClientClusters.Name)]
public sealed class BucketUpdateTests(ClientCluster cluster) : IClassFixture<ClientCluster>
{
    [Theory]
    [InlineData(Way.Http)]
    [InlineData(Way.Orleans)]
    public async Task Concurrent_updates_of_a_bucket_each_count_once(Way way)
    {
        await using var client = cluster.Client(way);
        var bucket = $"updated-{way}";
        var first = await client.UpdateBucketAsync(bucket, static found => found with { QuotaBytes = 100, Changes = true });
        await Task.WhenAll(Enumerable.Range(0, 6).Select(
            _ => client.UpdateBucketAsync(bucket, static found => found with { QuotaBytes = found.QuotaBytes + 1 })));
        Assert.Equal(first with { QuotaBytes = 106 }, await client.GetBucketAsync(bucket));
        var last = await client.UpdateBucketAsync(bucket, static found => found with { QuotaBytes = null, Changes = false });
        Assert.Equal(await client.GetBucketAsync("unused"), last);
    }

    [Fact]
    public async Task A_package_keeps_the_quota_the_feed_and_a_larger_quorum()
    {
        await using var client = cluster.Client(Way.Http);
        var own = await client.UpdateBucketAsync("cache", static found => found with { R = 1, W = 3, QuotaBytes = 100, Changes = true });
        await new PackageBucket(client, "cache", static found => found with { Conflict = KvConflict.LastWriteWins }).PrepareAsync(default);
        Assert.Equal(own with { R = default, Conflict = KvConflict.LastWriteWins }, await client.GetBucketAsync("cache"));
    }
}
