using System.Reflection;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Redis.Commands.Values;
using StackExchange.Redis;

namespace OrleansKv.Redis.Clients;

/// <summary>Two applications, each at another node.</summary>
[Collection(RedisCluster.Name)]
public sealed class MicrosoftProviderTests(RedisCluster cluster) : IAsyncLifetime
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly byte[] Bytes = [0, 255, 13, 10];

    private readonly List<ServiceProvider> _apps = [];

    private IDatabase Database => Both<ConnectionMultiplexer>().One.GetDatabase();

    public async Task InitializeAsync()
    {
        foreach (var address in Enumerable.Range(0, 2).Select(cluster.ConfigurationOf))
        {
            var redis = await ConnectionMultiplexer.ConnectAsync(address);
            var services = new ServiceCollection().AddLogging().AddSingleton(redis)
                .AddStackExchangeRedisCache(options => options.Configuration = address)
                .AddStackExchangeRedisOutputCache(options => options.Configuration = address);
            services.AddDataProtection().SetApplicationName("shop").PersistKeysToStackExchangeRedis(redis, "key-ring");
            _apps.Add(services.BuildServiceProvider());
        }
    }

    public async Task DisposeAsync()
    {
        foreach (var app in _apps)
        {
            await app.GetRequiredService<ConnectionMultiplexer>().DisposeAsync();
            await app.DisposeAsync();
        }
    }

    [Fact]
    public async Task The_distributed_cache_stores_slides_and_removes()
    {
        var (one, other) = Both<IDistributedCache>();
        await one.SetAsync("cached", Bytes, new DistributedCacheEntryOptions { SlidingExpiration = 2 * Hour });
        Assert.True(await Database.KeyExpireAsync("cached", Hour, ExpireWhen.HasExpiry));

        Assert.Equal(Bytes, await other.GetAsync("cached"));
        Assert.True(await Database.KeyTimeToLiveAsync("cached") > Hour);
        await other.RemoveAsync("cached");
        Assert.Null(await one.GetAsync("cached"));
    }

    [Fact]
    public async Task The_output_cache_evicts_by_tag_and_cleans_up_its_tags()
    {
        var (one, other) = Both<IOutputCacheStore>();
        await one.SetAsync("/tea", Bytes, ["drinks"], Hour, default);
        await one.SetAsync("/pie", Bytes, ["food"], Hour, default);
        // The provider does not wait for the replies to all its writes.
        await Eventually.TrueAsync(async () => await Database.KeyExistsAsync(["__MSOCT_drinks", "__MSOCT_food"]) == 2, "tags are stored");
        Assert.Equal(Bytes, await other.GetAsync("/tea", default));

        await other.EvictByTagAsync("drinks", default);
        Assert.Null(await other.GetAsync("/tea", default));
        Assert.Equal(Bytes, await other.GetAsync("/pie", default));

        // Its own timer would take five minutes.
        var cleanUp = one.GetType().GetMethod("ExecuteGarbageCollectionAsync", BindingFlags.Instance | BindingFlags.NonPublic)!;
        Assert.Equal(2, await (ValueTask<long?>)cleanUp.Invoke(one, [long.MaxValue, CancellationToken.None])!);
        await Eventually.TrueAsync(async () => await Database.KeyExistsAsync(["__MSOCT", "__MSOCT_food"]) == 0, "tags are gone");
    }

    [Fact]
    public async Task Data_protection_shares_its_key_ring()
    {
        var (one, other) = Both<IDataProtectionProvider>();
        var cookie = one.CreateProtector("cookies").Protect("ada");
        Assert.Equal("ada", other.CreateProtector("cookies").Unprotect(cookie));
        Assert.Equal(1, await Database.ListLengthAsync("key-ring"));
    }

    private (T One, T Other) Both<T>() where T : notnull => (_apps[0].GetRequiredService<T>(), _apps[1].GetRequiredService<T>());
}
