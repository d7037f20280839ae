using OrleansKv.Access;

namespace OrleansKv.Membership;

/// <summary>The same grain as <see cref="IClusterGrain"/>.</summary>
[Alias("kv.IHealthGrain"), DefaultGrainType("cluster")]
internal interface IHealthGrain : IGrainWithIntegerKey
{
    /// <summary>Answers from the failure detector, without a call to another node.</summary>
    [Alias("GetHealth"), AllowClients(AccessNeed.Nothing)]
    ValueTask<NodeHealth> GetHealthAsync();
}

/// <summary>What a node can do for clients. It names no node, because anybody may ask.</summary>
/// <param name="IsWritable">It reaches the default write quorum of every key.</param>
/// <param name="HasMajority">It reaches more than half of the ring's nodes, and those can vote.</param>
/// <param name="IsFull">It has just refused a write because disks or memory are full.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeHealth")]
internal sealed record NodeHealth([property: Id(0)] bool IsWritable, [property: Id(1)] bool HasMajority, [property: Id(2)] bool IsFull)
{
    /// <summary>Why it is not writable, or is so only for some keys; null if there is nothing to add.</summary>
    [Id(3)]
    public string? WriteTrouble { get; init; }

    /// <summary>Why it has no majority, or has one only for some keys; null if there is nothing to add.</summary>
    [Id(4)]
    public string? MajorityTrouble { get; init; }

    /// <summary>Why clients are better served by a node that is well and not drained; null if this is one, or is only far away.</summary>
    [Id(5)]
    public string? Handicap { get; init; }

    /// <summary>It reaches a node that is fitter for clients. Only then may a load balancer leave this one out for its handicap.</summary>
    [Id(6)]
    public bool HasFitterPeer { get; init; }

    /// <summary>The node's id in the ring, which does not show its name. Null until it knows its cluster.</summary>
    [Id(7)]
    public string? NodeId { get; init; }

    /// <summary>Why it does not hold its share of the data; null if it does.</summary>
    [Id(8)]
    public string? Lack { get; init; }
}
