using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Silo.Up;

/// <summary>A node's ports on loopback, which stay the same when it is started again.</summary>
/// <param name="Silo">For other nodes.</param>
/// <param name="Gateway">For the front door.</param>
internal sealed record NodePorts(int Silo, int Gateway)
{
    /// <summary>Below those that systems take for outgoing connections: one of these could have a node's port while the node is away.</summary>
    private const int First = 15_000, End = 32_000;

    /// <summary>Finds ports for some nodes.</summary>
    public static NodePorts[] Find(int nodes)
    {
        // All are held until all are known, so that none is given twice.
        var held = new List<TcpListener>();
        try
        {
            while (held.Count < 2 * nodes)
            {
                var listener = new TcpListener(IPAddress.Loopback, Random.Shared.Next(First, End));
                if (TryStart(listener)) held.Add(listener);
                else listener.Dispose();
            }
            var ports = held.ConvertAll(static listener => ((IPEndPoint)listener.LocalEndpoint).Port);
            return [.. Enumerable.Range(0, nodes).Select(i => new NodePorts(ports[2 * i], ports[(2 * i) + 1]))];
        }
        finally
        {
            held.ForEach(static listener => listener.Dispose());
        }
    }

    /// <summary>Whether a port of loopback can be listened at.</summary>
    public static bool IsFree(int port)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        return TryStart(listener);
    }

    private static bool TryStart(TcpListener listener)
    {
        try
        {
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
