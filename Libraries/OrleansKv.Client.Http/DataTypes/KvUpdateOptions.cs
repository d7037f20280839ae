using OrleansKv.Coordination;

namespace OrleansKv.Client;

/// <summary>How to carry out an operation.</summary>
public sealed record KvUpdateOptions
{
    /// <summary>
    /// The operation's name, 1 to 64 printable ASCII characters: sent again under the same name, it counts once. Null: the client makes one
    /// for each call, so that its own retries count once. Give one to go on safely after the call has failed, or the process has ended.
    /// </summary>
    public string? Id { get; init; }

    /// <summary>Whether the result has the value as it is after the operation.</summary>
    public bool ReturnValue { get; init; }

    /// <summary>Replicas to wait for; null: as many as the bucket says.</summary>
    public QuorumSize? W { get; init; }

    /// <summary>
    /// Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is strong, which refuses true.
    /// </summary>
    public bool? Sloppy { get; init; }

    /// <summary>
    /// How long the cluster may take for it, from 1 ms up to the cluster's bound; rounded up to a whole millisecond. Null: the cluster's
    /// default. It holds for each try.
    /// </summary>
    public TimeSpan? Timeout { get; init; }
}
