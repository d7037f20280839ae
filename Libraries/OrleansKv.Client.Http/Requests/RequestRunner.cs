using System.Diagnostics;
using OrleansKv.Client.Buckets;
using OrleansKv.Client.Http;
using OrleansKv.Client.Routing;
using OrleansKv.Client.Telemetry;
using OrleansKv.Client.Transport;
using OrleansKv.Client.Trips;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Requests;

/// <summary>
/// Runs a call: chooses where to send it, tries again where that is safe, and ends in time. It is tried again after a failure that may pass, and then only if that certainly left nothing done, or
/// the call may be repeated.
/// </summary>
internal sealed partial class RequestRunner(
    KvClientOptions options, IKvTransport transport, RingCache ring, UnreachableAddresses unreachable, SlowAddresses? slow,
    RetryPauses backoff, TimeProvider time, ILogger logger)
{
    /// <summary>What an answer may take on its way, in addition to the time that the cluster may take for it.</summary>
    private static readonly TimeSpan Way = TimeSpan.FromSeconds(1);

    /// <summary>How long a failed write waits to learn whether its bucket is linearizable.</summary>
    private static readonly TimeSpan LookUpTime = TimeSpan.FromSeconds(2);

    private readonly RetryBudget _budget = new(time);
    private readonly string _through = options.Orleans is null ? options.ReadRoute().Through : "";
    private uint _turn;

    public BucketKinds Buckets { get; } = new();

    /// <remarks><paramref name="ringVersionOf"/>: the ring's version that an answer tells of; 0 for none.</remarks>
    public async Task<TResult> RunAsync<TResult>(
        Call call, Func<string, CancellationToken, Task<TResult>> attempt, Func<TResult, long> ringVersionOf, CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        var outcome = "cancelled";
        using var span = ClientMetrics.Start(call.Operation);
        try
        {
            var result = await TryAllAsync(call, attempt, ringVersionOf, started, cancellationToken);
            outcome = "ok";
            return result;
        }
        catch (KvException exception)
        {
            outcome = exception.Code;
            span?.SetStatus(ActivityStatusCode.Error, exception.Code);
            throw;
        }
        finally
        {
            ClientMetrics.CallEnded(call.Operation, outcome, time.GetElapsedTime(started));
        }
    }

    private async Task<TResult> TryAllAsync<TResult>(
        Call call, Func<string, CancellationToken, Task<TResult>> attempt, Func<TResult, long> ringVersionOf, long started, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var patience = call.Timeout is { } own && own < TimeSpan.FromDays(1) ? own + Way : options.AttemptTimeout;
        var limit = patience > options.Timeout && call.Timeout is not null ? patience : options.Timeout;
        (patience, limit) = (patience + call.Wait, limit + call.Wait);
        var addresses = await AddressesAsync(call, cancellationToken);
        KvException? doubtful = null, clearest = null;
        for (var retries = 0; ;)
        {
            var address = addresses.Next();
            var sent = time.GetTimestamp();
            var timed = call.IsTimed && addresses.HasChoice
                ? slow?.Begin(address, call.IsWrite, addresses.IsByKey ? call.Key : null)
                : null;
            long? answerBytes = null;
            KvException failure;
            try
            {
                var left = limit - time.GetElapsedTime(started);
                var result = await TryAsync(address, attempt, patience < limit ? patience : limit, left, cancellationToken);
                if (timed is not null) answerBytes = BytesOf(result);
                _budget.NoteSuccess();
                unreachable.Remove(address);
                ring.Note(ringVersionOf(result), address);
                if (call.Key is { } key) Buckets.Note(key.Bucket, result);
                return result;
            }
            catch (KvException exception)
            {
                failure = exception;
            }
            finally
            {
                if (timed is not null) slow!.End(timed, answerBytes);
            }

            Note(failure, address);
            clearest = Clearer(failure, clearest);
            var movesOn = failure.IsUnreachable && addresses.HasUntried;
            var mayRetry = failure.MayPass && (movesOn || retries < options.MaxRetries);
            if (mayRetry && !failure.IsCertainlyUndone && !call.MayRepeat)
            {
                mayRetry = call.Key is not null && !failure.IsOfPlainBucket
                    && await IsLinearizableAsync(call, addresses.Upcoming, limit - time.GetElapsedTime(started), cancellationToken);
            }
            if (!mayRetry)
                throw Explain(call, Verdict(call, failure, doubtful), clearest);
            if (call.IsWrite && !failure.IsCertainlyUndone)
                doubtful ??= failure;
            if (movesOn)
                continue;

            var pause = backoff.Pause(retries++, failure.RetryAfter);
            // An attempt that is cut short would turn "not done" into "unknown".
            var needed = failure is { Code: KvCodes.QuorumNotMet, IsCertainlyUndone: true } ? time.GetElapsedTime(sent) * 1.5 : default;
            if (pause + needed >= limit - time.GetElapsedTime(started) || (RetryBudget.AppliesTo(failure) && !_budget.TryTake()))
                throw Explain(call, Verdict(call, failure, doubtful), clearest);
            ClientMetrics.Retried(call.Operation, failure.Code);
            logger.Retrying(call.Operation, failure.Code, pause);
            await Task.Delay(pause, time, cancellationToken);
        }
    }

    private static long BytesOf<TResult>(TResult result) => result switch
    {
        KvGetResult found => found.Siblings.Sum(static value => (long)value.Bytes.Length),
        KvUpdateResult updated => updated.Json?.Length ?? 0,
        _ => 0,
    };

    /// <summary>
    /// What the caller is told. Once a try of a write may have been carried out, what a later one was refused for says nothing of the write as a whole: the condition that no longer holds may be
    /// the first try's own doing. Then the first doubt is the answer. Only what was partly done is beyond doubt.
    /// So is a failed condition in a linearizable bucket.
    /// </summary>
    private static KvException Verdict(Call call, KvException failure, KvException? doubtful) =>
        call.IsWrite && doubtful is not null && failure.Code != KvCodes.PartlyDone && !failure.IsFinalRefusal
        && (failure.IsCertainlyUndone || !failure.MayPass)
            ? doubtful
            : failure;

    /// <summary>Prefers the clearest failure of a call, unless that would misstate what became of a write.</summary>
    private static KvException Explain(Call call, KvException verdict, KvException clearest) =>
        !call.IsWrite || (clearest.MayPass && clearest.IsCertainlyUndone == verdict.IsCertainlyUndone)
            ? Clearer(verdict, clearest)
            : verdict;

    /// <summary>A node's refusal says more than a time-out or a proxy's 503, and those say more than a dead endpoint.</summary>
    private static KvException Clearer(KvException failure, KvException? other)
    {
        return other is not null && Rank(other) > Rank(failure) ? other : failure;

        static int Rank(KvException each) =>
            each.IsUnreachable ? 0 : each is { Code: KvCodes.ClusterUnavailable or KvCodes.DeadlineExceeded, Replicas: [] } ? 1 : 2;
    }

    /// <summary>Whether the bucket honors the call's idempotency key. False if nobody tells in time.</summary>
    private async Task<bool> IsLinearizableAsync(Call call, string address, TimeSpan left, CancellationToken cancellationToken)
    {
        var bucket = call.Key!.Value.Bucket;
        if (Buckets.IsLinearizable(bucket) is { } known) return known;
        try
        {
            var properties = await TryAsync(
                address, (at, token) => transport.GetBucketAsync(at, bucket, token), LookUpTime, left, cancellationToken);
            Buckets.Note(bucket, properties);
            return Buckets.IsLinearizable(bucket) is true;
        }
        catch (KvException)
        {
            // The caller gets the failure of the write.
            return false;
        }
    }

    private async ValueTask<RequestAddresses> AddressesAsync(Call call, CancellationToken cancellationToken)
    {
        if (transport is HttpTransport { Discovers: true } http) await DiscoverAsync(http, cancellationToken);
        // A call without a key needs no ring, but it needs the other nodes once the endpoints are gone.
        var table = call.Key is not null || ring.Discovered is not null ? await ring.GetAsync(cancellationToken) : null;
        var homes = call.Key is { } key && table is not null ? table.HomesOf(key, Buckets.SeparatorOf(key.Bucket)) : [];
        return new RequestAddresses(transport, homes, Interlocked.Increment(ref _turn), unreachable, slow, ring.Discovered);
    }

    private async Task DiscoverAsync(HttpTransport http, CancellationToken cancellationToken)
    {
        try
        {
            await http.DiscoverAsync(cancellationToken).WaitAsync(options.Timeout, time, cancellationToken);
        }
        catch (TimeoutException exception)
        {
            throw KvErrors.NotSent($"Service discovery did not answer within {options.Timeout}.", exception);
        }
    }

    private void Note(KvException failure, string address)
    {
        ring.Note(failure.RingVersion, address);
        if (failure.IsUnreachable) ring.Discovered?.NoteUnreachable(address);
        if (failure.IsUnreachable && unreachable.Add(address))
            logger.Unreachable(failure, address, options.UnreachableFor);
    }

    /// <param name="address">Where.</param>
    /// <param name="attempt">Makes the try.</param>
    /// <param name="patience">How long it is to be waited for.</param>
    /// <param name="left">How much time the call has left.</param>
    /// <param name="cancellationToken">The caller's.</param>
    private async Task<TResult> TryAsync<TResult>(
        string address, Func<string, CancellationToken, Task<TResult>> attempt, TimeSpan patience, TimeSpan left, CancellationToken cancellationToken)
    {
        if (left <= TimeSpan.Zero)
            throw KvErrors.Unanswered(TimeSpan.Zero, isWholeCall: true, isUnreachable: false, null, _through);
        var wait = patience < left ? patience : left;
        using var timer = new CancellationTokenSource(wait, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellationToken);
        try
        {
            return await attempt(address, either.Token);
        }
        catch (CancelledUnsentException) when (!cancellationToken.IsCancellationRequested)
        {
            throw KvErrors.NoConnection(wait);
        }
        catch (OperationCanceledException exception) when (!cancellationToken.IsCancellationRequested)
        {
            // What little was left of a call's time is no measure of a node.
            throw KvErrors.Unanswered(wait, isWholeCall: wait == left, isUnreachable: wait * 2 >= patience, exception, _through);
        }
        catch (OperationCanceledException exception)
        {
            throw new OperationCanceledException(exception.Message, exception, cancellationToken);
        }
    }
}

