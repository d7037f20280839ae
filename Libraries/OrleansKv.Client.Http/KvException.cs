using OrleansKv.Client.Transport;
using OrleansKv.Coordination;

namespace OrleansKv.Client;

/// <summary>A request was refused or failed. Compare <see cref="Code"/>, which never changes; the message is for people.</summary>
public sealed class KvException : Exception
{
    /// <summary>
    /// Makes one, for tests and for other implementations of <see cref="IKvClient"/>: it has the status of its code, and says that nothing was
    /// done where the code alone is proof of it.
    /// </summary>
    /// <param name="code">One of <see cref="KvCodes"/>.</param>
    /// <param name="message">Why, for people; null: the code.</param>
    /// <param name="innerException">What led to it, or null.</param>
    public KvException(string code, string? message = null, Exception? innerException = null)
        : this(KvErrors.StatusOf(code), code, message ?? code, innerException)
    {
        IsCertainlyUndone = KvErrors.IsUndone(code, replicas: 0);
        MayPass = KvErrors.MayPassLater(Status);
    }

    internal KvException(int status, string code, string message, Exception? innerException = null)
        : base(message, innerException) => (Status, Code) = (status, code);

    /// <summary>The status of the HTTP API for it, whichever way the request went: 400 to 599.</summary>
    public int Status { get; }

    /// <summary>The stable code: one of <see cref="KvCodes"/>, unless the cluster is of a later release.</summary>
    public string Code { get; }

    /// <summary>Replicas that had to answer; 0 where no quorum was involved.</summary>
    public int Needed { get; init; }

    /// <summary>Replicas that did.</summary>
    public int Got { get; init; }

    /// <summary>What became of each replica; empty where none was asked.</summary>
    public ImmutableArray<ReplicaOutcome> Replicas { get; init; } = [];

    /// <summary>After an append's <see cref="KvAppendOptions.Expect"/> has failed: the partition's last number. Otherwise null.</summary>
    public long? LastNumber { get; internal set; }

    /// <summary>How long the server asks to wait before another try; null when it does not say.</summary>
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>
    /// True when it is certain that nothing was carried out: the request was not valid, was turned away before it began, or reached nobody. When false, a write may exist on some
    /// replicas, and show later.
    /// </summary>
    public bool IsCertainlyUndone { get; init; }

    /// <summary>What became of a write, over all attempts of this call. It says nothing of other calls with its idempotency key.</summary>
    public FailureOutcome Outcome => IsCertainlyUndone ? FailureOutcome.NotDone : FailureOutcome.Unknown;

    /// <summary>A linearizable bucket found the condition false. It gives that answer to all attempts with the idempotency key.</summary>
    internal bool IsFinalRefusal => Code == KvCodes.PreconditionFailed && IsCertainlyUndone;

    /// <summary>The index of the operation for which the HTTP API has refused a transaction.</summary>
    internal int? FailedOperation { get; init; }

    /// <summary>A coordinator named replicas but no outcome, which it never does for a linearizable bucket.</summary>
    internal bool IsOfPlainBucket { get; init; }

    /// <summary>True for a failure that may pass: another try can succeed.</summary>
    internal bool MayPass { get; init; }

    /// <summary>False for a refusal. Work without a deadline outlasts everything else.</summary>
    internal bool IsTransient => Status is 408 or 429 or >= 500;

    /// <summary>True when the node or endpoint did not answer at all: others are to be asked.</summary>
    internal bool IsUnreachable { get; init; }

    /// <summary>The ring that the coordinator goes by; 0 when the answer does not tell.</summary>
    internal long RingVersion { get; init; }

    /// <summary>The same failure, as that of a larger operation.</summary>
    internal KvException Restate(string message, bool isUndone) => new(Status, Code, message, this)
    {
        Needed = Needed,
        Got = Got,
        Replicas = Replicas,
        RetryAfter = RetryAfter,
        IsCertainlyUndone = isUndone,
    };
}

/// <summary>The codes of <see cref="KvException.Code"/>; docs/reference/errors.md tells when each occurs.</summary>
public static class KvCodes
{
    /// <summary>400: the request itself is wrong.</summary>
    public const string InvalidArgument = "invalid-argument";

    /// <summary>401: an access key is needed that is in force; see <see cref="KvClientOptions.AccessKey"/>.</summary>
    public const string Unauthorized = "unauthorized";

    /// <summary>403: the access key has not the right to do this.</summary>
    public const string Forbidden = "forbidden";

    /// <summary>404: the server has no such resource; the address is not that of an OrleansKv cluster.</summary>
    public const string NotFound = "not-found";

    /// <summary>408: the value came too slowly.</summary>
    public const string RequestTimeout = "request-timeout";

    /// <summary>409: the key has too many siblings: read, resolve, and write with the context.</summary>
    public const string TooManySiblings = "too-many-siblings";

    /// <summary>409: the bucket has keys, so that its n cannot be changed.</summary>
    public const string BucketInUse = "bucket-in-use";

    /// <summary>409: the bucket has no change feed; see <see cref="BucketProperties.Changes"/>.</summary>
    public const string ChangesOff = "changes-off";

    /// <summary>409: the bucket is a read-only copy from another cluster.</summary>
    public const string ReadOnly = "read-only";

    /// <summary>410: the change feed cannot go on from the cursor without a gap. Begin again without one.</summary>
    public const string CursorExpired = "cursor-expired";

    /// <summary>412: the condition does not hold.</summary>
    public const string PreconditionFailed = "precondition-failed";

    /// <summary>413: the value is over the limit.</summary>
    public const string ValueTooLarge = "value-too-large";

    /// <summary>429: the front door lets a client send no more than it did.</summary>
    public const string TooManyRequests = "too-many-requests";

    /// <summary>500: the server failed.</summary>
    public const string Internal = "internal";

    /// <summary>
    /// 500: an operation has changed the value, or a part of it, and the rest failed. Called again under the same
    /// <see cref="KvUpdateOptions.Id"/>, it counts once.
    /// </summary>
    public const string PartlyDone = "partly-done";

    /// <summary>500: a part of the value is damaged on all replicas; the message names it. Remove it, or delete the value.</summary>
    public const string ValueDamaged = "value-damaged";

    /// <summary>503: too few replicas answered.</summary>
    public const string QuorumNotMet = "quorum-not-met";

    /// <summary>503: there is too much to do.</summary>
    public const string Overloaded = "overloaded";

    /// <summary>503: the cluster, or the way to it, failed.</summary>
    public const string ClusterUnavailable = "cluster-unavailable";

    /// <summary>504: the request's deadline, or the client's time for it, passed.</summary>
    public const string DeadlineExceeded = "deadline-exceeded";

    /// <summary>507: the bucket has reached its quota, or too many replicas lack disk space or memory.</summary>
    public const string StoreFull = "store-full";
}
