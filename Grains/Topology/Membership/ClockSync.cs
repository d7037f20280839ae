// Cluster time is the time that a majority of the members' machines show. Deadlines, expiry and timestamps use it, so that one wrong clock
// does no harm. ClusterClock keeps it, ClockVote computes it, and this class decides when to hold a vote.
//
// Invariants:
// 1. The time follows the machine's uptime. A jump of the machine's clock does not move it: only a vote, a peer's checked time or the
//    stored time of the last process does. Those may move it back, so it is not monotonic.
// 2. A vote uses only readings that were requested for it, because an older one may be from before a jump. Each counts as an interval as
//    wide as its round trip.
// 3. A vote in which a majority answers leaves the time within the tolerance of the bounds that their machines' clocks set. Their corrected
//    times set no bounds, or nodes that had once agreed on a wrong time would confirm it to each other forever.
// 4. Without a majority, a node follows no peer that is less trusted than itself. Once the stored time is loaded, its trust never falls.
// 5. A node stores its time only after a majority has agreed on it. After a reboot, the stored time only shows whether the clock was set
//    back.
// 6. The hybrid logical clock is reset only when a time that was never agreed is moved back. Once the time is agreed, the process's
//    timestamps keep rising even if the time falls.

using OrleansKv.Storage.States;
using OrleansKv.Time;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Topology.Membership;

/// <summary>
/// Keeps a node's <see cref="ClusterClock"/> right. It holds a vote only if gossip shows that clocks differ, or the node's own time is off
/// or not agreed. It does nothing in a host with a clock of its own.
/// </summary>
internal sealed class ClockSync(
    TimeProvider time, HybridLogicalClock timestamps, CurrentRing ring, ActiveNodes nodes, NodeStates states, IGrainFactory grains,
    ILocalSiloDetails silo, GossipOptions options, ClockReports reports, ILogger<ClockSync> logger) : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>Bounds the cost of a vote in a large cluster.</summary>
    private const int MaxVoters = 9;

    private static readonly TimeSpan SaveInterval = TimeSpan.FromMinutes(10);
    private static readonly GossipDigest NoNews = new([], IsWhole: false);

    private readonly ClusterClock? _clock = time as ClusterClock;
    private readonly StateKeeper<StoredClock> _keeper = states.KeeperOf<StoredClock>("clock", GrainId.Create("gossip", silo.Name));
    private readonly Lock _lock = new();
    private Task _voting = Task.CompletedTask;
    private Task _saving = Task.CompletedTask;
    private volatile string[] _asked = [];

    /// <summary>False while the node's time rests on its own machine alone.</summary>
    public bool IsChecked => _clock?.IsChecked != false;

    public void Participate(ISiloLifecycle lifecycle)
    {
        if (_clock is null) return;
        _clock.Stepped += OnStep;
        // As soon as the store is open.
        lifecycle.Subscribe(nameof(ClockSync), ServiceLifecycleStage.RuntimeInitialize + 1, _ => ResumeAsync());
        // With a shared membership table the others can be asked before they call. With seeds they tell their time with their address.
        lifecycle.Subscribe(nameof(ClockSync), ServiceLifecycleStage.BecomeActive - 1, _ => VoteUnlessAsync(ClockTrust.Shared));
        lifecycle.Subscribe(nameof(ClockSync), ServiceLifecycleStage.Active + 1, _ => VoteUnlessAsync(ClockTrust.Agreed));
    }

    public ClockReading Read() => _clock?.Read() ?? new ClockReading(time.GetUtcNow(), TimeSpan.Zero, ClockTrust.Alone);

    /// <summary>For work that should not rest on an unchecked time. It waits for a vote if any member answers gossip.</summary>
    public Task CheckAsync() => Others().Any(Answers) ? JoinVoteAsync() : Task.CompletedTask;

    /// <summary>Waits for the vote that is under way, or for a new one.</summary>
    public Task JoinVoteAsync()
    {
        lock (_lock) return _voting.IsCompleted ? _voting = VoteAsync() : _voting;
    }

    /// <summary>The reading for a gossip reply. The caller may be the new member that completes a majority.</summary>
    public ClockReading Answer()
    {
        if (_clock is { Trust: < ClockTrust.Agreed } && _asked.Length < MaxVoters - 1 && Others().Except(_asked).Any()) _ = VoteAsync();
        return Read();
    }

    /// <summary>Takes the reading of a gossip reply. In the gossip grain's turns.</summary>
    public void Heard(string node, ClockReading? reading, long askedAt)
    {
        if (_clock is null || reading is null) return;
        reports.Note(node, reading);
        if (_clock.DiffersFrom(_clock.Measure(reading, askedAt))) _ = JoinVoteAsync();
    }

    /// <summary>Once a gossip round, in that grain's turns.</summary>
    public void Tick()
    {
        if (_clock is null) return;
        var own = _clock.Read();
        reports.Note(silo.Name, own);
        if (own is not { Trust: ClockTrust.Agreed, Offset.Ticks: 0 }) _ = JoinVoteAsync();
        if (own.Trust == ClockTrust.Agreed && _saving.IsCompleted) _saving = _keeper.SaveAsync(Renew);
    }

    private Task VoteUnlessAsync(ClockTrust enough) => _clock!.Trust >= enough ? Task.CompletedTask : VoteAsync();

    private async Task ResumeAsync() => _clock!.Resume(await _keeper.ReadAsync());

    private StoredClock Renew(StoredClock stored)
    {
        var now = _clock!.Save();
        var isSame = now.BootId == stored.BootId && Math.Abs(now.Boot - stored.Boot) <= ClockVote.Tolerance;
        return isSame && now.Time - stored.Time < SaveInterval ? stored : now;
    }

    private void OnStep(TimeSpan step, ClockTrust before)
    {
        // Timestamps from a clock that nobody agreed with must not keep all later ones in the future.
        if (step < -ClusterClock.WrongFrom && before < ClockTrust.Agreed) timestamps.Rewind();
        if (step.Duration() >= ClusterClock.WrongFrom && before == ClockTrust.Agreed) logger.TimeMoved(Math.Round(step.TotalSeconds, 1));
    }

    private IEnumerable<string> Others() => nodes.Names.Where(node => node != silo.Name && ring.Snapshot.Ring.Contains(node));

    private bool Answers(string node) => nodes.ContactWith(node) < Standing.Silent;

    private async Task VoteAsync()
    {
        var members = ring.Snapshot.Ring;
        var (voters, hasVote) = (Math.Min(members.Members.Length, MaxVoters), members.Contains(silo.Name));
        var asked = _asked = [.. Others().OrderByDescending(Answers).Take(hasVote ? voters - 1 : voters)];
        // A silent node is not waited for while others answer.
        var calls = asked.Where(node => Answers(node) || !Answers(asked[0])).Select(AskAsync).ToList();
        var samples = new List<ClockSample>();
        while (!_clock!.Vote(samples, (voters / 2) + 1, hasVote, isComplete: calls.Count == 0))
        {
            var call = await Task.WhenAny(calls);
            calls.Remove(call);
            if (await call is { } sample) samples.Add(sample);
        }
    }

    private async Task<ClockSample?> AskAsync(string node)
    {
        var askedAt = time.GetTimestamp();
        var reply = await Fallible.TryAsync(
            () => grains.GetGrain<IGossipGrain>(node).ExchangeAsync(NoNews).AsTask().WaitAsync(options.CallTimeout, time),
            reason => logger.ExchangeFailed(node, reason));
        return reply?.Clock is { } reading ? _clock!.Measure(reading, askedAt) : null;
    }
}
