using System.Collections.Concurrent;
using OrleansKv.AntiEntropy;
using OrleansKv.Coordination;
using OrleansKv.Telemetry;

namespace OrleansKv.Membership;

/// <summary>
/// Carries marks between nodes, in gossip messages, which every release takes. No other call goes to a peer's process before the two have
/// compared their marks. So an old store never answers a node that knows better as if it lacked nothing. Safe on any thread.
/// </summary>
internal sealed class MarkExchange(
    NodeMarks marks, ActiveNodes nodes, RangeCompleteness completeness, IGrainFactory grains, ILocalSiloDetails silo, GossipOptions options,
    CoordinationOptions coordination, TimeProvider time, ILogger<GossipGrain> logger) : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>So many peers are told of a new position at once, in turn. The others hear of it by gossip.</summary>
    private const int Fanout = 4;

    /// <summary>After a quiet time so many saves need no pause, so that the peers have even a single write's mark at once.</summary>
    private const int Burst = 4;

    private static readonly TimeSpan SaveInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<string, Comparison> _comparisons = new(StringComparer.Ordinal);
    private readonly TaskCompletionSource _started = new();
    private int _nextPeer;

    private TimeSpan Now => time.GetElapsedTime(0);

    public void Participate(ISiloLifecycle lifecycle)
    {
        completeness.Comparing = _started.Task;
        // After the ring, and in a stage of its own like the other journals.
        lifecycle.Subscribe(nameof(NodeMarks), ServiceLifecycleStage.RuntimeServices + 7, _ => marks.LoadAsync());
        lifecycle.Subscribe(nameof(MarkExchange), ServiceLifecycleStage.Active + 1, _ => _started.Task);
    }

    /// <summary>Stores the marks, and tells peers of this node's. It sleeps while nothing changes. For the gossip grain's turns.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        _ = CompareWithAllAsync();
        using var wakes = stopping.Register(marks.Wake);
        for (var due = TimeSpan.MinValue; !stopping.IsCancellationRequested;)
        {
            var before = marks.Own;
            if (await Fallible.FailureOfAsync(marks.SaveAsync) is { } reason) logger.MarksNotSaved(reason);
            if (marks.Own is { } own && own != before && !stopping.IsCancellationRequested) Spread(toAll: own.RunId != before?.RunId);
            due = (due > Now ? due : Now) + SaveInterval;
            if (due - Now - ((Burst - 1) * SaveInterval) is { Ticks: > 0 } pause) await Task.Delay(pause, time, CancellationToken.None);
            if (!stopping.IsCancellationRequested) await marks.WaitAsync();
        }
    }

    /// <summary>Completes when this node and a peer's process have compared their marks. Returns why they could not, or null.</summary>
    public Task<string?> CompareAsync(string peer, SiloAddress address)
    {
        if (peer == silo.Name) return Task.FromResult<string?>(null);
        var fresh = new Comparison(address);
        var comparison = _comparisons.AddOrUpdate(peer, fresh, (_, known) => known.Address.Equals(address) ? known : fresh);
        if (comparison == fresh) _ = RunAsync(peer, fresh);
        return comparison.Task;
    }

    /// <summary>For a request that a third node coordinates: that one may know less than the other replicas do.</summary>
    private async Task CompareWithAllAsync()
    {
        var all = Task.WhenAll(nodes.Names.Select(peer =>
            nodes.AddressOf(peer) is { } address ? CompareAsync(peer, address) : Task.CompletedTask));
        await all.WaitAsync(options.CallTimeout, time).ConfigureAwait(Turns.InTurn);
        _started.TrySetResult();
    }

    /// <summary>Asks again and again, because all calls to the peer would otherwise wait for one lost message.</summary>
    private async Task RunAsync(string peer, Comparison comparison)
    {
        var (first, began) = (new TaskCompletionSource<string?>(), Now);
        var limit = coordination.RequestTimeout > options.CallTimeout ? coordination.RequestTimeout : options.CallTimeout;
        while (!first.Task.IsCompleted && Now - began < limit && comparison.Address.Equals(nodes.AddressOf(peer)))
        {
            _ = AskAsync();
            await ((Task)first.Task).WaitAsync(RepeatInterval, time).ConfigureAwait(Turns.InTurn);
        }

        first.TrySetResult("It did not answer in time.");
        var failure = await first.Task;
        // A request under way here may have counted the node's own answer. It must not complete its quorum with this peer.
        if (marks.WasFoundLate(within: coordination.RequestTimeout)) failure = "This node has just found that its store is old.";
        if (failure is not null) _comparisons.TryRemove(KeyValuePair.Create(peer, comparison));
        comparison.SetResult(failure);

        async Task AskAsync() => first.TrySetResult(await Fallible.FailureOfAsync(() => ExchangeAsync(peer)));
    }

    private void Spread(bool toAll)
    {
        var peers = nodes.Names.Where(peer => peer != silo.Name && !nodes.IsSilent(peer)).ToList();
        for (var i = 0; i < peers.Count && (toAll || i < Fanout); i++) _ = TellAsync(peers[_nextPeer = (_nextPeer + 1) % peers.Count]);
    }

    private async Task TellAsync(string peer)
    {
        try
        {
            // A peer takes the mark of a new run once this node has checked the last one.
            if (await ExchangeAsync(peer) is { } reply && reply.Yours?.RunId != marks.Own?.RunId) await ExchangeAsync(peer);
        }
        catch (Exception exception)
        {
            logger.ExchangeFailed(peer, exception.Reason());
        }
    }

    /// <summary>Returns the peer's note. An earlier release sends none.</summary>
    private async Task<MarkNote?> ExchangeAsync(string peer)
    {
        var digest = new GossipDigest([], IsWhole: false) { Marks = marks.NoteFor(peer) };
        var reply = await grains.GetGrain<IGossipGrain>(peer).ExchangeAsync(digest);
        if (reply.Marks is { } note) marks.Hear(note);
        return reply.Marks;
    }

    private sealed class Comparison(SiloAddress address) : TaskCompletionSource<string?>
    {
        public SiloAddress Address => address;
    }
}
