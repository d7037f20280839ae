using Microsoft.Extensions.DependencyInjection;

namespace OrleansKv.Client.Hosting;

/// <summary>The grain storage finds this class by its name.</summary>
internal sealed class OrleansClients : IOrleansClients
{
    public IServiceCollection Add(IServiceCollection services, string name) => services.AddOrleansKv(name);

    public IKvClient CreateOwn(IServiceProvider silo)
    {
        // Nobody can configure this client, so only the node's limit applies.
        var options = new KvClientOptions { Orleans = new KvOrleansOptions(), MaxValueBytes = 64 << 20 };
        return new KvClient(options, silo.GetRequiredService<IGrainFactory>(), time: silo.GetRequiredService<TimeProvider>());
    }
}
