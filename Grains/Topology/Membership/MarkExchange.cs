using OrleansKv.Topology.Ring;

namespace OrleansKv.Topology.Membership;

/// <summary>
/// Carries marks between nodes, in gossip messages, which every release takes. The first ones travel with the
/// <see cref="Handshakes"/>. Safe on any thread.
/// </summary>
internal sealed class MarkExchange(
    NodeMarks marks, ActiveNodes nodes, RangeCompleteness completeness, IGrainFactory grains, ILocalSiloDetails silo, GossipOptions options,
    Handshakes handshakes, TimeProvider time, ILogger<GossipGrain> logger) : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>So many peers are told of a new position at once, in turn. The others hear of it by gossip.</summary>
    private const int Fanout = 4;

    /// <summary>After a quiet time so many saves need no pause, so that the peers have even a single write's mark at once.</summary>
    private const int Burst = 4;

    private static readonly TimeSpan SaveInterval = TimeSpan.FromMilliseconds(250);

    private readonly TaskCompletionSource _started = new();
    private int _nextPeer;

    private TimeSpan Now => time.GetElapsedTime(0);

    public void Participate(ISiloLifecycle lifecycle)
    {
        completeness.Comparing = _started.Task;
        // After the ring, and before the first handshake.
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

    /// <summary>For a request that a third node coordinates: that one may know less than the other replicas do.</summary>
    private async Task CompareWithAllAsync()
    {
        var all = Task.WhenAll(nodes.Names.Select(peer =>
            peer != silo.Name && nodes.AddressOf(peer) is { } address ? handshakes.WithAsync(peer, address) : Task.CompletedTask));
        await all.WaitAsync(options.CallTimeout, time).ConfigureAwait(Turns.InTurn);
        _started.TrySetResult();
    }

    private void Spread(bool toAll)
    {
        var peers = nodes.Names.Where(peer => peer != silo.Name && nodes.ContactWith(peer) < Standing.Silent).ToList();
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

    /// <summary>Returns the peer's note, if it sent one.</summary>
    private async Task<MarkNote?> ExchangeAsync(string peer)
    {
        var digest = new GossipDigest([], IsWhole: false) { Marks = marks.NoteFor(peer) };
        var reply = await grains.GetGrain<IGossipGrain>(peer).ExchangeAsync(digest);
        if (reply.Marks is { } note) marks.Hear(note);
        return reply.Marks;
    }
}
