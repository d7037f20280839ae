using System.Collections.Concurrent;
using System.IO.Pipelines;

namespace OrleansKv.Node.Hosting;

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

/// <summary>
/// All connections of a silo, through a place where they can be cut. As in a network that loses every packet, nobody is told: what is sent arrives when the cut is mended, unless the connection was
/// given up by then.
/// </summary>
internal sealed class SeverableNetwork
{
    private volatile TaskCompletionSource? _cut;
    private volatile LinkCuts _links = new([], []);

    /// <summary>Completes when there is no cut.</summary>
    public Task Whole => _cut?.Task ?? Task.CompletedTask;

    /// <summary>Takes in the connections of a silo.</summary>
    public void AddTo(ISiloBuilder silo) => silo.Configure<SiloConnectionOptions>(options =>
    {
        options.ConfigureSiloInboundConnection(Add);
        options.ConfigureSiloOutboundConnection(Add);
        options.ConfigureGatewayInboundConnection(Add);
    });

    /// <summary>Lets nothing through any more.</summary>
    public void Cut() => _cut ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Heal() => Interlocked.Exchange(ref _cut, null)?.SetResult();

    /// <summary>
    /// Cuts only what goes to some silo ports or comes from them, and heals all other links. Only the silo that opened a connection knows
    /// the other's port, so both ends of a link must be told.
    /// </summary>
    public void CutLinks(int[] to, int[] from) => Interlocked.Exchange(ref _links, new LinkCuts(to, from)).Replaced.SetResult();

    private void Add(IConnectionBuilder builder) => builder.Use(next => connection =>
    {
        var outside = connection.Transport;
        var (incoming, outgoing) = (new Pipe(), new Pipe());
        connection.Transport = new DuplexPipe(incoming.Reader, outgoing.Writer);
        var port = (connection.RemoteEndPoint as IPEndPoint)?.Port ?? 0;
        _ = CopyAsync(outside.Input, incoming.Writer, links => links.From.Contains(port));
        _ = CopyAsync(outgoing.Reader, outside.Output, links => links.To.Contains(port));
        return next(connection);
    });

    private async Task CopyAsync(PipeReader from, PipeWriter to, Func<LinkCuts, bool> isCut)
    {
        try
        {
            while (true)
            {
                var read = await from.ReadAsync();
                await Whole;
                for (var links = _links; isCut(links); links = _links) await links.Replaced.Task;
                foreach (var part in read.Buffer) await to.WriteAsync(part);
                from.AdvanceTo(read.Buffer.End);
                if (read.IsCompleted || read.IsCanceled) break;
            }
        }
        catch (Exception exception) when (exception is IOException or InvalidOperationException or OperationCanceledException)
        {
            // The connection broke, or was closed on this side: who uses it sees its end.
        }
        finally
        {
            await to.CompleteAsync();
            await from.CompleteAsync();
        }
    }

    private sealed record LinkCuts(int[] To, int[] From)
    {
        public TaskCompletionSource Replaced { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
