using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.IO.Pipelines;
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

/// <summary>
/// The way between two nodes. As in a network that loses every packet, nobody is told of a cut: what was sent arrives when it is mended.
/// </summary>
internal sealed class NetworkLink
{
    private volatile TaskCompletionSource? _cut;
    private long _delay;

    /// <summary>How much later everything arrives.</summary>
    public TimeSpan Delay
    {
        get => new(Interlocked.Read(ref _delay));
        set => Interlocked.Exchange(ref _delay, value.Ticks);
    }

    /// <summary>Lets nothing through any more.</summary>
    public void Cut() => _cut ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Lets everything through at once again.</summary>
    public void Heal()
    {
        Delay = TimeSpan.Zero;
        Interlocked.Exchange(ref _cut, null)?.SetResult();
    }

    /// <summary>Completes when what is sent now arrives, or its connection has ended.</summary>
    public ValueTask PassAsync(CancellationToken connectionClosed) =>
        _cut is null && Delay == TimeSpan.Zero ? ValueTask.CompletedTask : new ValueTask(WaitAsync(connectionClosed));

    private async Task WaitAsync(CancellationToken connectionClosed)
    {
        await Task.Delay(Delay, connectionClosed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (_cut is { } cut && !connectionClosed.IsCancellationRequested)
            await cut.Task.WaitAsync(connectionClosed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}

/// <summary>Both ends of a connection, whose bytes are held as long as the way between its nodes says. Nothing is copied.</summary>
internal sealed class HeldPipe(IDuplexPipe pipe, NetworkLink link, CancellationToken connectionClosed) : IDuplexPipe
{
    public PipeReader Input { get; } = new HeldReader(pipe.Input, link, connectionClosed);

    public PipeWriter Output { get; } = new HeldWriter(pipe.Output, link, connectionClosed);

    private sealed class HeldReader(PipeReader reader, NetworkLink link, CancellationToken connectionClosed) : DelegatingPipeReader(reader)
    {
        public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            var result = await base.ReadAsync(cancellationToken);
            await link.PassAsync(connectionClosed);
            return result;
        }

        /// <summary>Whoever gets nothing here waits for it with <see cref="ReadAsync"/>.</summary>
        public override bool TryRead(out ReadResult result)
        {
            result = default;
            return false;
        }
    }

    private sealed class HeldWriter(PipeWriter writer, NetworkLink link, CancellationToken connectionClosed) : PipeWriter
    {
        public override async ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
        {
            await link.PassAsync(connectionClosed);
            return await writer.FlushAsync(cancellationToken);
        }

        public override void Advance(int bytes) => writer.Advance(bytes);

        public override Memory<byte> GetMemory(int sizeHint = 0) => writer.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => writer.GetSpan(sizeHint);

        public override void CancelPendingFlush() => writer.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => writer.Complete(exception);
    }
}
