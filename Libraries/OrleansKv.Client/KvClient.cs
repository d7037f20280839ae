using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Client.Hosting;

namespace OrleansKv.Client;

/// <summary>The client: over HTTP, or through Orleans. Most applications get it as <see cref="IKvClient"/> from <see cref="KvServiceCollectionExtensions"/>.</summary>
public sealed class KvClient : KvClientBase
{
    /// <summary>Makes a client. Nothing is sent before the first request.</summary>
    /// <param name="options">The settings.</param>
    /// <param name="grains">The application's Orleans client; needed when <see cref="KvClientOptions.Orleans"/> is set.</param>
    /// <param name="nodes">Orleans clients by node, for routing over Orleans; null: none, unless the options name gateways.</param>
    /// <param name="logger">Where it logs; null: nowhere.</param>
    /// <param name="time">The clock; null: the system's.</param>
    /// <exception cref="ArgumentException">A setting is out of its bounds, or there is no Orleans client where one is needed.</exception>
    public KvClient(KvClientOptions options, IGrainFactory? grains = null, IKvNodeClients? nodes = null, ILogger<KvClient>? logger = null, TimeProvider? time = null)
        : base(options, TransportComposition.Create(options, grains, nodes, logger ?? NullLogger<KvClient>.Instance), logger, time)
    {
    }
}

/// <summary>
/// Gives an Orleans client for each node, so that requests can be sent to a node of their key: a coordinator runs on the silo that took the call, which is the one whose gateway the
/// client is connected to. Register one among the application's services to route over Orleans; without it the application's one client is used for all.
/// </summary>
public interface IKvNodeClients
{
    /// <summary>The client whose calls come in at a node; null when there is none, or none at the moment. Called for every request: it must not wait.</summary>
    /// <param name="node">The node's name.</param>
    IGrainFactory? Find(string node);
}
