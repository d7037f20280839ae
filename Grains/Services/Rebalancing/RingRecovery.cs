using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Rebalancing;

/// <summary>
/// Removes a majority of the members, which no plan can do. All survivors decide that, in place of a majority. Used in the turns of the
/// ring grain.
/// </summary>
internal sealed class RingRecovery(RingAgreement agreement, Peers peers, ILogger logger)
{
    /// <summary>Long enough for gossip to suspect a node that has just died.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(500);

    private DateTimeOffset Now => peers.Time.GetUtcNow();

    /// <inheritdoc cref="IRecoveryGrain.RecoverAsync"/>
    public async Task<RecoveryReply> RunAsync(ImmutableArray<string> dead)
    {
        try
        {
            var view = Describe(await LookAsync());
            return new(null, dead.IsDefaultOrEmpty ? view : await DecideAsync(view, [.. dead]));
        }
        catch (RingChangeRefusedException exception)
        {
            return new(exception.Message);
        }
    }

    private async Task<RecoveryView> DecideAsync(RecoveryView view, HashSet<string> dead)
    {
        for (var deadline = Now + Patience; Now < deadline;)
        {
            if (!dead.SetEquals(view.Dead))
                throw new RingChangeRefusedException($"The absent members are {Names(view.Dead)}, not {Names(dead)}. Nothing was changed.");
            var proposal = RecoveryRules.Decide(peers.Ring.Snapshot, agreement.State.Catalog, view.Dead, Now);
            var plan = proposal.Plans[^1].Id;
            if (!await agreement.ProposeAsync(proposal, deadline, withoutVotesOf: view.Dead))
            {
                var answers = await LookAsync();
                // Another survivor may have finished the proposal that it had accepted.
                if (!peers.Ring.Snapshot.State.Plans.Any(each => each.Id == plan) || dead.Overlaps(peers.Ring.Snapshot.Nodes))
                {
                    view = Describe(answers);
                    continue;
                }
            }

            logger.Recovered(Names(view.Dead), Names(view.Survivors));
            return view with { Plan = plan };
        }

        throw new RingChangeRefusedException(
            "Not all survivors agreed in time. Event 1455 in this node's log says why. Stop a survivor whose disk fails, and try again.");
    }

    private async Task<Answers> LookAsync()
    {
        for (var deadline = Now + Patience; ; await Task.Delay(LookInterval, peers.Time))
        {
            await Task.WhenAll(peers.Nodes.Names.Where(node => peers.StandingOf(node) < Standing.Away).Select(node =>
                Fallible.TryAsync(() => agreement.ExchangeAsync(node), reason => logger.RingNotTold(node, reason))));
            var ring = peers.Ring.Snapshot;
            var reports = await peers.AskAllAsync(
                ring.Nodes, static (IRingGrain node) => node.GetReportAsync(), peers.Options.RequestTimeout);
            var heard = ring.Nodes.Except(reports.Keys).Where(node => node == peers.Node || reports.Values.Any(each => Hears(each, node)));
            if (!heard.Any()) return new(ring, reports);
            if (Now >= deadline)
                throw new RingChangeRefusedException($"No answer comes from {Names(heard)}, but gossip still does. Check the network.");
        }

        static bool Hears(NodeReport report, string node) =>
            report.Opinions.Any(each => each.Node == node && each.Status == MemberStatus.Alive);
    }

    private RecoveryView Describe(Answers answers)
    {
        var (ring, reports) = answers;
        var (catalog, dead) = (peers.Catalog.State, ring.Nodes.Except(reports.Keys).ToImmutableArray());
        var intact = reports.Keys.Where(node => reports[node].AntiEntropy.Transfer?.Refilling != true).ToHashSet();
        if (dead.IsEmpty) throw new RingChangeRefusedException("All members answer, so there is nothing to recover.");
        if (2 * intact.Count(ring.Ring.Contains) > ring.Ring.Members.Length)
        {
            throw new RingChangeRefusedException(
                $"The cluster still has its majority, so it needs no recovery. Use 'kv node remove' to give up {Names(dead)}.");
        }

        if (catalog.Version == 0 || catalog.Version < agreement.State.CatalogVersion)
            throw new RingChangeRefusedException("No survivor has the whole catalog. Start a new cluster, and restore a backup into it.");
        var survivors = ring.Nodes.Except(dead).ToImmutableArray();
        return new RecoveryView(
            catalog.Cluster, survivors, [.. survivors.Except(intact)], dead, catalog.Version, ring.KeyRanges,
            RemovalRisks.OfBuckets(ring, catalog, peers.Options.DefaultBucket, node => !intact.Contains(node), static _ => true));
    }

    private static string Names(IEnumerable<string> nodes) => string.Join(", ", nodes);

    /// <summary>A ring, and the reports of those of its nodes that have answered.</summary>
    private sealed record Answers(RingSnapshot Ring, Dictionary<string, NodeReport> Reports);
}

/// <summary>What a recovery decides. Pure.</summary>
internal static class RecoveryRules
{
    /// <summary>Begins the name of a recovery's plan.</summary>
    public const string PlanPrefix = "recovery-";

    /// <summary>
    /// The lost majority may have decided versions that no survivor knows, and may even run on behind a partition. The survivors skip far
    /// ahead of those. So they refuse its requests and ignore its catalog, and each of its nodes stops when it hears their ring.
    /// </summary>
    public const long SkippedVersions = 1_000_000;

    /// <summary>The state in which the dead are removed.</summary>
    public static RingState Decide(RingSnapshot ring, CatalogRecord? catalog, IEnumerable<string> dead, DateTimeOffset now)
    {
        var (version, nobody) = (ring.Version + SkippedVersions, new RingCandidates(static _ => false, static _ => null));
        var id = FormattableString.Invariant($"{PlanPrefix}{version}");
        // Staged plans could not be committed afterwards, and must not use up the room for this one.
        var plans = ring.State.Plans.RemoveAll(static plan => plan.Status == RingPlanStatus.Staged);
        var removals = dead.Select(static node => new RingChange(RingChangeKind.Remove, node));
        var staged = RingPlanning.Stage(ring.State with { Version = version, Plans = plans }, id, [.. removals], nobody, now);
        var next = RingPlanning.Commit(new RingSnapshot(staged, ring.Ring.Parameters, ring), id, nobody, now);
        var step = catalog is null ? null
            : new CatalogRecord(catalog.Cluster, catalog.Version, catalog.Version + SkippedVersions, CatalogChange.Write());
        return next.Place((placement, _) => placement with { Version = next.Version }) with { Catalog = step };
    }
}
