using Microsoft.Extensions.Diagnostics.HealthChecks;
using OrleansKv.Client;

namespace OrleansKv.AspNetCore.Health;

/// <summary>What health checks leave in the store. No node of this cluster dies: that could make any write unsure.</summary>
public sealed class HealthKeyTests(WebCluster cluster) : IClassFixture<WebCluster>
{
    private const string Bucket = "orleanskv-health";

    [Fact]
    public async Task A_check_whose_answer_is_lost_leaves_two_values_and_the_next_check_replaces_both()
    {
        var writes = 0;
        var options = new KvClientOptions { CreateHttpHandler = () => new LosesAnswer(() => Interlocked.Increment(ref writes) == 1) };
        await using var client = new KvClient(cluster.Options(options));
        await using var services = HealthCheckTests.Checking(client);

        Assert.Equal(HealthStatus.Healthy, await HealthCheckTests.CheckAsync(services));
        Assert.Equal([Bucket], await client.ListBucketsAsync().ToListAsync());
        var key = Assert.Single(await client.ListKeysAsync(Bucket).ToListAsync());
        Assert.Equal(2, (await client.GetAsync(Bucket, key)).Siblings.Length);

        Assert.Equal(HealthStatus.Healthy, await HealthCheckTests.CheckAsync(services));
        Assert.Equal([key], await client.ListKeysAsync(Bucket).ToListAsync());
        var value = Assert.Single((await client.GetAsync(Bucket, key)).Siblings);
        Assert.InRange(value.ExpiresAt!.Value - DateTimeOffset.UtcNow, TimeSpan.Zero, TimeSpan.FromMinutes(10));
    }
}
