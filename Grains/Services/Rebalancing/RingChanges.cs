// Rebalancing moves key ranges from their old list of home replicas to a new one, in the phases filling, switching and draining.
// RingProgress has the rules for the phases, and docs/internals/ring-changes.md explains them. These invariants hold:
//
// 1. A majority of the members decides each step, by consensus on the ring's state. So two nodes that drive the same plan only repeat work.
//    The one exception is an operator's recovery from the loss of a majority.
// 2. A range enters its next phase only after all home replicas of both lists have stored the present one. Nodes that were removed as dead
//    are not waited for.
// 3. While a range is filling or switching, writes go to both lists.
// 4. Reads switch to the new list only after each new home replica has had an exchange with the former ones, at the range's present
//    version.
// 5. A former home replica drops its keys only in the draining phase, after it has pushed what the new ones lack.
// 6. A plan that may lose acknowledged writes is committed only if the caller names the nodes that it gives up. An automatic removal never
//    takes that risk.

using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Handoff;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Rebalancing;

/// <summary>
/// Stages and carries out plans. Any node accepts them, and the first reachable member by name drives them. Runs in the turns of the ring
/// grain.
/// </summary>
internal sealed class RingChanges(
    RingAgreement agreement, CurrentRing ring, Peers peers, VersioningOptions versioning, IMemberStates members, HandoffOptions handoff,
    BucketRaises raises, ClusterCatalog catalog, IOptions<ClusterOptions> cluster, Random random, ILogger logger)
{
    private static readonly TimeSpan AskTime = TimeSpan.FromSeconds(2);

    private readonly Random _random = new(random.Next());
    private Dictionary<long, TimeSpan> _known = [];

    /// <summary>The dead node whose automatic removal was last found too risky.</summary>
    private string? _spared;

    /// <summary>What the nodes reported last, while the ring changes.</summary>
    public Dictionary<string, MoveReport> Reports { get; private set; } = [];

    private DateTimeOffset Now => peers.Time.GetUtcNow();

    private DateTimeOffset Deadline => Now + peers.Options.RequestTimeout;

    /// <summary>How long the node has known of a version of the ring.</summary>
    public TimeSpan AgeOf(long version) =>
        _known.TryGetValue(version, out var since) ? peers.Time.GetElapsedTime(0) - since : TimeSpan.Zero;

    /// <summary>Makes a plan, and returns its name.</summary>
    /// <exception cref="RingChangeRefusedException">It cannot be made.</exception>
    public async Task<string> StageAsync(ImmutableArray<RingChange> changes)
    {
        var id = NewId();
        CheckMajority();
        var candidates = await AskCandidatesAsync(changes);
        await agreement.ChangeAsync(present => RingPlanning.Stage(present.State, id, changes, candidates, Now), Deadline);
        return id;
    }

    /// <summary>Begins to carry a plan out. One that may lose writes needs the names of the nodes that it gives up.</summary>
    /// <exception cref="RingChangeRefusedException">It cannot be.</exception>
    public async Task CommitAsync(string id, ImmutableArray<string>? dead = null)
    {
        var planned = agreement.State.FindPlan(id)?.Changes ?? [];
        var (candidates, refilling) = (await AskCandidatesAsync(planned), await FindRefillingAsync(planned));
        await agreement.ChangeAsync(Commit, Deadline);

        // By the ring of each attempt, since another plan may have been committed meanwhile.
        RingState Commit(RingSnapshot present)
        {
            var next = RingPlanning.Commit(present, id, candidates, Now);
            if (present.State.FindPlan(id) is not { Status: RingPlanStatus.Staged } plan) return next;
            var givenUp = RemovalRisks.GivenUpBy(plan.Changes);
            if (dead?.ToHashSet().SetEquals(givenUp) == false)
            {
                throw new RingChangeRefusedException(
                    $"Plan '{id}' gives up {(givenUp.IsEmpty ? "no node" : string.Join(", ", givenUp))}. Nothing was changed.");
            }

            if (dead is not null || RiskOf(plan.Changes, present, refilling) is not { } risk) return next;
            throw new RingChangeRefusedException(
                $"{RemovalRisks.Describe(risk)} Start the nodes again if you can. To take the risk, commit with "
                + $"'kv node commit --yes', or with ?dead={string.Join(',', givenUp)}. Nothing was changed.");
        }
    }

    /// <summary>What some changes may lose, if they were committed now.</summary>
    public async Task<PlanRisk?> FindRiskAsync(ImmutableArray<RingChange> changes)
    {
        var refilling = await FindRefillingAsync(changes);
        return RiskOf(changes, ring.Snapshot, refilling);
    }

    /// <summary>Commits the changes that can be made, in one decision. Null if none can, or the members have changed since.</summary>
    /// <exception cref="RingChangeRefusedException">The members did not agree in time.</exception>
    public async Task<RingPlan?> CommitPossibleAsync(RingState seen, ImmutableArray<RingChange> changes)
    {
        var (id, candidates) = (NewId(), await AskCandidatesAsync(changes));
        var possible = changes.RemoveAll(IsRefused);
        if (possible.IsEmpty) return null;
        var decided = await agreement.ChangeAsync(
            present => present.State.Target().Id == seen.Target().Id
                ? RingPlanning.StageAndCommit(present, id, possible, candidates, Now)
                : present.State,
            Deadline);
        return decided.FindPlan(id);

        bool IsRefused(RingChange change)
        {
            try
            {
                RingPlanning.Stage(seen, id, [change], candidates, Now);
                return false;
            }
            catch (RingChangeRefusedException refusal)
            {
                logger.WishRefused(change.Node, refusal.Message);
                return true;
            }
        }
    }

    /// <summary>Throws a plan away, or undoes it.</summary>
    /// <exception cref="RingChangeRefusedException">It cannot be.</exception>
    public Task CancelAsync(string id) => agreement.ChangeAsync(present => RingPlanning.Cancel(present, id, Now), Deadline);

    /// <summary>Polls the nodes' progress, and advances the ranges that are ready. Calls must not overlap.</summary>
    public async Task ContinueAsync()
    {
        Remember();
        await CorrectIdentityAsync();
        await RemoveTheDeadAsync();
        // Every node polls, so that each can report what the ranges wait for. Only the first member advances them.
        var snapshot = ring.Snapshot;
        // A plan that moves no range must end too.
        var isPlanOpen = snapshot.State.Plans.Any(static plan => plan.Status == RingPlanStatus.Committed);
        var asks = snapshot.State.IsChanging() || ((isPlanOpen || raises.IsWanted) && peers.IsFirstMember);
        var reports = Reports = asks ? await AskAsync(snapshot.Nodes, static node => node.GetMovesAsync()) : [];
        if (reports.Count == 0 || !peers.IsFirstMember) return;
        await raises.ContinueAsync(snapshot, reports);
        await agreement.ChangeAsync(
            present => ReferenceEquals(present, snapshot) ? RingProgress.Advance(present, reports, Now) : present.State, Deadline);
    }

    private PlanRisk? RiskOf(ImmutableArray<RingChange> changes, RingSnapshot present, ISet<string> refilling) =>
        RemovalRisks.Of(changes, present, peers.Catalog.State, peers.Options.DefaultBucket, refilling);

    /// <summary>
    /// The nodes that are being refilled. A reachable node that does not answer counts too. An absent one does not: the plan waits for it.
    /// </summary>
    private async Task<HashSet<string>> FindRefillingAsync(ImmutableArray<RingChange> changes)
    {
        if (!changes.Any(static change => change.GivesUp)) return [];
        List<string> nodes = [.. ring.Snapshot.Nodes.Where(node => peers.StandingOf(node) < Standing.Away)];
        var summaries = await peers.AskAllAsync(nodes, static (IAntiEntropyGrain node) => node.GetSummaryAsync(), AskTime);
        HashSet<string> suspects = [.. nodes.Where(node =>
            summaries.TryGetValue(node, out var summary) ? summary.Transfer?.Refilling == true : peers.IsReachable(node))];
        if (suspects.Count == 0) return suspects;
        // A new founder reports the same until most of the others have met it, although it has lost nothing.
        var reach = await catalog.SyncAsync(peers.Time.GetUtcNow() + AskTime, waitsForAll: true);
        suspects.ExceptWith(reach.Nodes.Except(reach.Refilling));
        return suspects;
    }

    private string NewId() => $"plan-{_random.NextInt64(0, 1L << 40):x10}";

    /// <summary>Without a majority no node counts as down, so a plan would be refused for the wrong reason.</summary>
    private void CheckMajority()
    {
        var voters = ring.Snapshot.Ring.Members;
        var absent = voters.Select(static member => member.Node).Where(other => peers.StandingOf(other) >= Standing.Away).ToList();
        if (2 * absent.Count < voters.Length) return;
        throw new RingChangeRefusedException(
            $"A majority of the {voters.Length} members must agree, and these do not answer: {string.Join(", ", absent)}. "
            + "Start them, or use 'kv recover' if they are gone for good.");
    }

    /// <summary>
    /// A majority of the ring's members that suspects a silent node is enough to give it up. Gossip's own majority counts spares too, and
    /// is out of reach when many of them have died at once.
    /// </summary>
    private bool IsUp(string node)
    {
        var voters = ring.Snapshot.Ring;
        var suspecting = members.Current.Find(node)?.SuspectedBy.Count(voters.Contains) ?? 0;
        return peers.StandingOf(node) < (suspecting * 2 > voters.Members.Length ? Standing.Away : Standing.Down);
    }

    private void Remember() => _known = agreement.State.Ranges.Select(static run => run.Version).Distinct()
        .ToDictionary(static version => version, version => _known.GetValueOrDefault(version, peers.Time.GetElapsedTime(0)));

    /// <summary>Records this node's new data directory in the ring. The node has no vote until the members have agreed on that.</summary>
    private async Task CorrectIdentityAsync()
    {
        if (agreement.State.FindMember(peers.Node)?.Identity is not { } known || agreement.Identity is not { } own || known == own) return;
        var reports = new Dictionary<string, MoveReport> { [peers.Node] = new(peers.Node, 0, own, []) };
        await agreement.ChangeAsync(present => RingProgress.Advance(present, reports, Now), Deadline);
    }

    /// <summary>
    /// Removes a member that has been down for longer than the configured time: one at a time, up to the configured share.
    /// </summary>
    private async Task RemoveTheDeadAsync()
    {
        var snapshot = ring.Snapshot;
        if (handoff.RemoveAfter is not { } after || !peers.IsFirstMember) return;
        if (AutomaticRemoval.Choose(snapshot.State, members.Current, handoff, Now - after) is not { } dead || IsUp(dead)) return;
        ImmutableArray<RingChange> removal = [new(RingChangeKind.Remove, dead, GivesUp: true)];
        if (await FindRiskAsync(removal) is { } risk)
        {
            if (_spared != dead) logger.DeadNotRemoved(_spared = dead, RemovalRisks.Describe(risk));
            return;
        }

        logger.RemovingDead(dead, after);
        await CommitAsync(await StageAsync(removal));
    }

    private async Task<RingCandidates> AskCandidatesAsync(ImmutableArray<RingChange> changes)
    {
        var names = (changes.IsDefault ? [] : changes).SelectMany(static change => new[] { change.Node, change.By });
        var introductions = await AskAsync(names.OfType<string>().Distinct(), async candidate =>
        {
            var (name, asked) = (candidate.GetPrimaryKeyString(), Now);
            var introduction = await candidate.IntroduceAsync();
            return (Introduction: introduction, Refusal: NodeAdmission.Refusal(
                name, introduction, cluster.Value.ClusterId, ring.Snapshot.Ring.Parameters, (asked, Now), versioning.MaxClockDrift,
                agreement.State.FindFormer(name)?.Identity));
        });
        // The level is read with each attempt to decide, since it may rise meanwhile.
        return new RingCandidates(IsUp, name => introductions.TryGetValue(name, out var found)
            ? (found.Introduction, FeatureLevel.Refusal(name, found.Introduction.ReleaseLevel, peers.Catalog.State.Level) ?? found.Refusal)
            : null);
    }

    private Task<Dictionary<string, T>> AskAsync<T>(IEnumerable<string> nodes, Func<IRingAgreementGrain, ValueTask<T>> ask) =>
        peers.AskAllAsync(nodes, ask, AskTime, (other, exception) => logger.RingNotTold(other, exception.Reason()));
}

