namespace OrleansKv.Coordination;

/// <summary>One replica's part in a request.</summary>
/// <param name="Node">The replica's node.</param>
/// <param name="Status">What came of it.</param>
/// <param name="Detail">Why, in words, or null.</param>
[GenerateSerializer, Immutable, Alias("kv.ReplicaOutcome")]
public sealed record ReplicaOutcome(
    [property: Id(0)] string Node,
    [property: Id(1)] ReplicaStatus Status,
    [property: Id(2)] string? Detail);

/// <summary>What came of asking one replica.</summary>
[GenerateSerializer, Alias("kv.ReplicaStatus")]
public enum ReplicaStatus
{
    /// <summary>It answered, and counts.</summary>
    Ok,

    /// <summary>No answer yet when the request ended.</summary>
    Pending,

    /// <summary>No answer within the replica time-out.</summary>
    TimedOut,

    /// <summary>Its node is not an active member; it was not asked.</summary>
    Down,

    /// <summary>The call failed.</summary>
    Failed,

    /// <summary>It answered that it cannot take part: a stale ring, a damaged value.</summary>
    Refused,

    /// <summary>It was not asked because the request had ended before.</summary>
    NotAsked,
}
