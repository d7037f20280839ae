using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using OrleansKv.Client;

namespace OrleansKv.AspNetCore.Health;

public sealed class FeatureHealthTests(WebCluster cluster) : IClassFixture<WebCluster>
{
    [Theory]
    [InlineData("The grain storage 'Default'", "GET .*/grain-state$", 403)]
    [InlineData("The grain storage 'Default'", "PUT .*/grain-state/keys", 409)]
    [InlineData("Cache invalidation", "/changes", 403)]
    [InlineData("Cache invalidation", "/changes", 503)]
    [InlineData("The cache", "DELETE .*/cache/keys", 403)]
    [InlineData("The output cache", "PUT .*/output-cache/keys", 403)]
    [InlineData("Data protection", "/data-protection-keys/keys(?!/)", 403)]
    public async Task An_application_is_unhealthy_while_one_of_its_features_is_refused(string feature, string requests, int status)
    {
        var network = new Refuses((HttpStatusCode)status) { Requests = requests };
        var services = Silo(null).AddOrleansKvCache().AddOrleansKvOutputCache()
            .AddOrleansKvHttp(options => cluster.Options(options) with { CreateHttpHandler = () => network, MaxRetries = 0 });
        services.AddHybridCache();
        services.AddOrleansKvCacheInvalidation().AddDataProtection().PersistKeysToOrleansKv();
        await using var app = services.AddHealthChecks().AddOrleansKv().Services.BuildServiceProvider();

        var entry = (await app.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["orleanskv"];
        Assert.Equal(HealthStatus.Unhealthy, entry.Status);
        Assert.Equal($"{feature} does not work: The server answered {status} without saying why.", entry.Description);

        network.Requests = null;
        await Eventually.TrueAsync(async () => await HealthCheckTests.CheckAsync(app) == HealthStatus.Healthy, "it is healthy again");
        Assert.Empty(await cluster.Client.ListKeysAsync("grain-state").ToListAsync());
        Assert.Empty(await cluster.Client.ListKeysAsync("cache").ToListAsync());
    }

    [Theory]
    [InlineData(false, "orleanskv")]
    [InlineData(true, "states")]
    public async Task A_feature_belongs_to_the_check_of_its_client_if_there_is_one(bool hasOwnCheck, string failing)
    {
        var network = new Refuses(HttpStatusCode.Forbidden) { Requests = "grain-state" };
        var checks = Silo("states").AddOrleansKvHttp(cluster.Options)
            .AddOrleansKvHttp("states", options => cluster.Options(options) with { CreateHttpHandler = () => network })
            .AddHealthChecks().AddOrleansKv();
        if (hasOwnCheck) checks.AddOrleansKv("states", client: "states");
        await using var app = checks.Services.BuildServiceProvider();
        var report = await app.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(failing, Assert.Single(report.Entries, static entry => entry.Value.Status != HealthStatus.Healthy).Key);
    }

    [Fact]
    public async Task A_new_cache_is_healthy_at_once_and_unhealthy_when_only_its_watch_is_refused()
    {
        var network = new Refuses(HttpStatusCode.Forbidden);
        var services = new ServiceCollection().AddOrleansKvCache(static options => options with { Bucket = "new", KeyPrefix = "app" })
            .AddOrleansKvHttp(options => cluster.Options(options) with { CreateHttpHandler = () => network });
        services.AddHybridCache();
        await using var app = services.AddOrleansKvCacheInvalidation().AddHealthChecks().AddOrleansKv().Services.BuildServiceProvider();
        Assert.Equal(HealthStatus.Healthy, await HealthCheckTests.CheckAsync(app));

        network.Requests = "/changes.*prefix=app";
        await cluster.Client.PutAsync("new", "app-wakes-the-watch", default);
        await Eventually.TrueAsync(async () => await HealthCheckTests.CheckAsync(app) == HealthStatus.Unhealthy, "it is unhealthy");
    }

    private static IServiceCollection Silo(string? client) => new ServiceCollection().AddLogging()
        .AddOrleans(silo => silo.UseLocalhostClustering().AddOrleansKvGrainStorageAsDefault(options => options.Client = client));

    private sealed class Refuses(HttpStatusCode status) : DelegatingHandler(new SocketsHttpHandler())
    {
        public string? Requests { get; set; }

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Requests is { } pattern && Regex.IsMatch($"{request.Method} {request.RequestUri!.PathAndQuery}", pattern)
                ? Task.FromResult(new HttpResponseMessage(status))
                : base.SendAsync(request, cancellationToken);
    }
}
