using OrleansKv.Coordination;
using OrleansKv.Listing;

namespace OrleansKv.Client;

/// <summary>How to read.</summary>
public sealed record KvGetOptions
{
    /// <summary>Replicas to wait for; null: as many as the bucket says.</summary>
    public QuorumSize? R { get; init; }

    /// <summary>Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is strong, which refuses true.</summary>
    public bool? Sloppy { get; init; }

    /// <summary>
    /// How long the cluster may take for it, from 1 ms up to the cluster's bound; rounded up to a whole millisecond. Null: the cluster's default. It holds for each try.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Is asked what to make of siblings, when the read finds several; null: they are returned as they are.</summary>
    public KvResolver? Resolver { get; init; }

    /// <summary>
    /// Whether what <see cref="Resolver"/> answers is written with the context of the read, so that it replaces the siblings; true by default. The read fails when that write does.
    /// </summary>
    public bool WriteBack { get; init; } = true;
}

/// <summary>How to write.</summary>
public sealed record KvPutOptions
{
    /// <summary>The value's media type, at most 1,024 printable ASCII characters; null: none, which reads as <c>application/octet-stream</c>.</summary>
    public string? ContentType { get; init; }

    /// <summary>The context of the read whose versions the write replaces, as that returned it; null: the write is concurrent with all.</summary>
    public string? Context { get; init; }

    /// <summary>What must hold of the key for the write to be made; null: nothing.</summary>
    public KvCondition? Condition { get; init; }

    /// <summary>Replicas to wait for; null: as many as the bucket says.</summary>
    public QuorumSize? W { get; init; }

    /// <summary>Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is strong, which refuses true.</summary>
    public bool? Sloppy { get; init; }

    /// <summary>
    /// How long the cluster may take for it, from 1 ms up to the cluster's bound; rounded up to a whole millisecond. Null: the cluster's default. It holds for each try.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// How long the value lives, from 1 s to 3,650 days unless the cluster is configured otherwise; rounded up to a whole millisecond, from 11 days on to a whole second. Zero: for ever. Null: as the bucket says.
    /// </summary>
    public TimeSpan? Ttl { get; init; }
}

/// <summary>How to delete.</summary>
public sealed record KvDeleteOptions
{
    /// <summary>The context of the read whose versions are to go, as that returned it; null: everything that a quorum of replicas knows.</summary>
    public string? Context { get; init; }

    /// <summary>What must hold of the key for the delete to be made; null: nothing. <see cref="KvCondition.Absent"/> is refused.</summary>
    public KvCondition? Condition { get; init; }

    /// <summary>Replicas to wait for; null: as many as the bucket says.</summary>
    public QuorumSize? W { get; init; }

    /// <summary>Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is strong, which refuses true.</summary>
    public bool? Sloppy { get; init; }

    /// <summary>
    /// How long the cluster may take for it, from 1 ms up to the cluster's bound; rounded up to a whole millisecond. Null: the cluster's default. It holds for each try.
    /// </summary>
    public TimeSpan? Timeout { get; init; }
}

/// <summary>How to renew a value's time to live.</summary>
public sealed record KvTouchOptions
{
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

/// <summary>How to list keys.</summary>
public sealed record KvListOptions
{
    /// <summary>What the keys begin with; null or empty: all keys.</summary>
    public string? Prefix { get; init; }

    /// <summary>How many keys the client asks for at once, 1 to 10,000; 1,000 by default.</summary>
    public int PageSize { get; init; } = ListLimits.DefaultPage;
}
