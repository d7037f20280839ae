using System.Collections.Concurrent;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Orleans.Configuration;

namespace OrleansKv.Silo.Up;

/// <summary>
/// Carries the messages between the silos of one process through memory, which saves the system calls. Silos still connect by a socket:
/// it tells both ends when the connection closes. Every silo of the cluster must use the same instance. Clients keep to their sockets.
/// </summary>
internal sealed class MemoryLinks
{
    /// <summary>As with Orleans' sockets, a writer never waits. Its thread reads at once: the reader only hands messages on.</summary>
    private static readonly PipeOptions Options =
        new(readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false);

    private readonly ConcurrentDictionary<(EndPoint? Caller, EndPoint? Listener), (Pipe There, Pipe Back)> _links = new();

    /// <summary>Takes in a silo's connections to other silos.</summary>
    public void AddTo(ISiloBuilder silo) => silo.Configure<SiloConnectionOptions>(options =>
    {
        options.ConfigureSiloOutboundConnection(builder => builder.Use(next => connection => RunAsync(connection, next, isCaller: true)));
        options.ConfigureSiloInboundConnection(builder => builder.Use(next => connection => RunAsync(connection, next, isCaller: false)));
    });

    /// <summary>Runs one end of a connection. Both ends know the two addresses, and find their link by them.</summary>
    internal async Task RunAsync(ConnectionContext connection, ConnectionDelegate next, bool isCaller)
    {
        var (own, other) = (connection.LocalEndPoint, connection.RemoteEndPoint);
        var addresses = isCaller ? (own, other) : (other, own);
        var link = _links.GetOrAdd(addresses, static _ => (new Pipe(Options), new Pipe(Options)));
        var ends = isCaller ? new DuplexPipe(link.Back.Reader, link.There.Writer) : new DuplexPipe(link.There.Reader, link.Back.Writer);
        _ = WatchAsync(connection.Transport, ends.Input);
        connection.Transport = ends;
        try
        {
            await next(connection);
        }
        finally
        {
            _links.TryRemove(KeyValuePair.Create(addresses, link));
        }
    }

    /// <summary>Nothing comes through the socket: its read ends when the connection does. The link's read must end with it.</summary>
    private static async Task WatchAsync(IDuplexPipe socket, PipeReader link)
    {
        try
        {
            await socket.Input.ReadAsync();
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            // The connection broke. The silo sees that as the end of its read.
        }
        finally
        {
            link.CancelPendingRead();
            await socket.Input.CompleteAsync();
            await socket.Output.CompleteAsync();
        }
    }
}
