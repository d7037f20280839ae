using System.Net.Sockets;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Load;
using OrleansKv.Coordination;
using OrleansKv.Node.Hosting;
using OrleansKv.Redis.Listener;

namespace OrleansKv.Testing.FrontDoors;

/// <summary>The Redis listener of a node, with its default settings.</summary>
internal static class RedisPort
{
    public static IPEndPoint FindFree()
    {
        using var probe = new TcpListener(IPAddress.Loopback, port: 0);
        probe.Start();
        return (IPEndPoint)probe.LocalEndpoint;
    }

    public static void AddTo(IServiceCollection node, IPEndPoint endpoint, CoordinationOptions coordination, bool hasDisk)
    {
        node.AddSingleton(new ClientLimits(requestsPerSecond: 0, bytesPerSecond: 0, TimeProvider.System)).AddSingleton<HotKeys>();
        NodeRedis.Add(node, new RedisOptions { Port = endpoint.Port }, coordination, hasDisk);
    }
}
