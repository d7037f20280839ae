using OrleansKv.Catalog;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Telemetry;

namespace OrleansKv.Coordination;

/// <summary>
/// The way to one other node. Messages that are ready together share a batch. If replies stop, a ping decides whether the node is down.
/// That takes about a second, where gossip takes several. Safe on any thread.
/// </summary>
internal sealed class NodeLink(string node, long firstId, Peers peers, ReadyWork work, ILogger logger)
{
    internal const int MaxBatchBytes = 256 * 1024;
    internal const int BytesPerMessage = 256;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan PingInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Both times while calls are young. A ping to a killed process fails at once, and its calls can then go elsewhere.</summary>
    private static readonly TimeSpan FirstLook = TimeSpan.FromMilliseconds(20);

    private readonly Lock _lock = new();
    private readonly Dictionary<long, Call> _calls = [];
    private long _lastId = firstId;
    private List<Envelope>? _open;
    private long _openBytes;
    private bool _isWatching;
    private bool _isPinging;

    /// <summary>Why the node counts as down; null while it does not.</summary>
    private CallFailed? _failure;

    /// <summary>The silo that has said whether its release has links, and what it said.</summary>
    private (SiloAddress? Silo, bool HasLinks, bool KnowsRoles) _release;
    private TimeSpan _askAgainAt;
    private volatile TaskCompletionSource? _asking;

    /// <summary>When the last reply came, or the last ping ended.</summary>
    private TimeSpan? _knownAt;

    /// <summary>The link of a node to itself sends nothing. It only times calls out, which saves each a timer.</summary>
    public bool IsOwn { get; } = node == peers.Node;

    public bool IsGathering => Volatile.Read(ref _open) is not null;

    /// <summary>Whether the node has ever said that it has links.</summary>
    public bool HasAnswered => _release.HasLinks;

    /// <summary>Of a proven link: whether the node takes a <see cref="YieldCall"/> and a <see cref="ReturnCall"/>.</summary>
    public bool KnowsRoles => _release.KnowsRoles;

    /// <summary>Whether the node's present process has said which release it runs.</summary>
    public bool IsReleaseKnown
    {
        get
        {
            lock (_lock) return _release.Silo?.Equals(peers.Nodes.AddressOf(node)) == true;
        }
    }

    /// <summary>Whether a call had waited long at the last look.</summary>
    public bool IsSlow { get; private set; }

    public bool Packs => peers.Catalog.State.Level >= FeatureLevel.Catalog;

    public LinkSender Self => new(peers.Node, peers.Nodes.AddressOf(peers.Node)?.Generation ?? 0);

    private ILinkGrain Grain => field ??= peers.Grains.GetGrain<ILinkGrain>(node);

    private TimeSpan Now => peers.Time.GetElapsedTime(0);

    public bool IsUp()
    {
        if (!peers.Nodes.IsActive(node)) return false;
        lock (_lock)
        {
            // After an idle time, gossip knows better. Calls under way get a ping first: to end them leaves their outcome unknown.
            if (!_isPinging && _calls.Count == 0 && !(Now - _knownAt < 2 * peers.Options.ReplicaTimeout))
                _failure = peers.Nodes.IsSilent(node) ? CallFailed.TimedOut : null;
            if (_failure is null) return true;
        }
        _ = PingAsync(PingInterval);
        return false;
    }

    /// <summary>True if the node is up, and its present process has said that it has links. It is asked on first use.</summary>
    public bool IsProven()
    {
        if (peers.Nodes.AddressOf(node) is not { } silo || !peers.Nodes.IsActive(peers.Node)) return false;
        TaskCompletionSource? asking = null;
        lock (_lock)
        {
            var isKnown = silo.Equals(_release.Silo);
            if (isKnown ? !_release.HasLinks : Now < _askAgainAt) return false;
            if (!isKnown) (_askAgainAt, _asking) = (Now + peers.Options.ReplicaTimeout, asking = new());
        }
        if (asking is not null) _ = AskReleaseAsync(silo, asking);
        return asking is null && IsUp();
    }

    /// <summary>The same, but it waits for the answer, unless gossip has found the node silent.</summary>
    public async ValueTask<bool> ProveAsync()
    {
        if (IsProven()) return true;
        if (_asking is { } asking && !peers.Nodes.IsSilent(node)) await asking.Task;
        return IsProven();
    }

    /// <summary>Returns the reply, or a <see cref="CallFailed"/>.</summary>
    public Task<LinkMessage> CallAsync(LinkMessage request, TimeSpan wait)
    {
        var reply = new TaskCompletionSource<LinkMessage>();
        Post(Expect(wait, reply.SetResult), request);
        return reply.Task;
    }

    /// <summary>Returns the id for a call. The action runs once, in the turn of any grain, and must not throw.</summary>
    public long Expect(TimeSpan wait, Action<LinkMessage> onReply, Action<MintDone>? onEarly = null)
    {
        var call = new Call(Interlocked.Increment(ref _lastId), Now, wait, onReply, onEarly);
        bool wasWatching;
        lock (_lock)
        {
            _calls.Add(call.Id, call);
            (wasWatching, _isWatching) = (_isWatching, true);
        }
        if (!wasWatching) _ = WatchAsync();
        return call.Id;
    }

    public void Complete(long id, LinkMessage reply)
    {
        var early = reply is MintDone { IsEarly: true } minted ? minted : null;
        Call call;
        lock (_lock)
        {
            if (!(early is null ? _calls.Remove(id, out call) : _calls.TryGetValue(id, out call))) return;
            (_knownAt, _failure) = (Now, null);
        }
        if (early is null) call.OnReply(reply);
        else call.OnEarly!(early);
    }

