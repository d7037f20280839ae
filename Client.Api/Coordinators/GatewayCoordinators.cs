using System.Runtime.ExceptionServices;
using OrleansKv.Changes;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Transactions;

namespace OrleansKv.Client.Api.Coordinators;

/// <summary>
/// The coordinators behind a cluster's gateways. Orleans waits for the answer of a gateway that was killed, or is frozen, until the call's own time-out; here another coordinator is asked long before
/// that, where a request may be carried out twice: a read, and a write without a condition. None may write after it was given up: it would
/// replace what has been written since. Each write has an idempotency key, so the second coordinator finds what the first has made of it.
/// </summary>
internal sealed class GatewayCoordinators(ClusterGrains grains, Lanes lanes, FailoverOptions options, TimeProvider time, ILogger<GatewayCoordinators> logger) : ICoordinators
{
    /// <summary>How many coordinators a request is sent to at most.</summary>
    private const int MaxAttempts = 4;

    /// <summary>In attempts: more than one, and safely less than two, because timers may fire early.</summary>
    private const double LongSilence = 1.5;

    /// <summary>The coordinator refuses a request that wants to take longer than its node lets it; until then no clock is to overflow.</summary>
    private static readonly TimeSpan MostTime = TimeSpan.FromDays(1);

    /// <summary>Less time than this is not worth asking another one for.</summary>
    private static readonly TimeSpan LeastTime = TimeSpan.FromMilliseconds(100);

    /// <summary>What an answer may take on its way, in addition to the time that the request has.</summary>
    private static readonly TimeSpan Way = TimeSpan.FromSeconds(1);

    public ValueTask<GetResult> GetAsync(GetRequest request, CancellationToken cancellationToken) => RunAsync(
        request, request.Timeout, isWrite: false, mayRepeat: true,
        static (grains, lane, request, bounds, cancellation) => grains.Coordinator(lane).GetAsync(request with { Timeout = bounds.Timeout }, cancellation),
        static result => result.Error, cancellationToken);

