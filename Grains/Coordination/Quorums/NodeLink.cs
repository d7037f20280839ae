using OrleansKv.Redis;
using OrleansKv.Topology.Membership;
using Batch = System.Collections.Immutable.ImmutableArray<OrleansKv.Replicas.Envelope>.Builder;

namespace OrleansKv.Coordination.Quorums;

/// <summary>
/// The way to one node. Messages that are ready together share a batch. If replies stop, a ping decides whether the node is down.
/// That takes about a second, where gossip takes several. Safe on any thread.
/// </summary>
internal sealed class NodeLink(
    string self, string node, long firstId, ActiveNodes nodes, IGrainFactory grains, Lazy<ICallDispatcher> dispatcher,
    CoordinationOptions options, TimeProvider time, ReadyWork work, ILogger logger)
{
    internal const int MaxBatchBytes = 256 * 1024;
    internal const int BytesPerMessage = 256;

    /// <summary>So many grains of a node receive batches, in turn. One alone would keep all its messages on one core.</summary>
    internal const int Lanes = 8;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan PingInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Both times while calls are young. A ping to a killed process fails at once, and its calls can then go elsewhere.</summary>
    private static readonly TimeSpan FirstLook = TimeSpan.FromMilliseconds(20);

    /// <summary>So long the slowest round trip of a ping stands for the node's present load.</summary>
    private static readonly TimeSpan PingMemory = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<long, OpenCall> _calls = [];
    private readonly ILinkGrain?[] _lanes = new ILinkGrain?[Lanes];
    private long _lastId = firstId;
    private uint _batches;
    private Batch? _open;
    private long _openBytes;
    private bool _isWatching;
    private bool _isPinging;

    /// <summary>Why the node counts as down; null while it does not.</summary>
    private CallFailed? _failure;

    /// <summary>The node's last process that has answered a ping.</summary>
    private SiloAddress? _proven;
    private TimeSpan _proveAgainAt;
    private Task _proof = Task.CompletedTask;

    /// <summary>When the last reply came, or the last ping ended.</summary>
    private TimeSpan? _knownAt;
    private (TimeSpan Ended, TimeSpan Took) _slowPing;

    /// <summary>The link of a node to itself needs no batches or pings. It hands each message over in the caller's turn.</summary>
    public bool IsOwn { get; } = node == self;

    public bool IsGathering => Volatile.Read(ref _open) is not null;

    /// <summary>Whether the node has ever answered a ping.</summary>
    public bool HasAnswered => _proven is not null;

    /// <summary>Whether a call had waited long at the last look.</summary>
    public bool IsSlow { get; private set; }

    public LinkSender Self => new(self, nodes.AddressOf(self)?.Generation ?? 0);

    private ILinkGrain Grain => field ??= grains.GetGrain<ILinkGrain>(node);

    private Action<object?> Send => field ??= batch => _ = SendAsync((Batch)batch!);

    private TimeSpan Now => time.GetElapsedTime(0);

    /// <summary>The silence that is worth a ping. A busy or far node answers everything late, and pings would only load it more.</summary>
    private TimeSpan Patience
    {
        get
        {
            TimeSpan took;
            lock (_lock) took = Now - _slowPing.Ended < PingMemory ? _slowPing.Took : TimeSpan.Zero;
            return Waits.Whole(TimeSpan.FromTicks(Math.Clamp(2 * took.Ticks, FirstLook.Ticks, PingInterval.Ticks)));
        }
    }

    public bool IsUp()
    {
        if (IsOwn) return true;
        if (!nodes.IsActive(node)) return false;
        lock (_lock)
        {
            // After an idle time, gossip knows better. Calls under way get a ping first: to end them leaves their outcome unknown.
            if (!_isPinging && _calls.Count == 0 && !(Now - _knownAt < 2 * options.ReplicaTimeout))
                _failure = nodes.ContactWith(node) >= Standing.Silent ? CallFailed.TimedOut : null;
            if (_failure is null) return true;
        }
        _ = PingAsync(PingInterval);
        return false;
    }

    /// <summary>
    /// True if the node is up, and its present process has answered a ping. Until then its replies may not find this node. It is pinged on
    /// first use.
    /// </summary>
    public bool IsProven()
    {
        if (IsOwn) return true;
        if (nodes.AddressOf(node) is not { } silo || !nodes.IsActive(self)) return false;
        if (silo.Equals(Volatile.Read(ref _proven))) return IsUp();
        TaskCompletionSource<CallFailed?> answer;
        lock (_lock)
        {
            if (Now < _proveAgainAt || nodes.ContactWith(node) >= Standing.Away) return false;
            (_proveAgainAt, _proof) = (Now + options.ReplicaTimeout, (answer = new()).Task);
        }
        _ = PingOnceAsync(answer);
        return false;
    }

    /// <summary>The same, but it waits for the answer, unless gossip has found the node silent.</summary>
    public async ValueTask<bool> ProveAsync()
    {
        if (IsProven()) return true;
        Task proof;
        TimeSpan left;
        lock (_lock) (proof, left) = (_proof, _proveAgainAt - Now);
        if (nodes.ContactWith(node) < Standing.Silent) await Waits.EndsWithinAsync(proof, Waits.Whole(left), time);
        return IsProven();
    }

    /// <summary>Returns the reply, or a <see cref="CallFailed"/>.</summary>
    public Task<LinkMessage> CallAsync(LinkMessage request, TimeSpan wait)
    {
        var reply = new TaskCompletionSource<LinkMessage>();
        Call(request, wait, reply.SetResult);
        return reply.Task;
    }

    /// <summary>The same with a callback. It runs once, in the turn of any grain, and must not throw.</summary>
    public void Call(LinkMessage request, TimeSpan wait, Action<LinkMessage> onReply, Action<MintDone>? onEarly = null)
    {
        var call = new OpenCall(Interlocked.Increment(ref _lastId), Now, wait, onReply, onEarly);
        bool wasWatching;
        lock (_lock)
        {
            _calls.Add(call.Id, call);
            (wasWatching, _isWatching) = (_isWatching, true);
        }
        if (!wasWatching) _ = WatchAsync();
        Post(call.Id, request);
    }

    public void Complete(long id, LinkMessage reply)
    {
        var early = reply is MintDone { IsEarly: true } minted ? minted : null;
        OpenCall call;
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
        if (IsOwn) dispatcher.Value.Dispatch(this, id, message);
        else AddToBatch(id, message);
    }

    private void AddToBatch(long id, LinkMessage message)
    {
        var bytes = BytesPerMessage + message.Bytes();
        Batch? begun = null;
        lock (_lock)
        {
            // A batch of one message then needs no second array.
            if (_open is null || _openBytes + bytes > MaxBatchBytes)
                (_open, _openBytes) = (begun = ImmutableArray.CreateBuilder<Envelope>(1), 0);
            _openBytes += bytes;
            _open.Add(new Envelope(id, message));
        }
        if (begun is not null) work.RunAfter(Send, begun);
    }

    private async Task SendAsync(Batch batch)
    {
        lock (_lock)
        {
            if (_open == batch) _open = null;
        }
        try
        {
            var messages = batch.DrainToImmutable();
            // Packing copies each value once more, which does not pay for a large one.
            var packs = messages[0].Message.Bytes() <= MaxBatchBytes;
            var (whole, grain) = (new EnvelopeBatch(Self, messages), messages.Any(NeedsOrder) ? Grain : NextLane());
            if (nodes.IsActive(node)) await (packs ? grain.DeliverPackedAsync(new(whole)) : grain.DeliverAsync(whole));
        }
        catch (Exception exception)
        {
            // Like a batch that is lost on its way: its calls time out.
            logger.NodeNotReached(node, exception.Reason());
        }
    }

    /// <summary>Batches in two lanes may overtake each other. Messages about roles, and published ones, must not.</summary>
    private static bool NeedsOrder(Envelope each) => each.Message is YieldCall or ReturnCall or ResignCall or BroadcastCall;

    private ILinkGrain NextLane()
    {
        var lane = Interlocked.Increment(ref _batches) % Lanes;
        return _lanes[lane] ??= grains.GetGrain<ILinkGrain>($"{lane}@{node}");
    }

    /// <summary>
    /// One timer for all calls, while there are any. It also ends the calls that went to a process which has been replaced.
    /// </summary>
    private async Task WatchAsync()
    {
        for (var (isWatching, silo) = (true, nodes.AddressOf(node)); isWatching;)
        {
            var patience = Patience;
            await Task.Delay(IsOwn || IsSlow || patience > Tick ? Tick : patience, time);
            var (now, before) = (Now, silo);
            var isReplaced = !IsOwn && !Equals(silo = nodes.AddressOf(node), before);
            EndCalls(isReplaced ? new CallFailed("The node's process has ended.") : null);
            TimeSpan oldest;
            lock (_lock)
            {
                oldest = IsOwn || _calls.Count == 0 ? TimeSpan.Zero : now - _calls.Values.Min(static call => call.Sent);
                isWatching = _isWatching = _calls.Count > 0;
                IsSlow = oldest >= PingInterval;
            }
            if (oldest >= patience) _ = PingAsync(IsSlow ? PingInterval : patience);
        }
    }

    /// <summary>Ends the calls whose time is up, and those to a node that is down.</summary>
    private void EndCalls(CallFailed? failure = null)
    {
        var now = Now;
        List<OpenCall>? ended = null;
        lock (_lock)
        {
            failure ??= _failure;
            foreach (var (_, call) in _calls)
                if (call.EndsWith(failure) || now - call.Sent >= call.Wait) (ended ??= []).Add(call);
            if (ended is null) return;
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
        var (first, limit) = (new TaskCompletionSource<CallFailed?>(), options.ReplicaTimeout + PingInterval - silence);
        // A killed process keeps its sockets until its memory is freed. A ping in that time is lost, and only a later one is refused.
        for (var waited = TimeSpan.Zero; waited < limit && !first.Task.IsCompleted; waited = Now - began)
        {
            _ = PingOnceAsync(first);
            var pause = Patience + (waited / 8);
            await Waits.EndsWithinAsync(first.Task, Waits.Whole(wasUp && waited + pause < limit ? pause : limit - waited), time);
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
            var (silo, began) = (nodes.AddressOf(node), Now);
            await Grain.PingAsync(Self);
            lock (_lock)
            {
                if (Now - began >= _slowPing.Took || Now - _slowPing.Ended >= PingMemory) _slowPing = (Now, Now - began);
                // A new process does not inherit the failure of the last one.
                if (!Equals(silo, _proven)) (_proven, _knownAt, _failure) = (silo, Now, null);
            }
            first.TrySetResult(null);
        }
        catch (Exception exception)
        {
            first.TrySetResult(exception is TimeoutException ? CallFailed.TimedOut : new CallFailed(exception.Reason()));
        }
    }

    private readonly record struct OpenCall(long Id, TimeSpan Sent, TimeSpan Wait, Action<LinkMessage> OnReply, Action<MintDone>? OnEarly)
    {
        /// <summary>A mint outlasts mere silence: its late reply names the duplicate that must be removed.</summary>
        public bool EndsWith(CallFailed? failure) => failure is not null && (OnEarly is null || failure != CallFailed.TimedOut);
    }
}
