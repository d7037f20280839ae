using System.Net;
using OrleansKv.Ring;

namespace OrleansKv.Silo.Up;

/// <summary>A node of <c>kv up</c>, running or not.</summary>
/// <param name="name">Its name.</param>
/// <param name="ports">Its ports.</param>
/// <param name="joining">What it is configured with when the cluster did not begin with it.</param>
internal sealed class UpNode(string name, NodePorts ports, RingMember? joining)
{
    public string Name => name;

    public NodePorts Ports => ports;

    public RingMember? Joining => joining;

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