    public ValueTask<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken) => RunAsync(
        Repeats.WithKey(request), request.Timeout, isWrite: true, mayRepeat: request.Precondition is null,
        static (grains, lane, request, bounds, cancellation) => grains.Coordinator(lane).PutAsync(request with { Timeout = bounds.Timeout, NotAfter = bounds.NotAfter }, cancellation),
        static result => result.Error, cancellationToken);

    public ValueTask<BulkResult> PutManyAsync(BulkRequest request, CancellationToken cancellationToken) => RunAsync(
        Repeats.WithKey(request), request.Timeout, isWrite: true, mayRepeat: !request.HasCondition,
        static (grains, lane, request, bounds, cancellation) =>
            grains.At<IBulkGrain>(lane).PutManyAsync(request with { Timeout = bounds.Timeout, NotAfter = bounds.NotAfter }, cancellation),
        static result => result.Error, cancellationToken);

    /// <summary>With an idempotency key only one copy commits. So the first answer counts, and a slow copy keeps all its time.</summary>
    public ValueTask<TransactionResult> TransactAsync(TransactionRequest request, CancellationToken cancellationToken) => RunAsync(
        request with { NotAfter = time.GetUtcNow() + (request.Timeout ?? options.CallTimeout) + Way }, request.Timeout,
        isWrite: !request.MayRepeat(), request.MayRepeat(),
        static (grains, lane, request, bounds, cancellation) =>
            grains.At<ITransactionGrain>(lane).TransactAsync(request with { Timeout = bounds.Timeout }, cancellation),
        static result => result.Error, cancellationToken);

    public ValueTask<PutResult> DeleteAsync(DeleteRequest request, CancellationToken cancellationToken) => RunAsync(
        Repeats.WithKey(request), request.Timeout, isWrite: true, mayRepeat: request.Precondition is null,
        static (grains, lane, request, bounds, cancellation) => grains.Coordinator(lane).DeleteAsync(request with { Timeout = bounds.Timeout, NotAfter = bounds.NotAfter }, cancellation),
        static result => result.Error, cancellationToken);

    /// <summary>
    /// As a read, the first answer counts: a second touch changes nothing, and one that comes late replaces nothing that was written since.
    /// </summary>
    public ValueTask<PutResult> TouchAsync(TouchRequest request, CancellationToken cancellationToken) => RunAsync(
        request, request.Timeout, isWrite: false, mayRepeat: true,
        static (grains, lane, request, bounds, cancellation) => grains.Coordinator(lane).TouchAsync(request with { Timeout = bounds.Timeout }, cancellation),
        static result => result.Error, cancellationToken);

    /// <summary>As a read, the first answer counts: however many carry it out, it has one name and counts once.</summary>
    public ValueTask<DataResult> UpdateAsync(DataUpdate request, CancellationToken cancellationToken) => RunAsync(
        request, request.Timeout, isWrite: false, mayRepeat: true,
        static (grains, lane, request, bounds, cancellation) =>
            grains.At<IDataGrain>(lane).SendAsync(request with { Timeout = bounds.Timeout }, cancellation),
        static result => result.Error, cancellationToken);

    public ValueTask<BucketResult> GetBucketAsync(string bucket, CancellationToken cancellationToken) => RunAsync(
        bucket, null, isWrite: false, mayRepeat: true,
        static (grains, lane, bucket, _, cancellation) => grains.Coordinator(lane).GetBucketAsync(bucket, cancellation),
        static result => result.Error, cancellationToken);

    /// <summary>One coordinator is asked: properties that the first of two wrote late would replace newer ones.</summary>
    public ValueTask<ChangedBucket> ChangeBucketAsync(string bucket, BucketChange change, CancellationToken cancellationToken) => RunAsync(
        change, null, isWrite: true, mayRepeat: false,
        (grains, lane, request, _, cancellation) => grains.Coordinator(lane).ChangeBucketAsync(bucket, request, cancellation),
        static changed => changed.Result.Error, cancellationToken);

    /// <summary>A dead gateway looks like a quiet bucket. So the wait is short, and a second coordinator does not wait at all.</summary>
    public ValueTask<ChangePage> ReadChangesAsync(string bucket, ChangesRequest request, CancellationToken cancellationToken)
    {
        var wait = request.Wait < 2 * options.AttemptTimeout ? request.Wait : 2 * options.AttemptTimeout;
        return RunAsync(
            request with { Wait = wait }, null, isWrite: false, mayRepeat: true,
            (grains, lane, request, _, cancellation) => grains.At<IChangesGrain>(lane).ReadAsync(bucket, request, cancellation),
            static page => page.Error, cancellationToken, wait);
    }

    public ValueTask<TResult> AskAsync<TGrain, TResult>(Func<TGrain, CancellationToken, ValueTask<TResult>> question, CancellationToken cancellationToken) where TGrain : IGrainWithIntegerKey =>
        RunAsync(
            question, null, isWrite: false, mayRepeat: true,
            static (grains, lane, question, _, cancellation) => question(grains.At<TGrain>(lane), cancellation),
            static _ => null, cancellationToken);

    /// <param name="request">The request.</param>
    /// <param name="timeout">How long it may take; null when it does not say.</param>
    /// <param name="isWrite">Whether it writes.</param>
    /// <param name="mayRepeat">Whether two coordinators may carry it out.</param>
    /// <param name="send">Sends it to one of them.</param>
    /// <param name="errorOf">What an answer refuses it for.</param>
    /// <param name="cancellationToken">The client's.</param>
    /// <param name="idle">How long the first coordinator may wait on purpose.</param>
    private async ValueTask<TResult> RunAsync<TRequest, TResult>(
        TRequest request,
        TimeSpan? timeout,
        bool isWrite,
        bool mayRepeat,
        Func<ClusterGrains, int, TRequest, AttemptBounds, CancellationToken, ValueTask<TResult>> send,
        Func<TResult, RequestError?> errorOf,
        CancellationToken cancellationToken,
        TimeSpan idle = default)
    {
        var started = time.GetTimestamp();
        // Questions go to grains whose keys have other gateways, and a read of changes is silent on purpose.
        var showsSilence = request is not (Delegate or ChangesRequest);
        var limit = timeout > MostTime ? MostTime : timeout ?? (options.CallTimeout + idle);
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var attempts = new Attempts<TResult>(lanes, isWrite, time, logger, errorOf);
        try
        {
            while (true)
            {
                var left = limit - time.GetElapsedTime(started);
                if (attempts.Count > 0 && left < LeastTime) throw Unanswered(attempts.Failure);
                var isLast = !mayRepeat || attempts.Count + 1 == MaxAttempts || left < options.AttemptTimeout + LeastTime;
                var wait = isLast ? left + Way : options.AttemptTimeout + (attempts.Count == 0 ? idle : default);
                var bounds = new AttemptBounds(attempts.Count == 0 || timeout is null ? timeout : left, time.GetUtcNow() + wait);
                if (showsSilence) lanes.BeginSilence();
                attempts.Begin(async lane => await send(grains, lane, request, bounds, abandoned.Token), !isLast, idle > TimeSpan.Zero);
                var answer = await attempts.FirstAnswerAsync(wait, cancellationToken);
                if (answer is null) lanes.LeaveSilence(LongSilence * options.AttemptTimeout);
                else if (showsSilence) lanes.EndSilence();
                if (answer is not null && (!isWrite || attempts.Count == 1 || IsDone(answer, errorOf)))
                    return attempts.Count == 1 ? await answer : Repeats.AnswerOf(await answer);
                if (isLast || answer is not null) throw Unanswered(attempts.Failure);
                ApiMeter.Repeats.Add(1);
                request = Repeats.Of(request);
            }
        }
        finally
        {
            // Whoever is still at it works for nobody.
            if (attempts.Abandon()) await abandoned.CancelAsync();
        }
    }

    /// <summary>What a later coordinator refuses a write for says nothing of what an earlier one has made of it.</summary>
    private static bool IsDone<TResult>(Task<TResult> answer, Func<TResult, RequestError?> errorOf) => !answer.IsCompletedSuccessfully || errorOf(answer.Result) is null;

    private static Exception Unanswered(Exception? failure)
    {
        if (failure is not null) ExceptionDispatchInfo.Throw(failure);
        return new TimeoutException("No coordinator that was asked answered in time.");
    }
}

/// <summary>How a standalone front door fails over when a gateway does not answer.</summary>
internal sealed record FailoverOptions
{
    /// <summary>Time before another coordinator is asked too. Keep it above <c>ReplicaTimeout</c>. 100 ms to 60 s; default 2 s.</summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Time for a request without a timeout; at least <c>RequestTimeout</c>. 100 ms to 10 min; default 10 s.</summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a route that did not answer is avoided. 100 ms to 10 min; default 10 s.</summary>
    public TimeSpan SuspicionTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <exception cref="ArgumentException">A value is out of its bounds; the message names it.</exception>
    public void Validate()
    {
        Check(AttemptTimeout, TimeSpan.FromSeconds(60), nameof(AttemptTimeout));
        Check(CallTimeout, TimeSpan.FromMinutes(10), nameof(CallTimeout));
        Check(SuspicionTime, TimeSpan.FromMinutes(10), nameof(SuspicionTime));
    }

    private static void Check(TimeSpan value, TimeSpan most, string name)
    {
        if (value < TimeSpan.FromMilliseconds(100) || value > most) throw new ArgumentException($"Kv:Failover:{name} must be 100 ms to {most}; it is {value}.");
    }
}
