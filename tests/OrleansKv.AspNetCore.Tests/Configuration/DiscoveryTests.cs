using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Client;

namespace OrleansKv.AspNetCore.Configuration;

public sealed class DiscoveryTests
{
    [Theory]
    [InlineData("https+http://kv Services:kv:http:0=http://a:1 Services:kv:http:1=http://b:2", "http://a:1 http://b:2")]
    [InlineData("https+http://kv Services:kv:http:0=http://a:1 Services:kv:https:0=https://b:2", "https://b:2")]
    [InlineData("https+http://kv Services:kv:http:0=http://down:1 Services:kv:http:1=http://b:2", "http://b:2")]
    [InlineData("http://kv/path Services:kv:http:0=a:1 Services:kv:http:1=[::2]:2", "http://[::2]:2/path http://a:1/path")]
    [InlineData("http://_api.kv,http://b:2 Services:kv:api=http://a:1", "http://a:1 http://b:2")]
    [InlineData("http://kv", "http://kv")]
    [InlineData("https+http://kv:8443", "https://kv:8443")]
    public async Task A_service_name_stands_for_all_its_addresses(string settings, string expected)
    {
        using var app = new Application($"Kv:Endpoints={settings}");
        app.Services.AddOrleansKv().Configure<KvClientOptions>(app.Section).AddServiceDiscovery();
        Assert.Equal(expected, await app.ReachedAsync());
    }

    [Fact]
    public async Task The_client_follows_a_service_that_appears_and_moves()
    {
        using var app = new Application("Kv:Endpoints=https+http://kv");
        app.Builder.Configuration.AddInMemoryCollection();
        app.Services.AddOrleansKvHttp().Configure<KvClientOptions>(app.Section).AddConfigurationServiceEndpointProvider();
        var failure = await Assert.ThrowsAsync<KvException>(() => app.ReachedAsync());
        Assert.Equal((KvCodes.ClusterUnavailable, true), (failure.Code, failure.IsCertainlyUndone));

        foreach (var address in new[] { "http://a:1", "http://b:2" })
        {
            app.Builder.Configuration["Services:kv:http:0"] = address;
            ((IConfigurationRoot)app.Builder.Configuration).Reload();
            await Eventually.TrueAsync(async () => await app.ReachedAsync() == address, $"it uses {address}");
        }
    }

    [Fact]
    public void A_service_name_without_discovery_says_what_to_add() => Assert.Contains(
        "AddServiceDiscovery",
        Assert.Throws<ArgumentException>(static () => new KvHttpClient(new() { ConnectionString = "https+http://kv" })).Message,
        StringComparison.Ordinal);
}
