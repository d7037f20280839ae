namespace OrleansKv.Membership;

/// <summary>Where a key lives and what each replica holds.</summary>
/// <param name="Error">Why it failed; null when it did not.</param>
/// <param name="Key">The object.</param>
/// <param name="Hash">The key's position on the 128-bit ring, as 32 hexadecimal digits.</param>
/// <param name="Range">Its key range.</param>
/// <param name="N">Home replicas, by the bucket's properties.</param>
/// <param name="Replicas">The whole preference list, of 64 nodes at most; while the range moves, both lists.</param>
[GenerateSerializer, Immutable, Alias("kv.LocateResult")]
public sealed record LocateResult(
    [property: Id(0)] RequestError? Error,
    [property: Id(1)] ObjectKey Key,
    [property: Id(2)] string Hash,
    [property: Id(3)] int Range,
    [property: Id(4)] int N,
    [property: Id(5)] ImmutableArray<ReplicaView> Replicas);

/// <summary>One replica of a key.</summary>
/// <param name="Node">The node.</param>
/// <param name="IsHome">True for a home replica, false for a fallback.</param>
/// <param name="State">What the node answered about the key.</param>
/// <param name="ETag">The entity tag of its version set, or null; equal tags mean equal versions.</param>
/// <param name="Siblings">How many live values it holds.</param>
[GenerateSerializer, Immutable, Alias("kv.ReplicaView")]
public sealed record ReplicaView(
    [property: Id(0)] string Node,
    [property: Id(1)] bool IsHome,
    [property: Id(2)] ReplicaState State,
    [property: Id(3)] string? ETag,
    [property: Id(4)] int Siblings);

/// <summary>What a node answered about a key.</summary>
[GenerateSerializer, Alias("kv.ReplicaState")]
public enum ReplicaState
{
    /// <summary>It holds one or more live values.</summary>
    Present,

    /// <summary>It holds only tombstones and values that have expired.</summary>
    Deleted,

    /// <summary>It knows nothing of the key.</summary>
    Missing,

    /// <summary>What it holds fails its checksum.</summary>
    Corrupt,

    /// <summary>It is not an active member, did not answer in time, failed, or goes by a ring in which the key does not live there.</summary>
    Unreachable,

    /// <summary>It is a fallback and was not asked.</summary>
    NotAsked,
}
