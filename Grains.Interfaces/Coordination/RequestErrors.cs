namespace OrleansKv.Coordination;

/// <summary>Why a request was refused or failed, with each replica's part where replicas were asked.</summary>
/// <param name="Code">The kind.</param>
/// <param name="Detail">The reason in words, for a person.</param>
/// <param name="Needed">Replicas that had to answer; 0 where no quorum was involved.</param>
/// <param name="Got">Replicas that did.</param>
/// <param name="Replicas">Every replica's outcome; empty where none was asked.</param>
[GenerateSerializer, Immutable, Alias("kv.RequestError")]
public sealed record RequestError(
    [property: Id(0)] KvErrorCode Code,
    [property: Id(1)] string Detail,
    [property: Id(2)] int Needed,
    [property: Id(3)] int Got,
    [property: Id(4)] ImmutableArray<ReplicaOutcome> Replicas)
{
    /// <summary>An error in which no quorum was involved.</summary>
    public RequestError(KvErrorCode code, string detail) : this(code, detail, 0, 0, [])
    {
    }

    /// <summary>What became of the request. Writes to linearizable buckets always tell; in other buckets it may be null.</summary>
    [Id(5)]
    public FailureOutcome? Outcome { get; init; }

    /// <summary>With <see cref="KvErrorCode.StoreFull"/>: only the bucket is full, and the cluster is healthy.</summary>
    [Id(6)]
    internal bool IsOverQuota { get; init; }

    /// <summary>Only this key is unavailable, because a transaction holds it.</summary>
    [Id(7)]
    internal bool IsLocked { get; init; }

    /// <summary>A read found all copies damaged, so no retry helps.</summary>
    [Id(8)]
    internal bool IsLost { get; init; }

    /// <summary>The error for a key that no replica has a sound copy of.</summary>
    internal static RequestError Lost { get; } = new(
        KvErrorCode.ValueDamaged, "The value is damaged on all replicas. Write it again, delete it, or restore it from a backup.")
    {
        IsLost = true,
    };

    internal RequestError NotDone() => this with { Outcome = FailureOutcome.NotDone };

    /// <summary>True for a read that fails until somebody changes the value: replicas are not the reason.</summary>
    public bool IsOfValue() => Code is KvErrorCode.ValueTooLarge or KvErrorCode.ValueDamaged;
}

/// <summary>Why a request was refused or failed. Each has a stable text code in the HTTP API.</summary>
[GenerateSerializer, Alias("kv.ErrorCode")]
public enum KvErrorCode
{
    /// <summary>The request itself is wrong; <c>invalid-argument</c>.</summary>
    InvalidArgument,

    /// <summary>A conditional write's condition did not hold; <c>precondition-failed</c>.</summary>
    PreconditionFailed,

    /// <summary>The value is over the limit; <c>value-too-large</c>.</summary>
    ValueTooLarge,

    /// <summary>The key has too many siblings: read, resolve, and write with the context; <c>too-many-siblings</c>.</summary>
    TooManySiblings,

    /// <summary>Too few replicas answered; <c>quorum-not-met</c>.</summary>
    QuorumNotMet,

    /// <summary>The request's deadline passed; <c>deadline-exceeded</c>.</summary>
    DeadlineExceeded,

    /// <summary>The bucket has reached its quota, or replicas lack disk space or memory for the write; <c>store-full</c>.</summary>
    StoreFull,

    /// <summary>The node has too much to do, or too many of the key's replicas have: try again later; <c>overloaded</c>.</summary>
    Overloaded,

    /// <summary>The bucket has keys, which <c>n</c> cannot change under; <c>bucket-in-use</c>.</summary>
    BucketInUse,

    /// <summary>
    /// A value was changed, or a part of it, and the rest of the request failed; <c>partly-done</c>. Sent again under the same id, no
    /// operation counts twice. Replicas are named where they are the reason, so that another try may go well.
    /// </summary>
    PartlyDone,

    /// <summary>The value, or the part that the detail names, is damaged on all replicas; <c>value-damaged</c>.</summary>
    ValueDamaged,

    /// <summary>The change feed cannot go on from the cursor without a gap: begin again without one; <c>cursor-expired</c>.</summary>
    CursorExpired,

    /// <summary>The bucket has no change feed; <c>changes-off</c>. The detail says how to switch it on.</summary>
    ChangesOff,

    /// <summary>The bucket is a read-only copy from another cluster; <c>read-only</c>.</summary>
    ReadOnly,

    /// <summary>There is no such link to another cluster; <c>link-not-found</c>.</summary>
    LinkNotFound,

    /// <summary>The clusters cannot be linked so; <c>link-refused</c>. The detail says why.</summary>
    LinkRefused,
}
