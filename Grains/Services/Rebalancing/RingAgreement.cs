using OrleansKv.AntiEntropy;
using OrleansKv.Coordination;
using OrleansKv.Telemetry;
using OrleansKv.Versioning;

namespace OrleansKv.Ring;

/// <summary>
/// Has the nodes agree on each version of the ring: one decree of Paxos for each (Lamport, "Paxos Made Simple", section 2), decided by a majority of the members of the version before it. This is a
/// node's part in it, as one that votes and as one that proposes. Used from the turns of the ring grain.
/// </summary>
internal sealed class RingAgreement(
    RingJournal journal, CurrentRing ring, Peers peers, RangeCompleteness completeness, Random random,
    ILogger logger)
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(200);

    /// <summary>So long a proposer is left alone.</summary>
    private static readonly TimeSpan LongestProposal = TimeSpan.FromSeconds(3);

    /// <summary>Of its own: how often the node proposes then does not change what anybody else draws.</summary>
    private readonly Random _random = new(random.Next());

    private long _round;
    private RingState? _unfinished;
    private TimeSpan _finishAt;

    /// <summary>The newest state that the node knows.</summary>
    public RingState State => ring.Snapshot.State;

    /// <inheritdoc cref="RingJournal.DurableIdentity"/>
    public string? Identity => journal.DurableIdentity;

    /// <summary>Takes a state that was decided, if it is newer; true when it is durable then, or was no news.</summary>
    public async Task<bool> LearnAsync(RingState state)
    {
        if (state.Version > State.Version) journal.Change(journal.Record with { State = state, Promised = null, AcceptedBallot = null, Accepted = null });
        return ring.DurableVersion >= state.Version || await journal.SaveAsync();
    }

    /// <summary>Keeps what has not been kept yet: a state that the store did not take, and what tells the data directory from others.</summary>
    public async Task KeepAsync()
    {
        if (Identity is null) await journal.SaveAsync();
        await LearnAsync(State);
    }

    /// <summary>Has what this node accepted decided, when whoever proposed it does not seem to go on: it may be decided already, and known to nobody.</summary>
    public async Task FinishAsync(DateTimeOffset deadline)
    {
        var now = peers.Time.GetElapsedTime(0);
        var accepted = journal.Record.Accepted;
        if (!ReferenceEquals(accepted, _unfinished)) (_unfinished, _finishAt) = (accepted, now + LongestProposal * (1 + _random.NextDouble()));
        if (accepted is null || now < _finishAt) return;
        _finishAt = now + LongestProposal * (1 + _random.NextDouble());
        await TryDecideAsync(State, accepted, deadline);
    }

    /// <summary>
    /// Promises to accept nothing of a lower rank for the version after a state; with a proposal, accepts that too. Refuses when a higher rank
    /// has its promise.
    /// </summary>
    public async Task<RingVote> VoteAsync(RingState state, RingBallot ballot, RingState? proposal)
    {
        if (await RefuseAsync(state) is { } refusal) return refusal;
        if (Compare(ballot, journal.Record.Promised) < 0) return Vote(isGiven: false);
        var promised = journal.Record with { Promised = ballot };
        journal.Change(proposal is null ? promised : promised with { AcceptedBallot = ballot, Accepted = proposal });
        // As of now: what others have it accept while the store is at work is no part of this promise.
        var vote = Vote(isGiven: true);
        return await journal.SaveAsync() ? vote : vote with { IsGiven = false, Refusal = "its store did not take it" };
    }

    /// <summary>Has the ring change, and returns its state then.</summary>
    /// <param name="change">Makes the next state out of the present one; the same one where nothing is to change. Run again when others have changed the ring meanwhile.</param>
    /// <param name="deadline">When to give up.</param>
    /// <exception cref="RingChangeRefusedException">The change cannot be made, or not be decided in time: then it may still be.</exception>
    public async Task<RingState> ChangeAsync(Func<RingSnapshot, RingState> change, DateTimeOffset deadline)
    {
        while (true)
        {
            var state = State;
            var proposal = change(ring.Snapshot);
            if (ReferenceEquals(proposal, state)) return state;
            if (ReferenceEquals(await TryDecideAsync(state, proposal, deadline), proposal)) return proposal;
            if (peers.Time.GetUtcNow() >= deadline)
                throw new RingChangeRefusedException($"A majority of the {state.Target().Members.Length} members did not agree in time. The change may still be made by another node: look before you try again.");
            if (State.Version == state.Version) await Task.Delay(LongestPause * _random.NextDouble(), peers.Time);
        }
    }

    /// <summary>Tells all nodes of a state; those that do not hear it now hear of it by gossip.</summary>
    private void Spread(RingState state) => _ = peers.AskAllAsync(
        ring.Snapshot.Nodes.Union(state.Former.Where(static former => !former.WasRemoved).Select(static former => former.Node))
            .Where(other => other != peers.Node),
        (IRingAgreementGrain other) => other.SyncAsync(state),
        peers.Options.ReplicaTimeout,
        (other, exception) => logger.RingNotTold(other, exception.Reason()));

    /// <summary>One attempt; returns what was decided and all are told, the proposal or another, or null for nothing.</summary>
    private async Task<RingState?> TryDecideAsync(RingState state, RingState proposal, DateTimeOffset deadline)
    {
        var ballot = new RingBallot(_round = Math.Max(_round, journal.Record.Promised?.Round ?? 0) + 1, peers.Node);
        if (await AskAsync(state, voter => voter.PromiseAsync(state, ballot), deadline) is not { } given) return null;
        // What some may have accepted already must be decided before anything else can.
        if (given.Where(static vote => vote.Accepted is not null).MaxBy(static vote => vote.AcceptedBallot, Comparer<RingBallot?>.Create(Compare)) is { Accepted: { } accepted }) proposal = accepted;
        if (await AskAsync(state, voter => voter.AcceptAsync(state, ballot, proposal), deadline) is null) return null;
        await LearnAsync(proposal);
        Spread(proposal);
        return proposal;
    }

    /// <summary>Asks all members; returns the votes once most are given. Null when too few are, or the ring has changed.</summary>
    private async Task<List<RingVote>?> AskAsync(
        RingState state, Func<IRingAgreementGrain, ValueTask<RingVote>> ask, DateTimeOffset deadline)
    {
        var voters = state.Target().Members.Select(static member => member.Node).ToImmutableArray();
        var votes = new List<RingVote>();
        var most = new TaskCompletionSource();
        await Task.WhenAny(most.Task, Task.WhenAll(voters.Where(voter => !peers.Nodes.IsDown(voter)).Select(async voter =>
        {
            try
            {
                var vote = await ask(peers.Grains.GetGrain<IRingAgreementGrain>(voter)).AsTask()
                    .WaitAsync(Waits.Replica(peers, deadline), peers.Time);
                votes.Add(vote);
                if (vote.Refusal is { } refusal) logger.NoVote(voter, refusal);
                if (votes.Count(static vote => vote.IsGiven) * 2 > voters.Length) most.TrySetResult();
            }
            catch (Exception exception)
            {
                // Nobody needs the vote of one that is late.
                if (!most.Task.IsCompleted && !peers.HasResigned(voter)) logger.NoVote(voter, exception.Reason());
            }
        })));
        var given = votes.FindAll(static vote => vote.IsGiven);
        // The answers tell of others' proposals, too.
        _round = Math.Max(_round, votes.Max(static vote => vote.Promised?.Round) ?? 0);
        if (votes.MaxBy(static vote => vote.Newer?.Version ?? 0)?.Newer is { } newer && newer.Version > state.Version) await LearnAsync(newer);
        return State.Version > state.Version || given.Count * 2 <= voters.Length ? null : given;
    }

    /// <summary>Why a proposer gets no vote at all; null when it may.</summary>
    private async Task<RingVote?> RefuseAsync(RingState state)
    {
        await LearnAsync(state);
        if (State.Version > state.Version) return Vote(isGiven: false) with { Newer = State };
        if (State.FindMember(peers.Node) is not { } member) return Vote(isGiven: false) with { Refusal = "it is no member" };
        if (member.Identity is { } known)
            return known == journal.Record.Identity ? null : Vote(isGiven: false) with { Refusal = "its data directory is new, and what was promised in the one before is not known" };
        // Nobody has heard its identity yet: the nodes that remember it must know of no other one.
        return completeness.LostDisk == false
            ? null
            : Vote(isGiven: false) with { Refusal = "it does not know yet whether it had another data directory before" };
    }

    private RingVote Vote(bool isGiven) =>
        new(isGiven, null, journal.Record.Promised, journal.Record.AcceptedBallot, journal.Record.Accepted, null);

    private static int Compare(RingBallot? left, RingBallot? right)
    {
        if (left is null || right is null) return (left is null ? 0 : 1) - (right is null ? 0 : 1);
        var order = left.Round.CompareTo(right.Round);
        return order != 0 ? order : string.CompareOrdinal(left.Node, right.Node);
    }
}
