using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;
using Orleans.Configuration;

namespace OrleansKv.Silo.Nodes;

/// <summary>All connections of a silo, so that they can break at once as they do when a process is killed.</summary>
internal sealed class BreakableConnections
{
    private readonly ConcurrentDictionary<ConnectionContext, bool> _open = new();
    private volatile bool _areBroken;

    /// <summary>Takes in the connections of a silo.</summary>
    public void AddTo(ISiloBuilder silo) => silo.Configure<SiloConnectionOptions>(options =>
    {
        options.ConfigureSiloInboundConnection(Add);
        options.ConfigureSiloOutboundConnection(Add);
        options.ConfigureGatewayInboundConnection(Add);
    });

    /// <summary>Breaks them, and each that is opened later.</summary>
    public void Break()
    {
        _areBroken = true;
        foreach (var connection in _open.Keys) Break(connection);
    }

    /// <summary>A connection through memory would hear of its socket's end only a moment later.</summary>
    private static void Break(ConnectionContext connection)
    {
        connection.Abort();
        connection.Transport.Input.CancelPendingRead();
    }

    private void Add(IConnectionBuilder builder) => builder.Use(next => async connection =>
    {
        _open[connection] = true;
        try
        {
            if (_areBroken) Break(connection);
            await next(connection);
        }
        finally
        {
            _open.TryRemove(connection, out _);
        }
    });
}
