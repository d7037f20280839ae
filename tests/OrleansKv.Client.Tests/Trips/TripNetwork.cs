using System.Net.Sockets;
using OrleansKv.Trips;

namespace OrleansKv.Client.Trips;

/// <summary>Counts a client's connections and requests, and lets a test step in where a trip is sent.</summary>
internal sealed class TripNetwork : DelegatingHandler
{
    private int _connections, _trips, _questions, _alone;

    public TripNetwork() => InnerHandler = new SocketsHttpHandler
    {
        AllowAutoRedirect = false,
        ActivityHeadersPropagator = null,
        ConnectCallback = ConnectAsync,
    };

    public int Connections => _connections;

    /// <summary>Trips with calls.</summary>
    public int Trips => _trips;

    /// <summary>Empty trips.</summary>
    public int Questions => _questions;

    /// <summary>Ordinary requests for one key.</summary>
    public int Alone => _alone;

    /// <summary>Runs in place of each trip's send, which it is given.</summary>
    public Func<HttpRequestMessage, Func<Task<HttpResponseMessage>>, Task<HttpResponseMessage>>? OnTrip { get; set; }

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var path = request.RequestUri!.AbsolutePath;
        if (path.Contains("/keys/", StringComparison.Ordinal)) Interlocked.Increment(ref _alone);
        if (path != TripFormat.Path) return base.SendAsync(request, cancellationToken);
        Interlocked.Increment(ref request.Content!.Headers.ContentLength == 0 ? ref _questions : ref _trips);
        return OnTrip?.Invoke(request, () => base.SendAsync(request, cancellationToken)) ?? base.SendAsync(request, cancellationToken);
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellationToken);
            Interlocked.Increment(ref _connections);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
