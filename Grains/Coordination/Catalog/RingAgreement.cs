// The ring and the catalog change by one sequence of decrees. Each is an instance of single-decree Paxos (Lamport, "Paxos Made Simple",
// section 2), whose acceptors are the members of the state before it. A node is acceptor, proposer and learner.
//
// Invariants:
// 1. At most one successor of a state is chosen. A proposer needs promises from a majority, proposes the accepted value with the highest
//    ballot among them if there is one, and needs a majority to accept it.
// 2. An acceptor stores its promise and its accepted value before it answers. It promises each ballot only once, because a proposer that
//    has restarted may use the same ballot for another value.
// 3. An acceptor votes only on the successor of its newest state, and only when it has stored all earlier changes of the catalog. So a
//    majority has stored each change before the next is chosen.
// 4. An acceptor that may have forgotten votes does not count toward a majority. It counts if all members vote, because the proposer then
//    sees every vote that is left.
// 5. A learner only moves to later states, and refuses the catalog of another cluster. The exception is the unused catalog of a lone
//    founder that has lost its disk, which is discarded.
// 6. A proposal that timed out may still be chosen. An acceptor whose accepted value stays undecided proposes it again.
//
// Two exceptions give up safety so that a cluster can be repaired. A copied or damaged store counts in a proposal for the ring, unless its
// peers know that it is old. And a recovery is decided by all survivors in place of a majority.

using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Catalog;

