using System.Net.Sockets;
using Orleans.Messaging;
using OrleansKv.Ring;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Commands.Up;

/// <summary>A node of <c>kv up</c>, running or not.</summary>
/// <remarks><paramref name="joining"/>: what it is configured with when the cluster did not begin with it.</remarks>
internal sealed class UpNode(string name, NodePorts ports, RingMember? joining)
{
    public string Name => name;

    public NodePorts Ports => ports;

    public RingMember? Joining => joining;

    /// <summary>Its Redis listener; null: none.</summary>
    public UpRedis? Redis { get; set; }

    /// <summary>The node while it runs; null when it does not.</summary>
    public IRunningNode? Running { get; set; }

    public bool IsRunning => Running is not null;

    public bool IsPaused { get; set; }

    /// <summary>Whether it is cut off, also while it does not run.</summary>
    public bool IsCut { get; set; }

    /// <summary>Whether client requests may enter through it.</summary>
    public bool IsEntry { get; set; }

    /// <summary>Where the front door reaches it.</summary>
    public IPEndPoint Gateway => new(IPAddress.Loopback, ports.Gateway);

    /// <summary>Makes it one that does not run; what ran is the caller's to end.</summary>
    public IRunningNode Take()
    {
        var running = Running ?? throw new InvalidOperationException($"Node '{name}' is not running.");
        (Running, IsEntry, IsPaused) = (null, false, false);
        return running;
    }
}

/// <summary>A node of <c>kv up</c> from its start to its end: in this process, or in one of its own.</summary>
internal interface IRunningNode
{
    /// <summary>Completes when it has ended, or has to, without being told to: with the reason.</summary>
    Task<NodeEnding> Ending { get; }

    /// <summary>The ring that it goes by; null where this process cannot see it.</summary>
    CurrentRing? Ring { get; }

    /// <summary>Returns when client requests may enter through it.</summary>
    Task AwaitReadyAsync();

    /// <summary>Ends it in order.</summary>
    /// <param name="cancellationToken">Ends the patience with it.</param>
    Task StopAsync(CancellationToken cancellationToken);

    /// <summary>Ends it as a crash would: nothing is handed over, closed or flushed, and nobody is told. Returns when it has let its ports and its directory go.</summary>
    Task KillAsync();
}

/// <summary>Why a node has ended by itself.</summary>
/// <param name="Reason">For people.</param>
/// <param name="ComesBack">Whether a new start may help.</param>
internal sealed record NodeEnding(string Reason, bool ComesBack);

/// <summary>A node's ports on loopback, which stay the same when it is started again.</summary>
/// <param name="Silo">For other nodes.</param>
/// <param name="Gateway">For the front door.</param>
internal sealed record NodePorts(int Silo, int Gateway)
{
    /// <summary>Below those that systems take for outgoing connections: one of these could have a node's port while the node is away.</summary>
    private const int First = 15_000, End = 32_000;

    /// <summary>Ports are taken in turn, because those of a node that is stopped or still starting look free too.</summary>
    private static int _last = Random.Shared.Next(End - First);

    /// <summary>Finds free ports. It leaves those from <paramref name="redisPort"/> on to the Redis listeners.</summary>
    public static NodePorts[] Find(int nodes, int redisPort = 0)
    {
        var ports = new HashSet<int>();
        while (ports.Count < 2 * nodes)
        {
            var port = First + (Interlocked.Increment(ref _last) % (End - First));
            if (port - redisPort is < 0 or >= UpSettings.MaxNodes && IsFree(port)) ports.Add(port);
        }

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

/// <summary>The gateways of the nodes through which client requests enter: what a load balancer would know from its health checks.</summary>
internal sealed class UpGateways(Func<IEnumerable<UpNode>> nodes) : IGatewayListProvider
{
    /// <summary>How soon the front door follows.</summary>
    public static readonly TimeSpan RefreshPeriod = TimeSpan.FromMilliseconds(500);

    public TimeSpan MaxStaleness => RefreshPeriod;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    public Task<IList<Uri>> GetGateways() => Task.FromResult<IList<Uri>>([.. nodes().Where(static node => node.IsEntry).Select(static node => node.Gateway.ToGatewayUri())]);
}
