using OrleansKv.Client.Api.Cluster;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.Coordinators;

/// <summary>
/// The keys that stateless grains are called by. An Orleans client binds a key to the next gateway at its first call, and keeps it there
/// as long as the connection lasts. So calls that take the lanes in turn are spread over the gateways of that moment, and a lane whose
/// call is not answered tells of a gateway to leave out for a while. Only other keys reach gateways that came later.
/// </summary>
internal sealed class Lanes(int count, TimeSpan suspicionTime, TimeProvider time)
{
    /// <summary>How many a front door of its own has: several for each gateway of a cluster of ordinary size.</summary>
    internal const int ForManyGateways = 32;

    /// <summary>Each key keeps an activation alive on a node, so the sets repeat. A reused key may keep its gateway.</summary>
    private const int KeySets = 16;

    private const long NoSilence = long.MinValue;

    private KeySet _current = new(0, 0, count);
    private uint _turn;

    public int Count => count;

    /// <summary>All keys are below this.</summary>
    public int KeyLimit => count * KeySets;

    private KeySet Current => Volatile.Read(ref _current);

    /// <summary>The next one that is trusted; the next one where none is.</summary>
    public int Next()
    {
        if (count == 1) return 0;
        var keys = Current;
        for (var tried = 0; tried < count; tried++)
        {
            var lane = Turn();
            if (IsTrusted(keys, lane)) return keys.Start + lane;
        }
        return keys.Start + Turn();
    }

    /// <summary>The first that is trusted, the same one as long as it is: what one node was told, another one may not have heard of yet.</summary>
    public int First()
    {
        var keys = Current;
        return keys.StartOfFirst + Enumerable.Range(0, count).FirstOrDefault(lane => IsTrusted(keys, lane));
    }

    /// <summary>The trusted one that was answered last: while one gateway is silent, what others send to the rest of them goes on being answered.</summary>
    public int LastAnswered()
    {
        var (keys, best, lastAnswer) = (Current, -1, long.MinValue);
        for (var lane = 0; lane < count; lane++)
        {
            var answer = Volatile.Read(ref keys.LastAnswers[lane]);
            if (answer > lastAnswer && IsTrusted(keys, lane)) (best, lastAnswer) = (lane, answer);
        }
        return keys.Start + (best < 0 ? Turn() : best);
    }

    public void Answered(int key)
    {
        var keys = Current;
        if (count > 1 && keys.Has(key)) Volatile.Write(ref keys.LastAnswers[key - keys.Start], time.GetTimestamp());
    }

    /// <summary>Leaves one out for a while. False when it was left out already, or its key is no longer in use.</summary>
    public bool Suspect(int key)
    {
        var keys = Current;
        if (!keys.Has(key)) return false;
        var wasTrusted = IsTrusted(keys, key - keys.Start);
        var trustedFrom = time.GetTimestamp() + (long)(suspicionTime.TotalSeconds * time.TimestampFrequency);
        Volatile.Write(ref keys.TrustedFrom[key - keys.Start], trustedFrom);
        return wasTrusted;
    }

    /// <summary>Gives all lanes other keys, so that they reach new gateways. <see cref="First"/> keeps its node.</summary>
    public void Spread()
    {
        var keys = Current;
        Interlocked.CompareExchange(ref _current, new KeySet(After(keys), keys.StartOfFirst, count), keys);
    }

    /// <summary>A request is sent. A silence begins with it, unless one has begun already.</summary>
    public void BeginSilence() => Interlocked.CompareExchange(ref Current.SilentSince, time.GetTimestamp(), NoSilence);

    /// <summary>A request was answered.</summary>
    public void EndSilence() => Volatile.Write(ref Current.SilentSince, NoSilence);

    /// <summary>Takes other keys if no request was answered for so long: all lanes may lead to one frozen gateway.</summary>
    public void LeaveSilence(TimeSpan longest)
    {
        var keys = Current;
        var since = Volatile.Read(ref keys.SilentSince);
        if (since != NoSilence && time.GetElapsedTime(since) > longest)
            Interlocked.CompareExchange(ref _current, new KeySet(After(keys), After(keys), count), keys);
    }

    private int After(KeySet keys) => (keys.Start + count) % KeyLimit;

    private bool IsTrusted(KeySet keys, int lane)
    {
        var from = Volatile.Read(ref keys.TrustedFrom[lane]);
        return from == 0 || time.GetTimestamp() >= from;
    }

    private int Turn() => (int)(Interlocked.Increment(ref _turn) % (uint)count);