/// <summary>What is known of nodes outside the state, when changes are planned.</summary>
/// <param name="IsUp">True for a node that can be reached.</param>
/// <param name="IntroductionOf">What a node that can be reached says of itself, and why it cannot be taken in; null for one that cannot be reached.</param>
internal sealed record RingCandidates(Func<string, bool> IsUp, Func<string, (NodeIntroduction Introduction, string? Refusal)?> IntroductionOf);

/// <summary>Whether a node that is down is removed without anybody's command. Pure.</summary>
internal static class AutomaticRemoval
{
    /// <summary>The member to remove next. Null if there is none, or if so many are down that a partition is the likelier cause.</summary>
    /// <param name="state">The state of the ring. While it changes nobody is removed: one at a time.</param>
    /// <param name="members">What gossip says.</param>
    /// <param name="options">They limit the share of members that may be removed.</param>
    /// <param name="before">Only members that went down before this time are candidates.</param>
    public static string? Choose(RingState state, MemberSnapshot members, HandoffOptions options, DateTimeOffset before)
    {
        if (state.IsChanging()) return null;
        var current = state.Target().Members;
        var down = current.Select(member => members.Find(member.Node)).OfType<MemberState>().Where(static member => member.Status == MemberStatus.Down).ToList();
        var removed = state.Plans.Count(plan => plan.CommittedAt >= before && plan.Changes.Any(static change => change.Kind == RingChangeKind.Remove));
        var most = Math.Max(1, (int)((current.Length + removed) * options.MaxRemovedShare));
        if (removed + down.Count > most) return null;
        return down.Where(member => members.At - member.StatusAge <= before).Select(static member => member.Record.Node).Order(StringComparer.Ordinal).FirstOrDefault();
    }
}

