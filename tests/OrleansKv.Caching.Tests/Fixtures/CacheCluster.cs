using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Orleans.TestingHost;
using OrleansKv.Client;
using OrleansKv.Hosting;
using OrleansKv.Ring;
using OrleansKv.Testing.FrontDoors;

namespace OrleansKv.Caching.Fixtures;

/// <summary>Three real nodes with a front door. Their time of day stands still until a test moves it.</summary>
public sealed class CacheCluster : IAsyncLifetime
{
    private const int Members = 3;
    private readonly StoppedTime _time = new();
    private readonly List<ServiceProvider> _hosts = [];
    private InProcessTestCluster _cluster = null!;
    private FrontDoor _door = null!;

    /// <summary>The time as the cluster has it.</summary>
    public DateTimeOffset Now => _time.GetUtcNow();

    /// <summary>A client of the cluster, for looking behind the cache.</summary>
    public KvClient Client { get; private set; } = null!;

    public Uri Url => _door.Url;

    public void Pass(TimeSpan time) => _time.Pass(time);

    public async Task InitializeAsync()
    {
        var options = new KvNodeOptions { Members = [.. Enumerable.Range(0, Members).Select(static i => new RingMember($"Silo_{i}", 1, $"zone-{i}"))] };
        var builder = new InProcessTestClusterBuilder(Members);
        builder.ConfigureSilo((_, silo) =>
        {
            silo.Services.AddSingleton<TimeProvider>(_time);
            silo.AddOrleansKv(options);
        });
        _cluster = builder.Build();
        await _cluster.DeployAsync();
        _door = await FrontDoor.StartAsync(_cluster.Client);
        Client = new KvClient(new KvClientOptions { Endpoints = [_door.Url] });
        await Eventually.TrueAsync(async () => (await Client.GetAsync("warm", "up")).IsFound is false, "the cluster answers");
    }

    /// <summary>Adds a client and a cache as an application does, with more patience than a busy test machine needs.</summary>
    public void Configure(IServiceCollection services, Func<KvCacheOptions, KvCacheOptions>? configure = null, bool overOrleans = false)
    {
        if (overOrleans)
            services.AddSingleton<IGrainFactory>(_cluster.Client);
        services.AddOrleansKv(options => overOrleans ? options with { Orleans = new KvOrleansOptions() } : options with { Endpoints = [_door.Url] });
        services.AddOrleansKvCache(options => (configure?.Invoke(options) ?? options) with { Timeout = TimeSpan.FromSeconds(30), ThrowOnFailure = true });
    }

    /// <summary>The cache of a host of its own, whose clock is wrong by some time.</summary>
    public IBufferDistributedCache Host(TimeSpan wrongBy = default, Func<KvCacheOptions, KvCacheOptions>? configure = null, bool overOrleans = false)
    {
        var services = new ServiceCollection();
        services.AddSingleton<TimeProvider>(new ShiftedTime { Shift = Now - DateTimeOffset.UtcNow + wrongBy });
        Configure(services, configure, overOrleans);
        var host = services.BuildServiceProvider();
        _hosts.Add(host);
        return (IBufferDistributedCache)host.GetRequiredService<IDistributedCache>();
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
            await host.DisposeAsync();
        await Client.DisposeAsync();
        await _door.DisposeAsync();
        await _cluster.StopAllSilosAsync();
        await _cluster.DisposeAsync();
    }

    /// <summary>Timers still run by the machine's clock.</summary>
    private sealed class StoppedTime : TimeProvider
    {
        private long _milliseconds = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

        public void Pass(TimeSpan time) => Interlocked.Add(ref _milliseconds, (long)time.TotalMilliseconds);

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(Interlocked.Read(ref _milliseconds));
    }
}

/// <summary>One cluster for all tests that need one; they run one after the other.</summary>
[CollectionDefinition(Name)]
public sealed class CacheClusterTests : ICollectionFixture<CacheCluster>
{
    public const string Name = nameof(CacheClusterTests);
}
