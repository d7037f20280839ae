using Microsoft.Extensions.DependencyInjection;

namespace OrleansKv.Client.Hosting;

/// <summary>What the package OrleansKv.Client offers to the grain storage, which must also work without it.</summary>
internal interface IOrleansClients
{
    /// <summary>Adds a named client that can go over HTTP or Orleans.</summary>
    IServiceCollection Add(IServiceCollection services, string name);

    /// <summary>A client through the silo's own grains. It owns no connections, so nobody has to dispose of it.</summary>
    IKvClient CreateOwn(IServiceProvider silo);
}