/// <summary>Whether a node fits into the cluster. Pure.</summary>
internal static class NodeAdmission
{
    /// <summary>Why a node with this introduction cannot join; null if it can.</summary>
    /// <param name="name">The node.</param>
    /// <param name="introduction">What it says.</param>
    /// <param name="cluster">The cluster's name.</param>
    /// <param name="parameters">The ring's parameters.</param>
    /// <param name="asked">When the question was sent, and when the answer arrived.</param>
    /// <param name="maxClockDrift">By how much its clock may be off.</param>
    /// <param name="formerIdentity">The identity of the data directory of a former member with that name; null for none.</param>
    public static string? Refusal(
        string name, NodeIntroduction introduction, string cluster, RingParameters parameters, (DateTimeOffset From, DateTimeOffset To) asked, TimeSpan maxClockDrift, string? formerIdentity)
    {
        if (introduction.Cluster != cluster) return $"Node '{name}' is configured for the cluster '{introduction.Cluster}'; this is '{cluster}'.";
        if (introduction.KeyRanges != parameters.KeyRanges) return $"Node '{name}' is configured for {introduction.KeyRanges} key ranges; this cluster has {parameters.KeyRanges}, fixed when it was made.";
        if (introduction.TokensPerWeight != parameters.TokensPerWeight || introduction.LoadBound != parameters.LoadBound)
            return FormattableString.Invariant($"Node '{name}' computes the ring with {introduction.TokensPerWeight} tokens per weight and a load bound of {introduction.LoadBound}; this cluster with {parameters.TokensPerWeight} and {parameters.LoadBound}.");
        if (introduction.BaseFormat != NodeFormat.Version) return $"Node '{name}' keeps its data in format {introduction.StoreFormat}; this cluster's nodes in format {NodeFormat.Version}. Run the same release on all.";
        // Its clock was read between the question and the answer.
        var skew = introduction.Now < asked.From ? asked.From - introduction.Now : introduction.Now > asked.To ? introduction.Now - asked.To : TimeSpan.Zero;
        if (skew > maxClockDrift) return FormattableString.Invariant($"The clock of node '{name}' is off by {skew.TotalSeconds:0.#} s; {maxClockDrift.TotalSeconds:0.#} s is the limit. Set it right first.");
        return introduction.HoldsKeys && formerIdentity != introduction.Identity
            ? $"Node '{name}' holds keys already, and was no member of this cluster with them. Start it with an empty data directory."
            : null;
    }
}

/// <summary>What nodes of one cluster must have in common to work together.</summary>
internal static class NodeFormat
{
    /// <summary>
    /// The version of what nodes store and send. It rises only with a change that nodes of the previous format could not read. <see
    /// cref="NodeIntroduction"/> never changes that way, so that two nodes can always compare their formats.
    /// </summary>
    public const int Version = 1;
}
