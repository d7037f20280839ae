using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using OrleansKv.Redis.Listener.Connections;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Security;

namespace OrleansKv.Redis.Listener.Hosting;

/// <summary>Sets TLS up as on the host's other ports.</summary>
internal delegate void TlsSetup(HttpsConnectionAdapterOptions https, RenewedCertificate? certificate);

/// <summary>Has the port share the limit of open files with the host's other ports.</summary>
internal delegate void TransportSetup(IServiceCollection services);

/// <summary>
/// The Redis port, on a Kestrel server of its own. An endpoint on the node's web server would replace its URLs, and share its limits. And
/// the nodes of <c>kv up</c> have no web server.
/// </summary>
internal sealed class RedisListener(
    RedisHandler handler, Sessions sessions, KeyStore store, RedisOptions options, ILoggerFactory logs,
    TimeProvider time, TlsSetup setUpTls, RenewedCertificate? certificate = null, TransportSetup? setUpTransport = null)
    : BackgroundService
{
    private const int SpareConnections = 1_000;

    private readonly IPEndPoint _endpoint = new(IPAddress.Parse(options.Address), options.Port);
    private readonly ILogger _logger = logs.CreateLogger<RedisListener>();
    private WebApplication? _host;
    private IServer? _server;

    private string Url => $"{(options.UsesTls ? "rediss" : "redis")}://{_endpoint}";

    /// <exception cref="IOException">It cannot listen; the message says why.</exception>
    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddSingleton(logs).AddSingleton(handler);
        // The handler never blocks, so reads and sends need no hop to another thread.
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(server => server.Listen(_endpoint, Configure))
            .UseSockets(static tcp => (tcp.UnsafePreferInlineScheduling, tcp.WaitForDataBeforeAllocatingBuffer) = (true, false));
        setUpTransport?.Invoke(builder.Services);
        try
        {
            _host = builder.Build();
            var server = _host.Services.GetRequiredService<IServer>();
            await server.StartAsync(new NoHttp(), cancellationToken);
            _server = server;
        }
        catch (Exception exception) when (exception.GetBaseException() is SocketException socket)
        {
            throw new IOException($"Redis clients cannot be served at {_endpoint}: {socket.Message}. See Kv:Redis:Port.", exception);
        }
        catch (InvalidOperationException exception) when (options.UsesTls && certificate is null)
        {
            throw new IOException("Kv:Redis:Tls needs a certificate: set Kestrel:Certificates:Default:Path.", exception);
        }

        _logger.Listening(Url);
        await base.StartAsync(cancellationToken);
    }

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await DrainAsync(Sessions.Stall, cancellationToken);
        await base.StopAsync(cancellationToken);
    }

    /// <summary>
    /// Closes the port, and answers the pipelines under way unless the token is cancelled. To end within the limit, it first refuses their
    /// rest, and then reads no more.
    /// </summary>
    public async Task DrainAsync(TimeSpan limit, CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _server, null) is not { } server) return;
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(limit);
        await using (patience.Token.Register(Abort))
        {
            var stopping = server.StopAsync(patience.Token);
            sessions.DrainAll();
            await using var refusing = time.CreateTimer(_ => sessions.RefuseAll(), null, limit * 0.4, Timeout.InfiniteTimeSpan);
            await using var closing = time.CreateTimer(_ => sessions.CloseAll(), null, limit * 0.8, Timeout.InfiniteTimeSpan);
            await stopping;
        }
    }

    public override void Dispose()
    {
        base.Dispose();
        ((IDisposable?)_host)?.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), time);
        while (await timer.WaitForNextTickAsync(stoppingToken)) sessions.Sweep();
    }

    private void Abort()
    {
        foreach (var session in sessions.All()) session.Abort();
        store.Dispose();
    }

    private void Configure(ListenOptions listen)
    {
        // The handler counts only those past their TLS handshake.
        listen.KestrelServerOptions.Limits.MaxConcurrentConnections = options.MaxConnections + SpareConnections;
        listen.Protocols = HttpProtocols.Http1;
        listen.Use(next => connection => RunAsync(connection, next));
        if (options.UsesTls) listen.UseHttps(https => setUpTls(https, certificate));
        listen.UseConnectionHandler<RedisHandler>();
    }

    private async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        // Idle connections have no timeout, so only TCP can find out that a client's machine is gone.
        var socket = connection.Features.GetRequiredFeature<IConnectionSocketFeature>().Socket;
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 300);
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // It is closed already.
        }

        await next(connection);
        // Kestrel would wait for ever for a client that does not read its last replies.
        await using var timeout = time.CreateTimer(_ => connection.Abort(), null, Sessions.Stall, Timeout.InfiniteTimeSpan);
        await connection.DisposeAsync();
    }

    /// <summary>Kestrel wants an application, although the handler passes no connection on to it.</summary>
    private sealed class NoHttp : IHttpApplication<object>
    {
        public object CreateContext(IFeatureCollection contextFeatures) => throw new NotSupportedException();

        public Task ProcessRequestAsync(object context) => throw new NotSupportedException();

        public void DisposeContext(object context, Exception? exception) => throw new NotSupportedException();
    }
}
