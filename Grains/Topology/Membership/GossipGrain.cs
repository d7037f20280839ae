using OrleansKv.Pinning;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Topology.Membership;

/// <summary>
/// A node's part in the gossip about members; pinned to the node. Reentrant: two nodes may open an exchange with each other at the same
/// moment. The state changes within one turn always.
/// </summary>
internal sealed class GossipGrain(
    GossipOptions options, CoordinationOptions coordination, OwnZone own, AdvertisedUrl url, AutoJoin autoJoin,
    CurrentRing ring, ActiveNodes nodes, RangeCompleteness completeness, MemberStates beliefs, NodeCatalog catalog,
    NodeStates states, ILocalSiloDetails silo, TimeProvider time, ClockSync clocks, NodeMarks marks, MarkExchange exchange,
    IEnumerable<IShownCertificate> certificates, Random random, ILogger<GossipGrain> logger)
    : PinnedGrain, IGossipGrain, IGossipNewsGrain, IDisposable
{
    private readonly int _n = coordination.DefaultBucketAmong(ring.Snapshot.Ring.Members.Length).N;

    /// <summary>Of its own: how often the node gossips then does not change what anybody else draws.</summary>
    private readonly Random _random = new(random.Next());
    private readonly StateKeeper<MembershipHistory> _keeper =
        states.KeeperOf<MembershipHistory>("membership", GrainId.Create("gossip", silo.Name));
    private readonly HashSet<string> _inExchange = new(StringComparer.Ordinal);
    private readonly HashSet<string> _inProbe = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _stopping = new();
    private MembershipHistory _history = new();
    private GossipState _state = null!;
    private RingSnapshot? _toldRing;
    private ImmutableArray<int> _homes = [];
    private IGrainTimer? _timer;
    private Task _keeping = Task.CompletedTask;

    private string Node => silo.Name;

    private TimeSpan Now => time.GetElapsedTime(0);

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        await KeepAsync();
        // By the clock, for a node that lost what it kept; never lower than what it kept, for one whose clock went back.
        var incarnation = Math.Max(_history.Incarnation + 1, time.GetUtcNow().ToUnixTimeMilliseconds());
        var members = ring.Snapshot.Ring.Members;
        // One that is not in the ring gossips too: so the others hear of it, and it hears of the ring.
        if (!ring.Snapshot.Ring.Contains(Node)) members = members.Add(own.Configured);
        _state = new GossipState(Node, incarnation, members, options, _random, Now);
        _state.Tell(condition: null);
        _state.TellUrl(url.Text);
        logger.Started(Node, incarnation);
        Settle(isRound: true);
        _timer = this.RegisterGrainTimer(
            RoundAsync, new GrainTimerCreationOptions(options.Round * _random.NextDouble(), options.Round) { Interleave = true });
        _ = exchange.RunAsync(_stopping.Token);
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        Stop();
        return marks.SaveAsync().WaitAsync(cancellationToken);
    }

    public void Dispose() => _stopping.Dispose();

    public ValueTask StartAsync() => ValueTask.CompletedTask;

    public ValueTask<GossipReply> ExchangeAsync(GossipDigest digest)
    {
        var reply = _state.Answer(digest, Now);
        Settle(isRound: false);
        if (digest.Marks is { } note)
        {
            marks.Hear(note);
            reply = reply with { Marks = marks.NoteFor(note.From) };
        }

        return ValueTask.FromResult(reply with { Clock = clocks.Answer() });
    }

    public ValueTask DeliverAsync(GossipDelta delta)
    {
        _state.Receive(delta, Now);
        Settle(isRound: false);
        return ValueTask.CompletedTask;
    }

    public ValueTask<MemberRecord> TellAsync(NodeCondition? condition)
    {
        _state.Tell(condition);
        Settle(isRound: true);
        return new(_state.Own);
    }

    public ValueTask HearAsync(MemberRecord record)
    {
        _state.Receive(new GossipDelta([record]), Now);
        Settle(isRound: true);
        return ValueTask.CompletedTask;
    }

    public ValueTask<ImmutableArray<MembershipEvent>> GetHistoryAsync() => ValueTask.FromResult(_history.Events);

    /// <summary>A heartbeat and an exchange. Exchanges are not waited for: a peer that is dead must not make this node's rounds late.</summary>
    private Task RoundAsync()
    {
        var jitter = ((2 * _random.NextDouble()) - 1) * options.Jitter;
        _timer!.Change(options.Round * (1 + jitter), options.Round);
        TellOfRing();
        _state.TellUrl(url.Text);
        _state.TellCertificates(CertificateEnds.Of(certificates));
        _state.Tick(Now);
        clocks.Tick();
        foreach (var peer in _state.ChoosePeers(IsCallable)) _ = ExchangeAsync(peer);
        Settle(isRound: true);
        foreach (var peer in nodes.Names.Where(IsInDoubt)) _ = ProbeAsync(peer);
        // Nor must a disk that hangs.
        if (_keeping.IsCompleted) _keeping = KeepAsync();
        return Task.CompletedTask;
    }

    /// <summary>
    /// Keeps the history, and learns what earlier lives of the node have kept. An incarnation that could not be read comes back from the
    /// others.
    /// </summary>
    private Task KeepAsync() => _keeper.SaveAsync(stored => _history = stored.Join(_history));

    /// <summary>In this turn: <c>CancelAsync</c> would leave it.</summary>
    private void Stop() => _stopping.Cancel();

    private bool IsCallable(string node) => nodes.IsActive(node) && !_inExchange.Contains(node);

    /// <summary>True when gossip and the last call disagree about a node. Its next exchange may be many rounds away.</summary>
    private bool IsInDoubt(string node) => nodes.ContactWith(node) is var contact && contact > Standing.Well
        ? contact == Standing.Silent
        : beliefs.Current.Find(node) is not { Status: MemberStatus.Alive, Record.Incarnation: > 0 };

    /// <summary>Finds out whether a node answers this one, by a call that does nothing.</summary>
    private async Task ProbeAsync(string peer)
    {
        if (!_inProbe.Add(peer)) return;
        var address = nodes.AddressOf(peer);
        var call = GrainFactory.GetGrain<IGossipGrain>(peer).StartAsync().AsTask().WaitAsync(options.CallTimeout, time);
        await call.ConfigureAwait(Turns.InTurn);
        nodes.NoteCall(peer, address, call.IsCompletedSuccessfully, beliefs.Current);
        _inProbe.Remove(peer);
    }

    private async Task ExchangeAsync(string peer)
    {
        _inExchange.Add(peer);
        var (address, isAnswered) = (nodes.AddressOf(peer), false);
        try
        {
            var grain = GrainFactory.GetGrain<IGossipGrain>(peer);
            var askedAt = time.GetTimestamp();
            var digest = _state.Digest() with { Marks = marks.NoteFor(peer) };
            var reply = await grain.ExchangeAsync(digest).AsTask().WaitAsync(options.CallTimeout, time);
            isAnswered = true;
            if (reply.Marks is { } note) marks.Hear(note);
            clocks.Heard(peer, reply.Clock, askedAt);
            var delta = _state.Receive(reply, Now);
            Settle(isRound: false);
            if (delta is not null) await grain.DeliverAsync(delta);
            MembershipMetrics.GossipExchanges.Add(1, "done");
        }
        catch (Exception exception)
        {
            // Whatever kept the peer from answering: that it does not is the failure detector's matter.
            MembershipMetrics.GossipExchanges.Add(1, exception is TimeoutException ? "timed_out" : "failed");
            logger.ExchangeFailed(peer, exception.Reason());
        }

        nodes.NoteCall(peer, address, isAnswered, beliefs.Current);
        _inExchange.Remove(peer);
    }

    /// <summary>States the ring that the node goes by, and of how many ranges it is a home replica and lacks nothing. Nodes that were removed are forgotten.</summary>
    private void TellOfRing()
    {
        var snapshot = ring.Snapshot;
        if (!ReferenceEquals(snapshot, _toldRing))
        {
            _toldRing = snapshot;
            _homes = [.. Enumerable.Range(0, snapshot.KeyRanges).Where(range => snapshot.LayoutOf(range).PlaceOf(Node) < _n)];
            _state.Forget(snapshot.State.Former.Where(static former => former.WasRemoved).Select(static former => former.Node));
        }

        _state.TellWish(autoJoin.Wish);
        _state.TellGaps(RangeGaps.Of(Lacking(RecordKinds.Plain), Lacking(RecordKinds.Votes)));
        var complete = _homes.Count(
            range => !snapshot.LayoutOf(range).IsFilled(Node, _n) && completeness.CompleteUpTo(range, snapshot.VersionOf(range)) >= _n);
        _state.Tell(snapshot.Version, complete, catalog.State.Version);

        IEnumerable<int> Lacking(RecordKinds kinds) =>
            _homes.Where(range => completeness.CompleteUpTo(range, snapshot.VersionOf(range), kinds) < _n);
    }

    /// <summary>Passes on what changed, and once a round how things stand.</summary>
    private void Settle(bool isRound)
    {
        var changes = _state.TakeChanges();
        foreach (var change in changes) Report(change);
        if (_state.Own.Incarnation > _history.Incarnation) _history = _history with { Incarnation = _state.Own.Incarnation };
        if (!isRound && changes.Length == 0) return;
        beliefs.Publish(time.GetUtcNow(), _state.Members(Now));
        nodes.NoteBeliefs(beliefs.Current);
        nodes.Resigned.Review(time);
    }

    private void Report(MembershipChange change)
    {
        _history = _history.With(new MembershipEvent(time.GetUtcNow(), change.Kind, change.Node, change.Incarnation));
        MembershipMetrics.MembershipEvents.Add(1, change.Kind.ToString().ToLowerInvariant());
        switch (change.Kind)
        {
            case MembershipEventKind.Suspected: logger.Suspected(change.Node, change.Incarnation); break;
            case MembershipEventKind.Refuted when change.Node == Node: logger.RefutedOwn(change.Incarnation); break;
            case MembershipEventKind.Refuted: logger.Refuted(change.Node, change.Incarnation); break;
            case MembershipEventKind.Down when nodes.Resigned.HasStoppedInOrder(change.Node): logger.Stopped(change.Node); break;
            case MembershipEventKind.Down: logger.Down(change.Node, change.Incarnation); break;
            default: logger.Back(change.Node, change.Incarnation); break;
        }
    }
}