/// <summary>A node's part as acceptor, proposer and learner. Used in the turns of the ring grain.</summary>
internal sealed class RingAgreement(
    RingJournal journal, CatalogJournal catalog, CurrentRing ring, Peers peers, RangeCompleteness completeness, Random random,
    NodeIdentity identity, ILogger logger)
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(200);

    /// <summary>How long an acceptor waits at least before it finishes another node's proposal.</summary>
    private static readonly TimeSpan LongestProposal = TimeSpan.FromSeconds(3);

    /// <summary>A separate generator, so that the number of proposals does not change the random numbers of other parts.</summary>
    private readonly Random _random = new(random.Next());

    private long _round;
    private RingState? _unfinished;
    private TimeSpan _finishAt;

    /// <summary>The newest state that the node knows.</summary>
    public RingState State => ring.Snapshot.State with { Catalog = journal.Record.Catalog };

    /// <inheritdoc cref="RingJournal.DurableIdentity"/>
    public string? Identity => journal.DurableIdentity;

    /// <summary>The catalog's version that is durable on this node.</summary>
    public long StoredCatalog => catalog.StoredVersion;

    /// <summary>The learner: adopts a chosen state if it is newer. Returns true once the node has stored it or a later one.</summary>
    /// <exception cref="InvalidOperationException">The state is of another cluster with the same name.</exception>
    public async Task<bool> LearnAsync(RingState state, params ImmutableArray<CatalogRecord> records)
    {
        if (IsFalseStart(state, State)) return true;
        if (IsFalseStart(State, state) && identity.HasUnusedCatalog)
        {
            logger.FalseStart();
            journal.Change(journal.Record with { Catalog = null, CatalogStored = 0 });
            catalog.Clear();
            completeness.HasDecided = false;
        }

        var before = State;
        if (state.Catalog?.Cluster is { } other && before.Catalog?.Cluster is { } own && other != own)
            throw new InvalidOperationException($"The catalog is of the cluster {other}, and this node's is of {own}.");

        if (state.IsAfter(before))
        {
            journal.Change(new RingRecord
            {
                Identity = journal.Record.Identity,
                State = state.Version > before.Version ? state with { Catalog = null } : journal.Record.State,
                Catalog = (state.CatalogVersion > before.CatalogVersion ? state : before).Catalog,
                CatalogStored = Math.Max(journal.Record.CatalogStored, catalog.StoredVersion),
            });
        }

        catalog.Learn([.. records, state.Catalog, journal.Record.Catalog]);
        var isDurable = ring.DurableVersion >= state.Version && journal.DurableCatalog >= state.CatalogVersion;
        return (isDurable || await journal.SaveAsync()) && await catalog.SaveAsync();
    }

    /// <summary>What this node tells one whose catalog has that version.</summary>
    public CatalogNews NewsFor(long version) => new(State, catalog.State.Version, catalog.StoredVersion, catalog.Since(version))
    {
        Forgetful = IsWitness ? null : peers.Node,
        IsRefilling = completeness.IsRefilling,
    };

    /// <summary>A new cluster has no catalog to forget, so its nodes need not first find out that they are new.</summary>
    public bool IsWitness => completeness.IsWitness || (journal.Record.Catalog is null && !completeness.MayHaveLostVotes);

    /// <summary>Brings this node and another to the same state. Returns what the other has said last.</summary>
    public async Task<CatalogNews> ExchangeAsync(string node)
    {
        var (other, own, wait) = (peers.Grains.GetGrain<ICatalogGrain>(node), NewsFor(long.MaxValue), peers.Options.RequestTimeout);
        var news = await other.SyncAsync(own).AsTask().WaitAsync(wait, peers.Time);
        if (news.Version < own.Version) news = await other.SyncAsync(NewsFor(news.Version)).AsTask().WaitAsync(wait, peers.Time);
        var learning = LearnAsync(news.Agreed, news.Records);
        // The news is in force already. This node's own disk may hang.
        if (learning.IsCompleted) await learning;
        return news;
    }

    /// <summary>Stores what is not durable yet: a state whose write has failed, and the data directory's identity.</summary>
    public async Task KeepAsync()
    {
        // The record holds the last change itself.
        var hasCaughtUp = catalog.StoredVersion > journal.Record.CatalogStored + 1;
        if (hasCaughtUp) journal.Change(journal.Record with { CatalogStored = catalog.StoredVersion });
        if (Identity is null || hasCaughtUp) await journal.SaveAsync();
        await LearnAsync(State);
    }

    /// <summary>
    /// Proposes this node's accepted value again if its proposer seems to have stopped. It may be chosen without any learner knowing.
    /// </summary>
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
    /// The acceptor: promises a ballot for the successor of a state, and accepts the proposal if there is one. It refuses if it has
    /// promised a higher ballot.
    /// </summary>
    public async Task<RingVote> VoteAsync(RingState state, RingBallot ballot, RingState? proposal)
    {
        await completeness.Comparing;
        await LearnAsync(state);
        if (catalog.State.Version < state.CatalogVersion) await ExchangeAsync(ballot.Node);
        var hasAll = await catalog.SaveAsync() && catalog.StoredVersion >= state.CatalogVersion;
        if (State.IsAfter(state)) return Vote(isGiven: false) with { Newer = State };
        if (State.FindMember(peers.Node) is not { } member) return Vote(isGiven: false) with { Refusal = "it is no member" };
        if (!hasAll) return Vote(isGiven: false) with { Refusal = "it has not stored the catalog yet" };
        if (identity.Chosen is { } chosen && proposal?.Catalog is { } step && step.Cluster != chosen)
            return Vote(isGiven: false) with { Refusal = "it has met its cluster, which has another catalog" };
        // A ballot is promised once: a proposer that has crashed may use it again, for another value.
        if (Compare(ballot, journal.Record.Promised) < (proposal is null ? 1 : 0)) return Vote(isGiven: false);
        Invariants.Assert(Compare(ballot, journal.Record.AcceptedBallot) >= 0, "An acceptor never votes below its accepted ballot.");
        var promised = journal.Record with { Promised = ballot };
        journal.Change(proposal is null ? promised : promised with { AcceptedBallot = ballot, Accepted = proposal });
        // Build the vote before the wait for the store. What the node accepts during that wait is no part of this promise.
        var doubt = DoubtOf(member);
        var vote = Vote(isGiven: doubt is null) with { Refusal = doubt, IsUnsure = completeness.IsUnsure || doubt is not null };
        return await journal.SaveAsync() ? vote : vote with { IsGiven = false, IsUnsure = false, Refusal = "its store did not take it" };
    }

    /// <summary>Changes the ring, and returns the resulting state.</summary>
    /// <param name="change">
    /// Computes the next state, or returns the present one if nothing is to change. It runs again after each failed attempt.
    /// </param>
    /// <param name="deadline">When to give up.</param>
    /// <exception cref="RingChangeRefusedException">
    /// The change is invalid, or was not decided in time. In the second case it may still be chosen.
    /// </exception>
    public async Task<RingState> ChangeAsync(Func<RingSnapshot, RingState> change, DateTimeOffset deadline)
    {
        while (true)
        {
            var state = State;
            var proposal = change(ring.Snapshot);
            if (ReferenceEquals(proposal, ring.Snapshot.State)) return state;
            if (await ProposeAsync(proposal with { Catalog = state.Catalog }, deadline)) return proposal;
            if (peers.Time.GetUtcNow() >= deadline)
                throw new RingChangeRefusedException(
                    $"A majority of the {state.Target().Members.Length} members did not agree in time. The change may still be made by "
                    + "another node: look before you try again. If half of them are dead for good or have new disks, use 'kv recover'.");
        }
    }

    /// <summary>One attempt to make a proposal the next state. If nothing is decided, it pauses so that a rival can finish.</summary>
    /// <remarks><paramref name="withoutVotesOf"/>: in a recovery, the members that are given up. All others must vote.</remarks>
    public async Task<bool> ProposeAsync(RingState proposal, DateTimeOffset deadline, params ImmutableArray<string> withoutVotesOf)
    {
        var state = State;
        var isDecided = ReferenceEquals(await TryDecideAsync(state, proposal, deadline, withoutVotesOf), proposal);
        completeness.HasDecided |= isDecided && proposal.Version == state.Version;
        if (!State.IsAfter(state)) await Task.Delay(LongestPause * _random.NextDouble(), peers.Time);
        return isDecided;
    }

    /// <summary>Sends a chosen state to all learners. Those that miss it catch up through gossip.</summary>
    private void Spread(RingState state) => _ = peers.AskAllAsync(
        ring.Snapshot.Nodes.Union(state.Former.Where(static former => !former.WasRemoved).Select(static former => former.Node))
            .Where(other => other != peers.Node),
        (IRingAgreementGrain other) => other.SyncAsync(state),
        peers.Options.ReplicaTimeout,
        (other, exception) => logger.RingNotTold(other, exception.Reason()));

    /// <summary>
    /// Runs both phases with one ballot. Returns the chosen value, which may be another proposer's; null if none is known to be chosen.
    /// </summary>
    private async Task<RingState?> TryDecideAsync(
        RingState state, RingState proposal, DateTimeOffset deadline, params ImmutableArray<string> dead)
    {
        var ballot = new RingBallot(_round = Math.Max(_round, journal.Record.Promised?.Round ?? 0) + 1, peers.Node);
        var isOfRing = proposal.Version > state.Version;
        if (await AskAsync(state, isOfRing, dead, voter => voter.PromiseAsync(state, ballot), deadline) is not { } given) return null;
        // The accepted value with the highest ballot may already be chosen, so it replaces the own proposal.
        if (given.Where(static vote => vote.Accepted is not null).MaxBy(static vote => vote.AcceptedBallot, Comparer<RingBallot?>.Create(Compare)) is { Accepted: { } accepted }) proposal = accepted;
        if (await AskAsync(state, isOfRing, dead, voter => voter.AcceptAsync(state, ballot, proposal), deadline) is null) return null;
        var storing = LearnAsync(proposal);
        Spread(proposal);
        await Waits.EndsWithinAsync(storing, Waits.Replica(peers, deadline), peers.Time);
        return proposal;
    }

    /// <summary>
    /// Asks all members; returns the votes once they are a quorum. Null when they are too few, or the state has changed. Members that may
    /// have lost votes count only if all members vote: the proposer then sees every vote that is left. A copied or damaged store does count
    /// for the ring, so that a restored cluster can remove a member that it lacks.
    /// </summary>
    private async Task<List<RingVote>?> AskAsync(
        RingState state, bool isOfRing, ImmutableArray<string> dead, Func<IRingAgreementGrain, ValueTask<RingVote>> ask,
        DateTimeOffset deadline)
    {
        var voters = state.Target().Members.Select(static member => member.Node).Except(dead).ToImmutableArray();
        var votes = new List<RingVote>();
        var most = new TaskCompletionSource();
        await Task.WhenAny(most.Task, Task.WhenAll(voters.Where(voter => peers.StandingOf(voter) < Standing.Down).Select(async voter =>
        {
            try
            {
                var vote = await ask(peers.Grains.GetGrain<IRingAgreementGrain>(voter)).AsTask()
                    .WaitAsync(Waits.Replica(peers, deadline), peers.Time);
                votes.Add(vote);
                if (vote.Refusal is { } refusal && isOfRing) logger.NoVote(voter, refusal);
                // A rival has overtaken this attempt, so it does not wait for a silent member.
                if (IsQuorum() || vote is { IsGiven: false, Refusal: null }) most.TrySetResult();
            }
            catch (Exception exception)
            {
                // A missing vote is worth a warning only while a change of the ring still waits for it.
                if (isOfRing && !most.Task.IsCompleted && peers.RoleOf(voter) < RoleRank.Resigned) logger.NoVote(voter, exception.Reason());
                else logger.CatalogNotSynced(voter, exception.Reason());
            }
        })));
        // The next ballot must exceed every promise that the votes report.
        _round = Math.Max(_round, votes.Max(static vote => vote.Promised?.Round) ?? 0);
        if (votes.Find(static vote => vote.Newer is not null) is { Newer: { } newer }) await LearnAsync(newer);
        return State.IsAfter(state) || !IsQuorum() ? null : votes.FindAll(IsCast);

        bool IsQuorum() => votes.Count(IsCast) == voters.Length
            || votes.Count(vote => vote.IsGiven && (isOfRing || !vote.IsUnsure)) * 2 > state.Target().Members.Length;

        static bool IsCast(RingVote vote) => vote.IsGiven || vote.IsUnsure;
    }

    /// <summary>Why the node may have voted in another data directory; null if that cannot matter.</summary>
    private string? DoubtOf(RingVersionMember member)
    {
        if (completeness is { IsOld: true, HasDecided: false }) return "its store is older than its peers remember it";
        if (completeness.HasDecided || member.Identity == journal.Record.Identity) return null;
        if (member.Identity is not null) return "its data directory is new, and what was promised in the one before is not known";
        // Nobody has heard its identity yet: the nodes that remember it must know of no other one.
        return completeness.LostDisk == false ? null : "it does not know yet whether it had another data directory before";
    }

    private RingVote Vote(bool isGiven) =>
        new(isGiven, null, journal.Record.Promised, journal.Record.AcceptedBallot, journal.Record.Accepted, null);

    /// <summary>The only founder of a cluster that has grown begins another catalog if it loses its disk and finds nobody.</summary>
    private static bool IsFalseStart(RingState alone, RingState grown) =>
        alone is { Catalog: { } own, Memberships: [{ Members.Length: 1 }] } && alone.Version < grown.Version
        && own.Cluster != grown.Catalog?.Cluster;

    private static int Compare(RingBallot? left, RingBallot? right)
    {
        if (left is null || right is null) return (left is null ? 0 : 1) - (right is null ? 0 : 1);
        var order = left.Round.CompareTo(right.Round);
        return order != 0 ? order : string.CompareOrdinal(left.Node, right.Node);
    }
}

/// <summary>A change of the ring cannot be made; the message says why.</summary>
internal sealed class RingChangeRefusedException(string message) : Exception(message);
