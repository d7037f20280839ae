using OrleansKv.Client.Routing;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Transport;

/// <summary>
/// A way to the cluster. Options come checked. Each method makes one try at one address, and fails with <see cref="KvException"/>, or with <see cref="OperationCanceledException"/> when its token is cancelled. Safe for
/// concurrent use.
/// </summary>
internal interface IKvTransport : IAsyncDisposable
{
    /// <summary>True when it can reach nodes by their names, so that a ring is worth reading.</summary>
    bool KnowsNodes { get; }

    /// <summary>True when it learns the nodes from answers. The user has not asked for routing, so it must never be in the way.</summary>
    bool LearnsNodes => false;

    /// <summary>Addresses at which any request may be tried: one at least.</summary>
    ImmutableArray<string> Endpoints { get; }

    /// <summary>Where requests come in at a node; null when that is not known, or not possible at the moment.</summary>
    string? AddressOf(string node);

    Task<KvGetResult> GetAsync(string address, ObjectKey key, KvGetOptions options, CancellationToken cancellationToken);

    Task<KvWriteResult> PutAsync(string address, ObjectKey key, ImmutableArray<byte> value, KvPutOptions options, CancellationToken cancellationToken);

    Task<KvWriteResult> DeleteAsync(string address, ObjectKey key, KvDeleteOptions options, CancellationToken cancellationToken);

    Task<KvWriteResult?> TouchAsync(string address, ObjectKey key, TimeSpan ttl, KvTouchOptions options, CancellationToken cancellationToken);

    Task<KvUpdateResult> UpdateAsync(
        string address, ObjectKey key, KvOperation operation, KvUpdateOptions options, CancellationToken cancellationToken);

    Task<StepResult[]> TransactAsync(string address, TransactionStep[] steps, string? id, CancellationToken cancellationToken);

    Task<KvAppendResult> AppendAsync(
        string address, ObjectKey partition, ReadOnlyMemory<byte>[] values, KvAppendOptions options, CancellationToken cancellationToken);

    Task TrimAsync(string address, ObjectKey partition, string? to, CancellationToken cancellationToken);

    Task<KvDeletion> StartDeletionAsync(
        string address, string bucket, KvDeletionScope scope, string? prefix, CancellationToken cancellationToken);

    Task<ImmutableArray<KvDeletion>> ListDeletionsAsync(string address, string bucket, CancellationToken cancellationToken);

    Task<BucketProperties> GetBucketAsync(string address, string bucket, CancellationToken cancellationToken);

    Task<BucketProperties> PutBucketAsync(string address, string bucket, BucketProperties properties, CancellationToken cancellationToken);

    Task<BucketProperties> PatchBucketAsync(string address, string bucket, BucketChange change, CancellationToken cancellationToken);

    Task<ListPage> ListBucketsAsync(string address, string? after, CancellationToken cancellationToken);

    Task<KvBucketUsage> GetUsageAsync(string address, string bucket, CancellationToken cancellationToken);

    Task<KvPage<KvBucketUsage>> ListUsageAsync(string address, string? after, CancellationToken cancellationToken);

    Task<KvPage<KvEntry>> ListValuesAsync(
        string address, string bucket, KvListOptions options, string? after, CancellationToken cancellationToken);

    Task<ListPage> ListKeysAsync(string address, string bucket, KvListOptions options, string? after, CancellationToken cancellationToken);

    Task<KvChangePage> ReadChangesAsync(
        string address, string bucket, KvWatchOptions options, TimeSpan wait, CancellationToken cancellationToken);

    Task<RingTable> GetRingAsync(string address, CancellationToken cancellationToken);
}

/// <summary>A page of a list. It may have no names, and not be the last.</summary>
/// <param name="Names">The names.</param>
/// <param name="Next">The token of the next page; null after the last one.</param>
internal sealed record ListPage(ImmutableArray<string> Names, string? Next);

/// <summary>Makes the exceptions of both transports, so that the same failure is the same exception.</summary>
internal static class KvErrors
{
    /// <summary>Nobody was reached: the request was not sent.</summary>
    public static KvException NotSent(string reason, Exception? inner) =>
        new(503, KvCodes.ClusterUnavailable, $"The cluster cannot be reached: {reason}", inner) { IsCertainlyUndone = true, MayPass = true, IsUnreachable = true };

