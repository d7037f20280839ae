using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Testing;

namespace OrleansKv.GrainStorage;

/// <summary>Three nodes with grain storage in their silos, and storages that reach them from outside.</summary>
public sealed class StorageCluster : IAsyncLifetime
{
    /// <summary>The name of the storage with a linearizable bucket, and of that bucket.</summary>
    public const string New = "new";

    private readonly List<IAsyncDisposable> _clients = [];

    public KvTestCluster Kv { get; private set; } = null!;

    /// <summary>The default storage has the strong bucket of an earlier release. The other one makes its own.</summary>
    public async Task InitializeAsync()
    {
        Kv = await KvTestCluster.StartAsync(new KvTestClusterOptions
        {
            Http = true,
            ConfigureSilo = static (_, silo) => silo
                .AddOrleansKvGrainStorageAsDefault(static options => options.AllowStrongBucket = true)
                .AddOrleansKvGrainStorage(New, static options => options.Bucket = New),
        });
        await MakeStrongAsync(Kv.Client);
    }

    public static async Task MakeStrongAsync(IKvClient client) =>
        await client.PutBucketAsync("grain-state", await client.GetBucketAsync("grain-state") with { Consistency = KvConsistency.Strong });

    public string ServiceId => Kv.ServicesOf("node-1").GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;

    /// <summary>The storage in a node's silo.</summary>
    public IGrainStorage StorageOf(string node, string name = "Default") =>
        Kv.ServicesOf(node).GetRequiredKeyedService<IGrainStorage>(name);

    /// <summary>A storage of an application that is no node, over HTTP.</summary>
    public IGrainStorage OverHttp(Func<KvClientOptions, KvClientOptions>? configure = null, string name = "Default")
    {
        var options = new KvClientOptions { Endpoints = [.. Kv.Urls.Values], RetryDelay = TimeSpan.FromMilliseconds(1) };
        var client = new KvClient(configure?.Invoke(options) ?? options);
        _clients.Add(client);
        // What a silo offers: its serializers, and its service id.
        return new SiloServices(Kv.ServicesOf("node-1"), client).CreateStorage(name);
    }

    public async Task DisposeAsync()
    {
        foreach (var client in _clients)
            await client.DisposeAsync();
        await Kv.DisposeAsync();
    }

    /// <summary>The services of a silo, but for the client.</summary>
    private sealed class SiloServices(IServiceProvider silo, IKvClient client) : IServiceProvider
    {
        public IGrainStorage CreateStorage(string name) => KvGrainStorageHostingExtensions.Create(this, name);

        public object? GetService(Type serviceType) => serviceType == typeof(IKvClient) ? client : silo.GetService(serviceType);
    }
}
