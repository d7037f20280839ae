using OrleansKv.Admission.Load;
using OrleansKv.Admission.Memory;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Usage;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination;

/// <summary>Why a request cannot use a bucket of this kind; null if it can.</summary>
internal delegate string? KindCheck(string name, BucketProperties bucket);

/// <summary>What all coordinators of client requests do alike: they let one in while the node has room, and note how it ends.</summary>
internal sealed class RequestRunner(
    WorkUnderWay requests, CoordinationOptions options, TimeProvider time, BucketLookup buckets, ForegroundLatency latency,
    ClockSync clocks, Peers peers, ClusterCatalog cluster, Quotas quotas, RecentOverload overload)
{
    /// <summary>Stands for the keys of a request that has several, or a partition.</summary>
    public const string AnyKey = "*";

    private static readonly RequestError TooLate =
        new(KvErrorCode.DeadlineExceeded, "The deadline passed before the request began; nothing was asked or written.");

    private static readonly TimeSpan FullFor = TimeSpan.FromSeconds(30);

    private long _fullAt;

    /// <summary>Whether a request has lately been refused for lack of disk space or memory.</summary>
    public bool WasFull => Volatile.Read(ref _fullAt) is not 0 and var at && time.GetElapsedTime(at) < FullFor;

    /// <summary>
    /// Lets a request in, whose end is to be noted when its work has ended: a client that goes away does not end it. Else says why not.
    /// </summary>
    /// <param name="bytes">Of the value that it writes; 0 for other requests.</param>
    public RequestError? Enter(long bytes)
    {
        if (!requests.TryBegin())
            return Overloaded("requests", $"The node runs {options.MaxConcurrentRequests} requests already, as many as it may");
        if (requests.TryHold(bytes)) return null;
        requests.End();
        return TooManyBytes();
    }

    /// <summary>The refusal of a request for whose value there is no room.</summary>
    public RequestError TooManyBytes() =>
        Overloaded(
            "bytes", $"The values that the node is writing have as many bytes as they may, {options.MaxRequestBytesInFlight}");

    /// <summary>Runs a request, if the node has room for it, with its span and its metrics, whichever way it ends.</summary>
    public async ValueTask<TResult> MeasureAsync<TGrain, TRequest, TResult>(
        KvOperation operation,
        TGrain grain,
        TRequest request,
        long bytes,
        Func<TGrain, TRequest, Task<TResult>> run,
        Func<TGrain, RequestError, TResult> refuse,
        Func<TResult, RequestError?> errorOf,
        CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        using var span = KvTracing.Start(operation);
        var outcome = KvOutcome.Failed;
        if (Enter(bytes) is { } refusal)
        {
            span.Note(refusal);
            CoordinationMetrics.RequestEnded(operation, KvOutcome.Of(refusal), time.GetElapsedTime(started));
            return refuse(grain, refusal);
        }

        Task<TResult>? work = null;
        try
        {
            work = run(grain, request);
            var result = await work.WaitAsync(cancellationToken);
            outcome = KvOutcome.Of(errorOf(result));
            span.Note(errorOf(result));
            if (errorOf(result) is { Code: KvErrorCode.StoreFull, IsOverQuota: false }) Volatile.Write(ref _fullAt, time.GetTimestamp());
            return result;
        }
        catch (OperationCanceledException)
        {
            outcome = KvOutcome.Cancelled;
            throw;
        }
        finally
        {
            requests.EndAfter(work, bytes);
            var duration = time.GetElapsedTime(started);
            CoordinationMetrics.RequestEnded(operation, outcome, duration);
            latency.Record(duration);
        }
    }

    /// <summary>Finds out how a request for a key is to be run, or why it is not. What it does not say is as the bucket has it.</summary>
    /// <remarks><paramref name="adds"/>: about the bytes that count against the quota; null if the request only reads or removes.</remarks>
    public async ValueTask<(RequestError? Refusal, DataTarget? Target)> PrepareAsync(
        ObjectKey key, QuorumSize? r, QuorumSize? w, TimeSpan? timeout, bool? sloppy, DateTimeOffset? notAfter = null,
        long? adds = null, KindCheck? kind = null)
    {
        if ((RequestRules.Check(key) ?? RequestRules.CheckTimeout(timeout, options)) is { } badRequest) return (badRequest.NotDone(), null);
        if (!clocks.IsChecked) await Waits.EndsWithinAsync(clocks.CheckAsync(), (timeout ?? options.RequestTimeout) / 4, time);
        var deadline = DeadlineOf(timeout);
        if (notAfter < deadline) deadline = notAfter.Value;
        var found = await FindAsync(key.Bucket, deadline);
        if (found.Properties is { } known && kind?.Invoke(key.Bucket, known) is not null)
            found = await FindNewestAsync(key.Bucket, kind, deadline);
        if (found.Properties is not { } bucket) return (found.Error!.NotDone(), null);
        if (time.GetUtcNow() >= deadline) return (TooLate.NotDone(), null);
        if (r is not null || w is not null)
        {
            var (asked, replicas) = (bucket with { R = r ?? bucket.R, W = w ?? bucket.W }, buckets.ReplicasOf(bucket));
            var reason = BucketRules.CheckQuorums(asked);
            if (reason is null) (bucket, reason) = (asked, BucketRules.CheckCounts(r ?? default, w ?? default, replicas));
            // These quorums intersect only while the cluster is small. The bucket's own also do if it grows during the request.
            else if (BucketRules.CheckQuorums(asked with { N = replicas }) is null) reason = null;
            if (reason is not null) return (RequestRules.Invalid(reason).NotDone(), null);
        }

        var isSloppy = sloppy ?? bucket.Consistency == Consistency.Eventual;
        if (isSloppy && bucket.Consistency != Consistency.Eventual)
        {
            var detail = $"The bucket is {EnumText.Of(bucket.Consistency)}: only its home replicas count, so that sloppy cannot be true.";
            return (RequestRules.Invalid(detail).NotDone(), null);
        }
        if (key.Key != AnyKey) peers.NoteRequest(key, bucket);
        var kindVersion = peers.Catalog.KindVersionFor(key.Bucket, bucket.N);
        var target = new DataTarget(key, bucket, isSloppy, deadline)
        {
            KindVersion = kindVersion,
            NeedsWitnesses = true,
            MayBeExtended = timeout is null && notAfter is null,
        };
        return adds is { } bytes && bucket.QuotaBytes is { } quota ? await quotas.AdmitAsync(target, quota, bytes) : (null, target);
    }

    /// <summary>When a request must be answered.</summary>
    public DateTimeOffset DeadlineOf(TimeSpan? timeout) => time.GetUtcNow() + (timeout ?? options.RequestTimeout);

    private async ValueTask<(RequestError? Error, BucketProperties? Properties)> FindAsync(string bucket, DateTimeOffset deadline)
    {
        var found = await buckets.FindTrustedAsync(bucket, deadline);
        var isDecided = found.Properties?.Consistency == Consistency.Linearizable || buckets.StateOf(bucket) == BucketState.Plain;
        return isDecided ? found : await buckets.FindDecidedAsync(bucket, deadline);
    }

    /// <summary>The node may have missed a change. Clients do not retry an invalid request, so only a majority may call it one.</summary>
    private async Task<(RequestError? Error, BucketProperties? Properties)> FindNewestAsync(
        string bucket, KindCheck kind, DateTimeOffset deadline)
    {
        var reach = await cluster.SyncAsync(time.GetUtcNow() + Waits.Half(peers, deadline));
        var found = await FindAsync(bucket, deadline);
        return found.Properties is { } newest && kind(bucket, newest) is { } reason
            ? (reach.Error ?? RequestRules.Invalid(reason), null)
            : found;
    }

    private RequestError Overloaded(string limit, string reason)
    {
        CoordinationMetrics.Refusals.Add(1, limit);
        overload.NoteRefusal(limit);
        return new RequestError(KvErrorCode.Overloaded, $"{reason}. Nothing was asked or written: try again later.").NotDone();
    }
}