/// <summary>What the runner has to know of a call.</summary>
/// <param name="Operation">Its name in metrics, traces and logs.</param>
/// <param name="Key">The key by which it is routed; null when it may go anywhere.</param>
/// <param name="Timeout">How long the cluster may take for a try; null: its default.</param>
/// <param name="IsWrite">True when it changes something, so that a failure may leave it done.</param>
/// <param name="MayRepeat">True when it may be tried again after a failure that may have left it done: a read, or a write of which a second one changes nothing.</param>
internal sealed record Call(string Operation, ObjectKey? Key, TimeSpan? Timeout, bool IsWrite, bool MayRepeat)
{
    /// <summary>How long the cluster may wait on purpose, on top of the time-outs.</summary>
    public TimeSpan Wait { get; init; }

    /// <summary>True when its time tells how fast an address is: it has one key, sends little, and does not wait on purpose.</summary>
    public bool IsTimed { get; init; }
}

/// <summary>The pauses before retries, by the client's options and the server's wish.</summary>
internal sealed class RetryPauses(KvClientOptions options, Func<double> random)
{
    /// <param name="retries">How many retries there were.</param>
    /// <param name="retryAfter">What the server asks for; a client that comes sooner is only turned away again.</param>
    public TimeSpan Pause(int retries, TimeSpan? retryAfter)
    {
        var pause = new Backoff(options.RetryDelay, options.MaxRetryDelay).Jittered(retries, random());
        return retryAfter > pause ? retryAfter.Value : pause;
    }
}