    /// <summary>All connections to an address stayed busy: the request was not sent. The address may be well.</summary>
    public static KvException NoConnection(TimeSpan waited) =>
        new(503, KvCodes.ClusterUnavailable, $"No connection became free within {waited.TotalMilliseconds:0} ms. Nothing was sent.")
        {
            IsCertainlyUndone = true,
            MayPass = true,
        };

    /// <summary>The way to the cluster broke while the request was under way.</summary>
    public static KvException Broken(string reason, Exception inner) =>
        new(503, KvCodes.ClusterUnavailable, $"The call to the cluster failed before it was answered; a write may have been made nevertheless: {reason}", inner) { MayPass = true, IsUnreachable = true };

    /// <summary>A node or endpoint did not answer within the client's time for it.</summary>
    /// <param name="waited">How long it was waited for.</param>
    /// <param name="isWholeCall">True when there is no time left for another try.</param>
    /// <param name="isUnreachable">True when it had time enough, so that it is not worth asking.</param>
    /// <param name="inner">What ended the wait, or null.</param>
    /// <param name="through">Names the proxy, if there is one.</param>
    public static KvException Unanswered(TimeSpan waited, bool isWholeCall, bool isUnreachable, Exception? inner, string through) =>
        new(504, KvCodes.DeadlineExceeded,
            $"There was no answer{through} within {waited.TotalMilliseconds:0} ms; a write may have been made nevertheless.", inner)
        {
            MayPass = !isWholeCall,
            IsUnreachable = isUnreachable,
        };

    /// <summary>The request is not valid, as the cluster would say too.</summary>
    public static KvException Invalid(string reason) => new(400, KvCodes.InvalidArgument, reason) { IsCertainlyUndone = true };

    /// <summary>The access key was not taken, or has not the right.</summary>
    public static KvException Refused(bool isKnown, string reason, Exception inner) =>
        new(isKnown ? 403 : 401, isKnown ? KvCodes.Forbidden : KvCodes.Unauthorized, reason, inner) { IsCertainlyUndone = true };

    /// <summary>The server, or the coordinator, failed at it.</summary>
    public static KvException Internal(string reason, Exception? inner) => new(500, KvCodes.Internal, reason, inner);

    /// <summary>The HTTP status that belongs to a code.</summary>
    public static int StatusOf(string code) => code switch
    {
        KvCodes.InvalidArgument => 400,
        KvCodes.Unauthorized => 401,
        KvCodes.Forbidden => 403,
        KvCodes.NotFound => 404,
        KvCodes.RequestTimeout => 408,
        KvCodes.TooManySiblings or KvCodes.BucketInUse or KvCodes.ChangesOff or KvCodes.ReadOnly or "link-refused" => 409,
        "link-not-found" => 404,
        KvCodes.CursorExpired => 410,
        KvCodes.PreconditionFailed => 412,
        KvCodes.ValueTooLarge => 413,
        KvCodes.TooManyRequests => 429,
        KvCodes.QuorumNotMet or KvCodes.Overloaded or KvCodes.ClusterUnavailable => 503,
        KvCodes.DeadlineExceeded => 504,
        KvCodes.StoreFull => 507,
        _ => 500,
    };

    /// <summary>Whether another try of what failed with the status can succeed.</summary>
    public static bool MayPassLater(int status) => status is 408 or 429 or 502 or 503 or 504;

    /// <summary>
    /// The same of an answer. What was partly done may be sent again, as each operation has an id. That is of use where replicas were the
    /// reason, and not the value.
    /// </summary>
    public static bool MayPassLater(int status, string code, int replicas) =>
        MayPassLater(status) || (code == KvCodes.PartlyDone && replicas > 0);

    /// <summary>
    /// Whether an answer says for certain that nothing was done: the request was not valid, or not whole. Of an overload that is so where no replica was asked. Even a condition that does not hold is no proof: a replica that was
    /// given up before may have stored the write.
    /// </summary>
    public static bool IsUndone(string code, int replicas) =>
        code is KvCodes.InvalidArgument or KvCodes.ValueTooLarge or KvCodes.NotFound or KvCodes.RequestTimeout
            or KvCodes.Unauthorized or KvCodes.Forbidden or KvCodes.TooManyRequests || (code == KvCodes.Overloaded && replicas == 0);
}
