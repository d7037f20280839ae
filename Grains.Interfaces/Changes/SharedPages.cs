namespace OrleansKv.Changes;

/// <summary>
/// Lets waiting readers with the same cursor and query share one request. They all get the same next cursor, so they stay together. A
/// reader that falls behind gets pages of its own until it has the others' cursor again. Safe on any thread.
/// </summary>
internal sealed class SharedPages(TimeProvider time)
{
    private const int MaxKeptPages = 256, MaxKeptBytes = 64 << 10;

    /// <summary>A reader that waits no longer than this must ask all nodes itself.</summary>
    private static readonly TimeSpan BriefWait = TimeSpan.FromMilliseconds(600);

    /// <summary>So long a shared page is kept for those who were still busy with the one before.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<Question, Call> _calls = [];
    private readonly Dictionary<Question, ChangePage> _kept = [];
    private readonly Queue<(Question Question, TimeSpan At)> _keptOrder = new();
    private int _followers;

    /// <summary>The readers that wait for the request of another.</summary>
    public int Followers => Volatile.Read(ref _followers);

    /// <summary>Further readers make requests of their own, which the node refuses.</summary>
    public int MaxFollowers { get; init; } = int.MaxValue;

    /// <summary>Is told how many changes a reader has got without a request of its own.</summary>
    public Action<int>? OnShared { get; init; }

    private TimeSpan Now => time.GetElapsedTime(0);

    /// <param name="scope">Only readers with an equal one share, such as those with one access key.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="request">What the reader asks for.</param>
    /// <param name="read">Makes a request.</param>
    /// <param name="cancellationToken">Ends this reader's wait. The request ends with its last reader.</param>
    public async Task<ChangePage> ReadAsync(
        object scope, string bucket, ChangesRequest request, Func<ChangesRequest, CancellationToken, Task<ChangePage>> read,
        CancellationToken cancellationToken)
    {
        if (request.Since is null or ChangesRequest.Now || request.Wait <= BriefWait || request.Wait > ChangesRequest.MaxWait)
            return await read(request, cancellationToken);
        var endsAt = Now + request.Wait;
        for (ChangePage? idle = null; ; request = request with { Since = idle.Next, Wait = endsAt - Now })
        {
            // A request for so short a time would ask all nodes.
            if (idle is not null && request.Wait <= BriefWait) return idle;
            var question = new Question(scope, bucket, request with { Wait = TimeSpan.Zero });
            var (page, call, isLeader) = Join(question, endsAt);
            if (page is null && call is null) return await read(request, cancellationToken);
            if (isLeader) _ = LeadAsync(question, call!, request, read);
            // Only an answer proves that there is no change. Without one, the reader keeps time for a request of its own.
            if (call is not null)
                page = await WaitAsync(question, call, endsAt, idle is null ? BriefWait : TimeSpan.Zero, cancellationToken);
            if (page is null) return idle ?? await read(request with { Wait = BriefWait }, cancellationToken);
            if (!isLeader) OnShared?.Invoke(page.Changes.Length);
            if (isLeader || page is not { Error: null, Changes.IsEmpty: true, More: false }) return page;
            idle = page;
        }
    }

    /// <summary>Finds a kept page, or a request to wait for.</summary>
    private (ChangePage? Kept, Call? Call, bool IsLeader) Join(Question question, TimeSpan endsAt)
    {
        lock (_lock)
        {
            ForgetOldPages();
            if (_kept.TryGetValue(question, out var kept))
            {
                // A client that is told of more asks without a wait, and so by itself. That is right only if nobody has gone on from here.
                var isFollowed = _calls.ContainsKey(question.After(kept)) || _kept.ContainsKey(question.After(kept));
                return (kept with { More = kept.More || !isFollowed }, null, false);
            }

            if (_calls.TryGetValue(question, out var call))
            {
                if (_followers >= MaxFollowers) return default;
                (call.Readers, _followers) = (call.Readers + 1, _followers + 1);
                return (null, call, false);
            }

            return (null, _calls[question] = new(endsAt), true);
        }
    }

    private async Task LeadAsync(
        Question question, Call call, ChangesRequest request, Func<ChangesRequest, CancellationToken, Task<ChangePage>> read)
    {
        var reading = ReadAsync();
        await Task.WhenAny(reading);
        var page = reading.IsCompletedSuccessfully ? await reading : null;
        lock (_lock)
        {
            if (_calls.GetValueOrDefault(question) == call) _calls.Remove(question);
            if (call.Readers > 1 && page is { Error: null, Changes.IsEmpty: false } && PageSize.Of(page).Bytes <= MaxKeptBytes
                && _kept.TryAdd(question, page))
                _keptOrder.Enqueue((question, Now));
            ForgetOldPages();
        }

        call.SetFromTask(reading);
        // Its readers may all have left.
        _ = call.Task.Exception;

        async Task<ChangePage> ReadAsync() => await read(request, call.Cancellation.Token);
    }

    /// <summary>Null if the reader's time, without the spare time, ends first.</summary>
    private async ValueTask<ChangePage?> WaitAsync(
        Question question, Call call, TimeSpan endsAt, TimeSpan spare, CancellationToken cancellationToken)
    {
        try
        {
            var left = TimeSpan.FromTicks(Math.Max(0, (endsAt - spare - Now).Ticks));
            await ((Task)call.Task).WaitAsync(call.EndsAt <= endsAt ? Timeout.InfiniteTimeSpan : left, time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
            // Not on the stack of the request, where each reader would wait for the one before.
            await Task.Yield();
            cancellationToken.ThrowIfCancellationRequested();
            return call.Task.IsCompleted ? await call.Task : null;
        }
        finally
        {
            Leave(question, call);
        }
    }

    private void Leave(Question question, Call call)
    {
        lock (_lock)
        {
            if (--call.Readers > 0)
            {
                _followers--;
                return;
            }

            if (_calls.GetValueOrDefault(question) != call) return;
            _calls.Remove(question);
        }

        call.Cancellation.Cancel();
    }

    private void ForgetOldPages()
    {
        while (_keptOrder.TryPeek(out var oldest) && (_keptOrder.Count > MaxKeptPages || Now - oldest.At >= KeptFor))
            _kept.Remove(_keptOrder.Dequeue().Question);
    }

    private readonly record struct Question(object Scope, string Bucket, ChangesRequest Request)
    {
        public Question After(ChangePage page) => this with { Request = Request with { Since = page.Next } };
    }

    private sealed class Call(TimeSpan endsAt) : TaskCompletionSource<ChangePage>
    {
        public TimeSpan EndsAt => endsAt;

        public int Readers { get; set; } = 1;

        /// <summary>It has no timer, and needs no disposal.</summary>
        public CancellationTokenSource Cancellation { get; } = new();
    }
}