    public void Post(long id, LinkMessage message)
    {
        var bytes = BytesPerMessage + message.Bytes();
        List<Envelope>? begun = null;
        lock (_lock)
        {
            if (_open is null || _openBytes + bytes > MaxBatchBytes) (_open, _openBytes) = (begun = [], 0);
            _openBytes += bytes;
            _open.Add(new Envelope(id, message));
        }
        if (begun is not null) _ = SendAsync(begun);
    }

    private async Task SendAsync(List<Envelope> batch)
    {
        await work.YieldAsync();
        lock (_lock)
        {
            if (_open == batch) _open = null;
        }
        try
        {
            // Packing copies each value once more, which does not pay for a large one.
            var packs = Packs && batch[0].Message.Bytes() <= MaxBatchBytes;
            var whole = new LinkBatch(Self, [.. batch]);
            if (peers.Nodes.IsActive(node)) await (packs ? Grain.DeliverPackedAsync(new(whole)) : Grain.DeliverAsync(whole));
        }
        catch (Exception exception)
        {
            // Like a batch that is lost on its way: its calls time out.
            logger.NodeNotReached(node, exception.Reason());
        }
    }

    /// <summary>
    /// One timer for all calls, while there are any. It also ends the calls that went to a process which has been replaced.
    /// </summary>
    private async Task WatchAsync()
    {
        for (var (isWatching, silo) = (true, peers.Nodes.AddressOf(node)); isWatching;)
        {
            await Task.Delay(IsOwn || IsSlow ? Tick : FirstLook, peers.Time);
            var (now, before) = (Now, silo);
            var isReplaced = !IsOwn && !Equals(silo = peers.Nodes.AddressOf(node), before);
            EndCalls(isReplaced ? new CallFailed("The node's process has ended.") : null);
            TimeSpan oldest;
            lock (_lock)
            {
                oldest = IsOwn || _calls.Count == 0 ? TimeSpan.Zero : now - _calls.Values.Min(static call => call.Sent);
                isWatching = _isWatching = _calls.Count > 0;
                IsSlow = oldest >= PingInterval;
            }
            if (oldest >= FirstLook) _ = PingAsync(IsSlow ? PingInterval : FirstLook);
        }
    }

    /// <summary>Ends the calls whose time is up, and those to a node that is down.</summary>
    private void EndCalls(CallFailed? failure = null)
    {
        var now = Now;
        List<Call> ended;
        lock (_lock)
        {
            failure ??= _failure;
            ended = [.. _calls.Values.Where(call => call.EndsWith(failure) || now - call.Sent >= call.Wait)];
            foreach (var call in ended) _calls.Remove(call.Id);
        }
        foreach (var call in ended) call.OnReply(failure ?? CallFailed.TimedOut);
    }

    private async Task PingAsync(TimeSpan silence)
    {
        var began = Now;
        bool wasUp;
        lock (_lock)
        {
            if (_isPinging || began - _knownAt < silence) return;
            (_isPinging, wasUp) = (true, _failure is null);
        }
        // An early ping gives a slow node no less time.
        var (first, limit) = (new TaskCompletionSource<CallFailed?>(), peers.Options.ReplicaTimeout + PingInterval - silence);
        // A killed process keeps its sockets until its memory is freed. A ping in that time is lost, and only a later one is refused.
        for (var waited = TimeSpan.Zero; waited < limit && !first.Task.IsCompleted; waited = Now - began)
        {
            _ = PingOnceAsync(first);
            var pause = FirstLook + (waited / 8);
            await Waits.EndsWithinAsync(first.Task, Waits.Whole(wasUp && waited + pause < limit ? pause : limit - waited), peers.Time);
        }
        first.TrySetResult(CallFailed.TimedOut);
        var failure = await first.Task;
        lock (_lock) (_failure, _knownAt, _isPinging) = (_knownAt > began ? null : failure, Now, false);
        if (failure is null) return;
        // Calls go elsewhere now, not at the next look.
        if (wasUp) EndCalls();
        logger.NodeNotReached(node, failure.Reason);
    }

    private async Task PingOnceAsync(TaskCompletionSource<CallFailed?> first)
    {
        try
        {
            await Grain.PingAsync(Self);
            first.TrySetResult(null);
        }
        catch (Exception exception)
        {
            first.TrySetResult(exception is TimeoutException ? CallFailed.TimedOut : new CallFailed(exception.Reason()));
        }
    }

    private async Task AskReleaseAsync(SiloAddress silo, TaskCompletionSource asking)
    {
        var answers = await peers.AskAllAsync(
            [node], static (IRingAgreementGrain other) => other.IntroduceAsync(), peers.Options.ReplicaTimeout,
            (_, exception) => logger.NodeNotReached(node, exception.Reason()));
        if (answers.TryGetValue(node, out var introduction))
        {
            if (introduction.KnowsConsensus) await PingAsync(PingInterval);
            lock (_lock) _release = (silo, introduction.KnowsConsensus, introduction.ReleaseLevel >= FeatureLevel.Catalog);
        }
        asking.SetResult();
    }

    private readonly record struct Call(long Id, TimeSpan Sent, TimeSpan Wait, Action<LinkMessage> OnReply, Action<MintDone>? OnEarly)
    {
        /// <summary>A mint outlasts mere silence: its late reply names the duplicate that must be removed.</summary>
        public bool EndsWith(CallFailed? failure) => failure is not null && (OnEarly is null || failure != CallFailed.TimedOut);
    }
}
