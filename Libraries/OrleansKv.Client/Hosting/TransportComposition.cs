using Microsoft.Extensions.Logging;
using OrleansKv.Client.Http;
using OrleansKv.Client.OverOrleans;
using OrleansKv.Client.Transport;
using OrleansKv.Security;

namespace OrleansKv.Client.Hosting;

/// <summary>Chooses the transport.</summary>
internal static class TransportComposition
{
    /// <exception cref="ArgumentException">A setting is out of its bounds, or there is no Orleans client where one is needed.</exception>
    public static IKvTransport Create(KvClientOptions options, IGrainFactory? grains, IKvNodeClients? nodes, ILogger logger)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        if (options.Orleans is not { } orleans)
            return new HttpTransport(options);
        if (grains is null && orleans.Gateways.Count == 0)
            throw new ArgumentException("KvClientOptions.Orleans is set, but the application has no Orleans client: add one, name the nodes' gateways, or leave it out to use HTTP.", nameof(grains));
        if (grains is not null && (nodes is not null || orleans.Gateways.Count == 0))
        {
            return orleans.Tls is null
                ? new OrleansTransport(grains, nodes, owned: null, options.AccessKey)
                : throw new ArgumentException(
                    "KvClientOptions.Orleans.Tls is set, but the application's own Orleans client is used: "
                    + "call UseKvTls where that is set up, and leave Tls out.",
                    nameof(options));
        }

        if (orleans.Tls is { } tls)
            ClusterTls.Read(tls);
        var clients = new NodeClientHosts(orleans, logger);
        return new OrleansTransport(grains, clients, clients, options.AccessKey);
    }
}
