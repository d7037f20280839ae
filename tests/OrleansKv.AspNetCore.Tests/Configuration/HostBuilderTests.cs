using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using OrleansKv.AspNetCore.Telemetry;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Testing;

namespace OrleansKv.AspNetCore.Configuration;

/// <summary>These also cover the source-generated binder, which AddOrleansKvClient uses.</summary>
public sealed class HostBuilderTests
{
    [Theory]
    [InlineData("ConnectionStrings:kv=http://a OrleansKv:Clients:kv:Endpoints=http://b")]
    [InlineData("OrleansKv:Clients:kv:Endpoints=http://a OrleansKv:Client:ConnectionString=http://b")]
    [InlineData("OrleansKv:Client:Endpoints:0=http://a Services:kv:http:0=http://b")]
    [InlineData("ConnectionStrings:kv=https+http://store Services:store:http:0=http://a")]
    [InlineData("Services:kv:http:0=http://a")]
    public async Task The_most_specific_address_is_used(string settings)
    {
        using var app = new Application($"{settings} ConnectionStrings:orders=http://c");
        app.Builder.AddOrleansKvClient("kv").AddKeyedOrleansKvClient("orders", static options => options.MaxRetries = 3);
        Assert.Equal(("http://a", "http://c"), (await app.ReachedAsync(), await app.ReachedAsync("orders")));
        Assert.Equal((int.MaxValue, 3), (app.Options().MaxRetries, app.Options("orders").MaxRetries));
    }

    [Theory]
    [InlineData("ConnectionStrings:kv=http://a", true)]
    [InlineData("ConnectionStrings:kv=Endpoints=http://a;DiscoverNodes=false", false)]
    [InlineData("ConnectionStrings:kv=http://a OrleansKv:Client:DiscoverNodes=false", false)]
    public void Nodes_are_discovered_unless_that_is_turned_off(string settings, bool discovers)
    {
        using var app = new Application(settings);
        app.Builder.AddOrleansKvClient("kv");
        Assert.Equal(discovers, app.Options().DiscoverNodes);
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_cache_with_one_endpoint_outlives_the_node_of_that_endpoint()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { Http = true });
        var (builder, log) = (Host.CreateEmptyApplicationBuilder(null), new RecordingLogger());
        builder.Configuration["ConnectionStrings:kv"] = $"Endpoints={cluster.Urls["node-1"]};RingRefresh=00:00:00.2";
        builder.AddOrleansKvClient("kv").Logging.AddProvider(log);
        builder.Services.AddOrleansKvCache(static options => options with { ThrowOnFailure = true, Timeout = TimeSpan.FromSeconds(30) });
        using var host = builder.Build();
        var cache = host.Services.GetRequiredService<IDistributedCache>();
        await cache.SetStringAsync("k", "v");
        await Eventually.TrueAsync(
            async () => await cache.GetStringAsync("k") == "v"
                && log.Entries.Where(static entry => entry.Event.Id == 6012).DistinctBy(static entry => entry.Message).Count() == 3,
            "all nodes are discovered");

        await cluster.KillAsync("node-1");
        Assert.Equal("v", await cache.GetStringAsync("k"));
    }

    [Fact]
    public async Task A_missing_connection_string_is_named_and_a_second_one_is_refused()
    {
        using var app = new Application("ConnectionStrings:other=http://a");
        app.Builder.AddOrleansKvClient("kv");
        Assert.Throws<InvalidOperationException>(() => app.Builder.AddOrleansKvClient("other"));
        Assert.Contains("ConnectionStrings:kv", await app.StartErrorAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Nothing")]
    [InlineData("HealthChecks")]
    [InlineData("Tracing")]
    [InlineData("Metrics")]
    public async Task Health_check_traces_and_metrics_are_on_unless_disabled(string disabled)
    {
        using var app = new Application($"ConnectionStrings:kv=http://a OrleansKv:Client:Disable{disabled}=true");
        var (spans, metrics) = (new InstrumentationTests.Kept<System.Diagnostics.Activity>(), new InstrumentationTests.Kept<Metric>());
        app.Builder.AddOrleansKvClient("kv").AddOrleansKvClient("kv");
        app.Services.AddOpenTelemetry()
            .WithTracing(tracing => tracing.AddProcessor(new SimpleActivityExportProcessor(spans)))
            .WithMetrics(meters => meters.AddReader(new BaseExportingMetricReader(metrics)));
        await app.Host.StartAsync();
        await app.ReachedAsync();
        app.Host.Services.GetRequiredService<MeterProvider>().ForceFlush();

        var checks = app.Host.Services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations;
        Assert.Equal(disabled == "HealthChecks" ? 0 : 1, checks.Count);
        Assert.Equal((disabled == "Tracing", disabled == "Metrics"), (spans.Items.IsEmpty, metrics.Items.IsEmpty));
    }
}
