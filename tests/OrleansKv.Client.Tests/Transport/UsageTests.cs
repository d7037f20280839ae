using OrleansKv.Client.Fixtures;

namespace OrleansKv.Client.Transport;

[Collection(ClientClusters.Name)]
public sealed class UsageTests(ClientCluster cluster) : IClassFixture<ClientCluster>
{
    [Theory]
    [InlineData(Way.Http)]
    [InlineData(Way.Orleans)]
    public async Task A_client_sees_what_a_bucket_holds_and_is_stopped_by_its_quota(Way way)
    {
        await using var client = cluster.Client(way);
        var bucket = $"usage-{way}";
        var properties = await client.GetBucketAsync(bucket);
        properties = properties with { W = properties.N, QuotaBytes = 1000 };
        await client.PutBucketAsync(bucket, properties);
        await client.PutAsync(bucket, "k", new byte[1000]);

        var usage = await client.GetBucketUsageAsync(bucket);
        Assert.True(usage is { Keys: 1, Bytes: > 1000 and < 1200, QuotaBytes: 1000, IsPartial: false });
        Assert.Equivalent(usage, await client.ListBucketUsageAsync().SingleAsync(each => each.Bucket == bucket));
        var refusal = await Assert.ThrowsAsync<KvException>(() => client.PutAsync(bucket, "more", new byte[1]));
        Assert.Equal((507, KvCodes.StoreFull), (refusal.Status, refusal.Code));
        Assert.Contains("quota is 1000", refusal.Message);
        Assert.Equal(400, (await Assert.ThrowsAsync<KvException>(() => client.GetBucketUsageAsync("$states"))).Status);
    }
}
