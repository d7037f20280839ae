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
        var ports = new HashSet<int>();
        while (ports.Count < 2 * nodes)
            if (Random.Shared.Next(First, End) is var port && IsFree(port)) ports.Add(port);
        return [.. ports.Chunk(2).Select(static pair => new NodePorts(pair[0], pair[1]))];
    }

    /// <summary>Whether a port of loopback can be listened at.</summary>
    public static bool IsFree(int port)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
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
