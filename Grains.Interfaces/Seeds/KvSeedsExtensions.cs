using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using OrleansKv.Security;

namespace OrleansKv.Seeds;

/// <summary>Connects an Orleans client to a cluster whose nodes use seeds.</summary>
public static class KvSeedsExtensions
{
    internal const int DefaultGatewayPort = 30_000;

    /// <summary>
    /// Has the client find gateways through seed nodes. It follows nodes that come, go or move, and uses only those that it reaches.
    /// </summary>
    /// <param name="client">The client. Its cluster id must be that of the nodes.</param>
    /// <param name="seeds">Some nodes, as <c>host[:port],...</c>. The port is a gateway port, 30000 by default, or a silo port.</param>
    /// <exception cref="ArgumentException">The seeds are not of that form.</exception>
    public static IClientBuilder UseKvSeeds(this IClientBuilder client, string seeds)
    {
        var parsed = Seed.ParseAll(seeds, DefaultGatewayPort, nameof(seeds));
        client.Services.AddSingleton<IGatewayListProvider>(services => new SeedGateways(
            parsed,
            services.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId,
            new AddressWire(services, builder => services.GetService<ClusterTls>()?.AddTo(builder, isServer: false))));
        return client.Configure<GatewayOptions>(static options => options.GatewayListRefreshPeriod = SeedGateways.RefreshPeriod);
    }
}