    /// <summary>One key for each lane, and what is known of its gateway.</summary>
    private sealed class KeySet(int start, int startOfFirst, int count)
    {
        public long SilentSince = NoSilence;

        public int Start => start;

        public int StartOfFirst => startOfFirst;

        public long[] TrustedFrom { get; } = new long[count];

        public long[] LastAnswers { get; } = new long[count];

        public bool Has(int key) => key >= start && key < start + LastAnswers.Length;
    }
}

/// <summary>
/// The coordinators that were asked to run one request. Of those that were asked to read, the first to answer counts. Of those that were asked to write only the last counts: those before it have no
/// more time, and so the client never goes on while one of them may still write.
/// </summary>
internal sealed class Attempts<TResult>(Lanes lanes, bool isWrite, TimeProvider time, ILogger logger, Func<TResult, RequestError?> errorOf)
{
    private readonly List<Attempt> _underWay = new(1);

    /// <summary>How many have been asked.</summary>
    public int Count { get; private set; }

    /// <summary>Why the last one of those that failed did; null while none has.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>Asks one more: the first at the next lane, every other where there was an answer last.</summary>
    /// <param name="send">Sends the request into a lane.</param>
    /// <param name="isLimited">Whether it has less time than the request, so that its time being up is no answer.</param>
    /// <param name="waits">Whether it waits on purpose. Silence is then noticed late, so it goes where there was an answer last.</param>
    public void Begin(Func<int, Task<TResult>> send, bool isLimited, bool waits = false)
    {
        if (isWrite) Abandon();
        var lane = Count == 0 && !waits ? lanes.Next() : lanes.LastAnswered();
        Count++;
        _underWay.Add(new Attempt(lane, send(lane), isLimited));
    }

    /// <summary>The call that was answered first; null when all have failed, or time is up, whereupon the lanes that did not answer are suspected.</summary>
    public async Task<Task<TResult>?> FirstAnswerAsync(TimeSpan wait, CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        while (_underWay.Count > 0)
        {
            Task any = _underWay.Count == 1 ? _underWay[0].Call : Task.WhenAny(_underWay.Select(static attempt => attempt.Call));
            await any.WaitAsync(Left(), time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
            var ended = _underWay.FindIndex(static attempt => attempt.Call.IsCompleted);
            if (ended < 0)
            {
                foreach (var attempt in _underWay) Suspect(attempt.Lane, null);
                return null;
            }

            var first = _underWay[ended];
            _underWay.RemoveAt(ended);
            if (!HasFailed(first)) return first.Call;
            if (isWrite && MayStillRun(first.Call)) await Task.Delay(Left(), time, cancellationToken);
        }
        return null;

        TimeSpan Left() => wait - time.GetElapsedTime(started) is var left && left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }

    /// <summary>Gives up those that have not answered.</summary>
    /// <returns>False when there is none.</returns>
    public bool Abandon()
    {
        var hasAny = _underWay.Count > 0;
        foreach (var attempt in _underWay)
            attempt.Call.ContinueWith(static call => call.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        _underWay.Clear();
        return hasAny;
    }

    private bool HasFailed(Attempt attempt)
    {
        var call = attempt.Call;
        if (call.IsCompletedSuccessfully)
        {
            lanes.Answered(attempt.Lane);
            return attempt.IsLimited && errorOf(call.Result) is { Code: KvErrorCode.DeadlineExceeded };
        }

        var failure = call.IsCanceled ? new TaskCanceledException(call) : call.Exception!.InnerException;
        if (failure is not (OrleansException or TimeoutException or ClusterUnavailableException or OperationCanceledException)) return false;
        Failure = failure;
        Suspect(attempt.Lane, failure);
        return true;
    }

    /// <summary>What was rejected, or never sent, is not run; a connection that broke says nothing of what had come through it.</summary>
    private static bool MayStillRun(Task<TResult> call) => !call.IsCompletedSuccessfully && call.Exception?.InnerException is not (OrleansMessageRejectionException or ClusterUnavailableException);

    private void Suspect(int lane, Exception? failure)
    {
        if (lanes.Suspect(lane)) logger.CoordinatorSilent(failure, lane);
    }

    private readonly record struct Attempt(int Lane, Task<TResult> Call, bool IsLimited);
}

/// <summary>What one of several coordinators may take for a request.</summary>
/// <param name="Timeout">How long it may take; null: as long as its node lets requests take that do not say.</param>
/// <param name="NotAfter">Until when it may write: after that another one is asked, or the client is told that nobody knows.</param>
internal readonly record struct AttemptBounds(TimeSpan? Timeout, DateTimeOffset NotAfter);
