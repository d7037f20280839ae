using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Options;
using Orleans.Networking.Shared;

namespace OrleansKv.Silo.Serve.Sockets;

/// <summary>
/// Makes and accepts a silo's connections as <see cref="DirectConnection"/>s. The sockets are set up like Orleans' own, and carry the same
/// bytes: the other end may use either kind.
/// </summary>
internal sealed class DirectSockets(IOptions<SocketConnectionOptions> options) : IConnectionFactory, IConnectionListenerFactory
{
    private const int Backlog = 512;

    /// <summary>Replaces the silo's sockets: those to other silos, and those of its gateway.</summary>
    public static void AddTo(ISiloBuilder silo)
    {
        // Orleans registers its own under keys that are not public. For each key the last registration counts.
        var factories = silo.Services
            .Where(static service => service.IsKeyedService)
            .Where(static service =>
                service.ServiceType == typeof(IConnectionFactory) || service.ServiceType == typeof(IConnectionListenerFactory))
            .ToList();
        foreach (var factory in factories) silo.Services.AddKeyedSingleton(factory.ServiceType, factory.ServiceKey, typeof(DirectSockets));
    }

    public async ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var socket = NewSocket(endpoint);
        try
        {
            await socket.ConnectAsync(endpoint, cancellationToken);
            return Open(socket);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var socket = NewSocket(endpoint);
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            if (endpoint is IPEndPoint ip && ip.Address.Equals(IPAddress.IPv6Any)) socket.DualMode = true;
            socket.Bind(endpoint);
            socket.Listen(Backlog);
            return new(new Listener(socket, Open));
        }
        catch (SocketException exception)
        {
            socket.Dispose();
            if (exception.SocketErrorCode == SocketError.AddressAlreadyInUse) throw new AddressInUseException(exception.Message, exception);
            throw;
        }
    }

    /// <summary>When this socket is closed, the system drops the bytes that it has not sent yet.</summary>
    private static Socket NewSocket(EndPoint endpoint) =>
        new(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { LingerState = new LingerOption(enable: true, seconds: 0) };

    private DirectConnection Open(Socket socket)
    {
        var tcp = options.Value;
        socket.NoDelay = tcp.NoDelay;
        // The connection comes before the options. If the system refuses one, .NET may take the socket for closed, and make no stream.
        var connection = new DirectConnection(socket);
        if (tcp.KeepAlive) KeepAlive(socket, tcp);
        return connection;
    }

    private static void KeepAlive(Socket socket, SocketConnectionOptions tcp)
    {
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, tcp.KeepAliveTimeSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, tcp.KeepAliveIntervalSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, tcp.KeepAliveRetryCount);
        }
        catch (SocketException)
        {
            // Some systems and sandboxes lack these options. The connection works without them, and Orleans probes silos itself.
        }
    }

    private sealed class Listener(Socket listening, Func<Socket, DirectConnection> open) : IConnectionListener
    {
        private volatile bool _isClosed;

        public EndPoint EndPoint { get; } = listening.LocalEndPoint!;

        /// <summary>The next connection; null once the listener is closed. If it threw, Orleans would stop accepting.</summary>
        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (!_isClosed)
            {
                Socket? socket = null;
                try
                {
                    socket = await listening.AcceptAsync(cancellationToken);
                    return open(socket);
                }
                catch (Exception exception) when (exception is SocketException or IOException or ObjectDisposedException)
                {
                    // The caller has gone already, the process has too many open files, or the listener was closed.
                    socket?.Dispose();
                }
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

        public ValueTask DisposeAsync()
        {
            _isClosed = true;
            listening.Dispose();
            return default;
        }
    }
}
