using System.Net;
using System.Net.Sockets;

namespace OrleansKv;

/// <summary>
/// Ports for programs that listen later. The system may give a closed port out again at once, so each test process takes its ports in
/// turn from a block of its own. The blocks lie below the ports of outgoing connections, and below those that <c>kv up</c> picks.
/// </summary>
internal static class TestPorts
{
    private const int Lowest = 10_000, BlockSize = 400, Blocks = 12;

    /// <summary>The process owns a block while it listens at the block's first port.</summary>
    private static readonly TcpListener Claim =
        Enumerable.Range(0, Blocks).Select(static block => TryListen(Lowest + (block * BlockSize))).OfType<TcpListener>().First();

    private static int _next = 1;

    /// <summary>The first of some ports in a row at which nobody listens.</summary>
    public static int Free(int count = 1)
    {
        lock (Claim)
        {
            for (var tries = 0; tries < BlockSize; tries++)
            {
                if (_next + count > BlockSize) _next = 1;
                var first = ((IPEndPoint)Claim.LocalEndpoint).Port + _next;
                _next += count;
                if (Enumerable.Range(first, count).All(IsFree)) return first;
            }
        }
        throw new InvalidOperationException($"No {count} ports in a row are free after {Claim.LocalEndpoint}.");
    }

    private static bool IsFree(int port)
    {
        using var listener = TryListen(port);
        return listener is not null;
    }

    private static TcpListener? TryListen(int port)
    {
        var listener = new TcpListener(IPAddress.Loopback, port);
        try
        {
            listener.Start();
            return listener;
        }
        catch (SocketException)
        {
            listener.Dispose();
            return null;
        }
    }
}
