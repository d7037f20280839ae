using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using OrleansKv.Client;

namespace OrleansKv.AspNetCore.Health;

public sealed class HealthCheckTests(WebCluster cluster) : IClassFixture<WebCluster>
{
    [Fact]
    public async Task The_store_is_healthy_as_long_as_a_quorum_answers()
    {
        await using var client = new KvClient(cluster.Options(new KvClientOptions { MaxRetries = 2 }));
        await using var services = Checking(client);
        Assert.Equal(HealthStatus.Healthy, await CheckAsync(services));
        await cluster.DoAsync("kill", "node-3");
        Assert.Equal(HealthStatus.Healthy, await CheckAsync(services));
        await cluster.DoAsync("kill", "node-2");
        Assert.Equal(HealthStatus.Unhealthy, await CheckAsync(services));

        await cluster.DoAsync("restart", "node-2");
        await cluster.DoAsync("restart", "node-3");
        await Eventually.TrueAsync(async () => await CheckAsync(services) == HealthStatus.Healthy, "it is healthy again");
    }

    [Fact]
    public async Task It_takes_the_usual_parameters_and_the_name_of_a_client()
    {
        await using var away = new KvClient(new KvClientOptions { MaxRetries = 0, CreateHttpHandler = static () => new Away() });
        await using var services = new ServiceCollection().AddLogging().AddKeyedSingleton<IKvClient>("orders", away)
            .AddHealthChecks().AddOrleansKv("orders store", HealthStatus.Degraded, ["ready"], TimeSpan.FromSeconds(5), "orders")
            .Services.BuildServiceProvider();
        var report = await services.GetRequiredService<HealthCheckService>().CheckHealthAsync(
            static check => check.Tags.Contains("ready") && check.Timeout == TimeSpan.FromSeconds(5));
        var (name, entry) = Assert.Single(report.Entries);
        Assert.Equal(("orders store", HealthStatus.Degraded), (name, entry.Status));
        Assert.IsType<KvException>(entry.Exception);
    }

    internal static ServiceProvider Checking(IKvClient client) =>
        new ServiceCollection().AddLogging().AddSingleton(client).AddHealthChecks().AddOrleansKv().Services.BuildServiceProvider();

    internal static async Task<HealthStatus> CheckAsync(IServiceProvider services) =>
        (await services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status;

    private sealed class Away : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            throw new HttpRequestException(HttpRequestError.ConnectionError);
    }
}
