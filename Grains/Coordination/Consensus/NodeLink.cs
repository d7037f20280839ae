using Microsoft.Extensions.Logging;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Batches;
using OrleansKv.Membership;
using OrleansKv.Telemetry;

namespace OrleansKv.Consensus;

/// <summary>
/// The way to one other node. Messages that are ready together share a batch. If replies stop, a ping decides whether the node is down.
/// That takes about a second, where gossip takes several. Safe on any thread.
/// </summary>
internal sealed class NodeLink(string node, long firstId, Peers peers, ReadyWork work, ILogger logger)
{
    private const int MaxBatchBytes = 256 * 1024;
    private const int BytesPerMessage = 256;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan PingInterval = TimeSpan.FromMilliseconds(200);
    private static readonly Task<ConsensusReply> NotSent = Task.FromResult(new ConsensusReply(ConsensusStatus.Down));

    private readonly IConsensusGrain _grain = peers.Grains.GetGrain<IConsensusGrain>(node);
    private readonly Lock _lock = new();
    private readonly Dictionary<long, Call> _calls = [];
    private long _lastId = firstId;
    private List<Envelope>? _open;
    private long _openBytes;
    private bool _isWatching;
    private bool _isPinging;
    private bool _isDown;

    /// <summary>When the last reply came, or the last ping ended.</summary>
    private TimeSpan? _knownAt;

    public static ConsensusReply Silent { get; } = new(ConsensusStatus.Silent);

    private TimeSpan Now => peers.Time.GetElapsedTime(0);

    public bool IsUp()
    {
        if (!peers.Nodes.IsActive(node)) return false;
        lock (_lock)
        {
            // After an idle time, gossip knows better.
            if (!_isPinging && !(Now - _knownAt < 2 * peers.Options.ReplicaTimeout)) _isDown = peers.Nodes.IsSilent(node);
            if (!_isDown) return true;
        }
        _ = PingAsync();
        return false;
    }

    public Task<ConsensusReply> CallAsync(ConsensusRequest request, TimeSpan wait)
    {
        if (!IsUp()) return NotSent;
        var call = new Call(Interlocked.Increment(ref _lastId), Now, wait);
        bool wasWatching;
        lock (_lock)
        {
            _calls.Add(call.Id, call);
            (wasWatching, _isWatching) = (_isWatching, true);
        }
        Post(new Envelope(call.Id, request, null));
        if (!wasWatching) _ = WatchAsync();
        return call.Task;
    }

    public void Complete(long id, ConsensusReply reply)
    {
        Call? call;
        lock (_lock)
        {
            if (!_calls.Remove(id, out call)) return;
            (_knownAt, _isDown) = (Now, false);
        }
        call.SetResult(reply);
    }

    public void Post(Envelope message)
    {
        var (request, reply) = (message.Request, message.Reply);
        var proposal = request?.Proposal ?? request?.Operation?.Restored ?? reply?.Accepted;
        var content = proposal?.Content ?? request?.Operation?.Content ?? reply?.Answer?.Content;
        var bytes =
            (BytesPerMessage * (1 + (reply?.Names?.Length ?? 0))) + (content?.Value.Length ?? 0) + (proposal?.Notes.Value.Length ?? 0);
        List<Envelope>? begun = null;
        lock (_lock)
        {
            if (_open is null || _openBytes + bytes > MaxBatchBytes) (_open, _openBytes) = (begun = [], 0);
            _openBytes += bytes;
            _open.Add(message);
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
            if (peers.Nodes.IsActive(node)) await _grain.DeliverAsync(new ConsensusBatch(peers.Node, [.. batch]));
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
            await Task.Delay(Tick, peers.Time);
            var (now, before) = (Now, silo);
            var isReplaced = !Equals(silo = peers.Nodes.AddressOf(node), before);
            List<Call> ended;
            bool isSlow;
            lock (_lock)
            {
                isSlow = _calls.Values.Any(call => now - call.Sent >= PingInterval);
                ended = [.. _calls.Values.Where(call => _isDown || isReplaced || now - call.Sent >= call.Wait)];
                foreach (var call in ended) _calls.Remove(call.Id);
                isWatching = _isWatching = _calls.Count > 0;
            }
            if (isSlow) _ = PingAsync();
            foreach (var call in ended) call.SetResult(Silent);
        }
    }

    private async Task PingAsync()
    {
        var began = Now;
        lock (_lock)
        {
            if (_isPinging || began - _knownAt < PingInterval) return;
            _isPinging = true;
        }
        var isAnswered = true;
        try
        {
            await _grain.PingAsync().AsTask().WaitAsync(peers.Options.ReplicaTimeout, peers.Time);
        }
        catch (Exception exception)
        {
            isAnswered = false;
            logger.NodeNotReached(node, exception.Reason());
        }
        lock (_lock) (_isDown, _knownAt, _isPinging) = (!isAnswered && !(_knownAt > began), Now, false);
    }

    private sealed class Call(long id, TimeSpan sent, TimeSpan wait) : TaskCompletionSource<ConsensusReply>
    {
        public long Id => id;

        public TimeSpan Sent => sent;

        public TimeSpan Wait => wait;
    }
}
