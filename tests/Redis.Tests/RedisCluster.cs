using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;

namespace OrleansKv.Redis;

/// <summary>A cluster in this process, with a Redis port on each node. The tests of its collection share one of three nodes.</summary>
public sealed class RedisCluster : IAsyncLifetime
{
    public const string Name = nameof(RedisCluster);

    private int _firstPort;

    /// <summary>The HTTP front door.</summary>
    public string Url => Up.Url;

    /// <summary>Has the administrator's key, and can kill and start nodes.</summary>
    internal UpApplication Up { get; private set; } = null!;

    /// <summary>A key that no other test uses.</summary>
    public static string NewKey() => Guid.NewGuid().ToString("N");

    /// <summary>Nodes count from 0.</summary>
    public int PortOf(int node) => _firstPort + node;

    /// <summary>For StackExchange.Redis. On a busy machine, a first call can outlast its time-outs of 5 seconds.</summary>
    public string ConfigurationOf(int node) => $"127.0.0.1:{PortOf(node)},connectTimeout=60000,syncTimeout=60000";

    public Task<RespClient> ConnectAsync(int node = 0) => RespClient.ConnectAsync(PortOf(node));

    public Task InitializeAsync() => InitializeAsync(3, null);

    public async ValueTask DisposeAsync()
    {
        if (Up is not { } up) return;
        Up = null!;
        await up.DisposeAsync();
    }

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    /// <summary>Starts a cluster of the caller's own.</summary>
    internal static async Task<RedisCluster> StartAsync(int nodes, Func<UpSettings, UpSettings>? configure = null)
    {
        var cluster = new RedisCluster();
        await cluster.InitializeAsync(nodes, configure);
        return cluster;
    }

    private async Task InitializeAsync(int nodes, Func<UpSettings, UpSettings>? configure)
    {
        _firstPort = TestPorts.Free(nodes + 1);
        var settings = new UpSettings(nodes, 0, StoreSettings.Memory);
        settings = configure?.Invoke(settings) ?? settings;
        Up = await UpApplication.StartAsync(settings with { Redis = settings.Redis with { Port = _firstPort } }, CancellationToken.None);
    }
}

[CollectionDefinition(RedisCluster.Name)]
public sealed class RedisClusterUsers : ICollectionFixture<RedisCluster>;
