using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Orleans.Configuration;

namespace OrleansKv.Testing.Faults;

/// <summary>The connections of the nodes, with what is wrong with them.</summary>
internal sealed class TestNetwork
{
    private readonly ConcurrentDictionary<int, string> _nodes = new();
    private readonly ConcurrentDictionary<(string, string), NetworkLink> _links = new();
    private readonly ConcurrentDictionary<ConnectionContext, string> _clients = new();
    private volatile ImmutableHashSet<string> _cutOff = [];

    /// <summary>Takes in a silo.</summary>
    /// <param name="silo">The silo.</param>
    /// <param name="node">Its node's name.</param>
    /// <param name="port">The port at which the others reach it.</param>
    public void Add(ISiloBuilder silo, string node, int port)
    {
        _nodes[port] = node;
        silo.Configure<SiloConnectionOptions>(options =>
        {
            // One of two silos makes the connection between them, and it is enough to hold it there.
            options.ConfigureSiloOutboundConnection(builder => builder.Use(next => connection =>
            {
                if (connection.RemoteEndPoint is IPEndPoint remote && _nodes.TryGetValue(remote.Port, out var other))
                    connection.Transport = new HeldPipe(connection.Transport, LinkOf(node, other), connection.ConnectionClosed);
                return next(connection);
            }));
            options.ConfigureGatewayInboundConnection(builder => builder.Use(next => async connection =>
            {
                _clients[connection] = node;
                try
                {
                    if (_cutOff.Contains(node))
                        connection.Abort();
                    await next(connection);
                }
                finally
                {
                    _clients.TryRemove(connection, out _);
                }
            }));
        });
    }

    /// <summary>
    /// Lets nothing through between some nodes and all others, and breaks their clients' connections, so that these go elsewhere.
    /// </summary>
    public void Cut(ImmutableHashSet<string> nodes)
    {
        foreach (var other in _nodes.Values.Except(nodes))
            foreach (var node in nodes) LinkOf(node, other).Cut();
        _cutOff = _cutOff.Union(nodes);
        foreach (var (connection, node) in _clients)
        {
            if (nodes.Contains(node))
                connection.Abort();
        }
    }

    /// <summary>Delays all that a node and the others send each other.</summary>
    public void Slow(string node, TimeSpan delay)
    {
        foreach (var other in _nodes.Values.Except([node])) LinkOf(node, other).Delay = delay;
    }

    /// <summary>Ends all of that.</summary>
    public void Heal()
    {
        _cutOff = [];
        foreach (var (_, link) in _links)
            link.Heal();
    }

    private NetworkLink LinkOf(string one, string other) =>
        _links.GetOrAdd(string.CompareOrdinal(one, other) < 0 ? (one, other) : (other, one), static _ => new NetworkLink());
}
