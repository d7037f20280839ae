using OrleansKv.Access;

namespace OrleansKv.Membership;

/// <summary>The same grain as <see cref="IClusterGrain"/>.</summary>
[Alias("kv.IHealthGrain")]
internal interface IHealthGrain : IGrainWithIntegerKey
{
    /// <summary>Answers from the failure detector, without a call to another node.</summary>
    [Alias("GetHealth"), AllowClients(AccessNeed.Nothing)]
    ValueTask<NodeHealth> GetHealthAsync();
}

/// <summary>What a node can do for clients. It names no node, because anybody may ask.</summary>
/// <param name="IsWritable">It reaches the default write quorum of every key.</param>
/// <param name="HasMajority">It reaches more than half of the ring's nodes.</param>
/// <param name="IsFull">It has just refused a write because disks or memory are full.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeHealth")]
internal sealed record NodeHealth([property: Id(0)] bool IsWritable, [property: Id(1)] bool HasMajority, [property: Id(2)] bool IsFull);
