using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Usage;
using OrleansKv.Handoff;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Rebalancing;

/// <summary>Shows plans: what each one does, and how far it is.</summary>
internal sealed class PlanViews(
    CurrentRing ring, RingChanges changes, Peers peers, AntiEntropyOptions exchanges, HandoffOptions handoff, FewerCopies fewerCopies)
{
    private int N => peers.Options.DefaultBucket.N;

    /// <summary>A plan by its name, or all of them; of all of them, without bytes.</summary>
    public async ValueTask<ImmutableArray<RingPlanView>> OfAsync(string? id)
    {
        var snapshot = ring.Snapshot;
        var fewer = id is not null || snapshot.State.Plans.Any(IsOpen) ? await fewerCopies.FindAsync() : null;
        if (id is null)
            return [.. snapshot.State.Plans.Select(plan => Of(snapshot, plan, null) with { FewerCopies = IsOpen(plan) ? fewer : null })];
        if (snapshot.State.FindPlan(id) is not { } found) return [];
        var risk = found.Status == RingPlanStatus.Staged ? await changes.FindRiskAsync(found.Changes) : null;
        return [Of(snapshot, found, await SizesAsync(snapshot)) with { FewerCopies = fewer, Risk = risk }];

        static bool IsOpen(RingPlan plan) => plan.Status is RingPlanStatus.Staged or RingPlanStatus.Committed;
    }

    private RingPlanView Of(RingSnapshot snapshot, RingPlan plan, Dictionary<int, RangeSize>? sizes)
    {
        var moving = plan.Status is RingPlanStatus.Committed or RingPlanStatus.Cancelled ? Moving(snapshot, plan) : [];
        var after = RingStates.RingOf(plan.Members, snapshot.Ring.Parameters);
        var settled = plan.Status == RingPlanStatus.Staged ? 0 : snapshot.KeyRanges - moving.Length;
        var before = RingStates.RingOf(plan.Before, snapshot.Ring.Parameters);
        var difference = new RingDifference(before, after, N);
        var nodes = before.Members.Union(after.Members).Select(static member => member.Node).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal).Select(node => new NodeGain(
            node, CountOn(before, node), CountOn(after, node), difference.Gained(node).Length, difference.Lost(node).Length, BytesOf(difference.Gained(node)), BytesOf(difference.Lost(node)))).ToImmutableArray();
        // Every node fetches what it gains by itself, so that the one that gains most is the last.
        var copying = nodes.IsEmpty ? 0 : nodes.Max(node => SecondsOf(difference.Gained(node.Node).Sum(range => sizes?.GetValueOrDefault(range)?.Keys ?? 0), node.GainedBytes, exchanges.BytesPerSecond));
        var time = new PlanTime(nodes.Any(HasToDrop) ? handoff.DropDelay : TimeSpan.Zero);
        var (expected, longest) = plan.Status != RingPlanStatus.Staged ? (Left(time, plan, before, after, moving), TimeSpan.Zero)
            : sizes is null ? default
            : (time.Whole(TimeSpan.FromSeconds(copying)), time.Whole(TimeSpan.FromSeconds(copying * exchanges.MaxSlowdown)));
        return new RingPlanView(
            plan, nodes, Balance(before), Balance(after), Spread(before), Spread(after), difference.Moved, difference.Minimum, nodes.Sum(static node => node.GainedBytes),
            Math.Round(expected.TotalSeconds, 1), settled, moving, Math.Round(longest.TotalSeconds, 1));

        // A node that was given up drops nothing.
        bool HasToDrop(NodeGain node) =>
            difference.Lost(node.Node).Any(range => sizes is null || sizes.GetValueOrDefault(range)?.Keys > 0) && !plan.Changes.Any(change => change.GivesUp && change.Node == node.Node);

        long BytesOf(ImmutableArray<int> ranges) => ranges.Sum(range => sizes?.GetValueOrDefault(range)?.Bytes ?? 0);
    }

    private TimeSpan Left(PlanTime time, RingPlan plan, HashRing before, HashRing after, ImmutableArray<RangeMoveView> moving) => time.Left(
        peers.Time.GetUtcNow() - (plan.EndedAt ?? plan.CommittedAt!.Value),
        Enumerable.Range(0, before.KeyRanges).Count(range => !RingProgress.AreEqual(before, after, range)),
        [.. moving.Select(static range => (range.Phase, TimeSpan.FromSeconds(range.AgeSeconds)))]);

    /// <summary>How long a node takes to fetch so much under a light load. The rates are rounded from <c>./kv bench heal</c>.</summary>
    internal static double SecondsOf(long keys, long bytes, long bytesPerSecond) =>
        Math.Max((keys / 16_000.0) + (bytes / 30e6), (double)bytes / bytesPerSecond);

    private int CountOn(HashRing of, string node) => of.Contains(node) ? of.HomeReplicaCount(node, N) : 0;

    private ImmutableArray<RangeMoveView> Moving(RingSnapshot snapshot, RingPlan plan)
    {
        var views = new List<RangeMoveView>();
        for (var range = 0; range < snapshot.KeyRanges; range++)
        {
            var placement = snapshot.PlacementOf(range);
            if (placement.Target == 0 || placement.Target > plan.Membership || plan.Membership == 0)
            {
                if (placement.Target == 0 && placement.Membership < plan.Membership) views.Add(new RangeMoveView(range, MovePhase.Settled, 0, N, 0, "it waits for its turn"));
                continue;
            }

            var layout = snapshot.LayoutOf(range);
            var copies = layout.ReadList.Take(N).Count(node => !snapshot.State.IsRemoved(node));
            var keys = changes.Reports.Values.SelectMany(static report => report.Ranges).Where(part => part.Range == range && part.Version == placement.Version).Sum(static part => part.Keys);
            views.Add(new RangeMoveView(
                range, placement.Phase, Math.Round(changes.AgeOf(placement.Version).TotalSeconds, 1), copies, keys, RingProgress.WaitsFor(snapshot, range, changes.Reports)));
        }

        return [.. views.OrderBy(static view => view.Copies).ThenBy(static view => view.Range)];
    }

    /// <summary>The largest size of each range on any node that can be reached: home replicas hold the same.</summary>
    private async Task<Dictionary<int, RangeSize>> SizesAsync(RingSnapshot snapshot)
    {
        var nodes = snapshot.Nodes.Where(peers.IsReachable);
        var all = await peers.AskAllAsync(nodes, static (IRingGrain node) => node.GetSizesAsync(), peers.Options.RequestTimeout);
        return all.Values.SelectMany(static sizes => sizes).GroupBy(static size => size.Range).ToDictionary(
            static sizes => sizes.Key,
            static sizes => new RangeSize(sizes.Key, sizes.Max(static size => size.Keys), sizes.Max(static size => size.Bytes)));
    }

    private double Balance(HashRing of) =>
        Math.Round(of.Members.Max(member => of.FairShare(member.Node, N) is > 0 and var share ? of.HomeReplicaCount(member.Node, N) / share : 0), 3);

    private double Spread(HashRing of)
    {
        var most = Math.Min(N, of.Members.Select(static member => member.Zone).Distinct().Count());
        var spread = Enumerable.Range(0, of.KeyRanges).Count(range => ZonesOf(of.HomeReplicas(range, N).ToArray()) >= most);
        return Math.Round(spread / (double)of.KeyRanges, 3);

        int ZonesOf(string[] nodes) => nodes.Select(node => of.Member(node).Zone).Distinct().Count();
    }
}

/// <summary>How long a change of the ring takes: the copying at the pace of exchanges, then the time that old nodes keep what they had. Pure.</summary>
/// <param name="DropDelay">So long old nodes keep what the new ones have; zero where nobody has anything to drop.</param>
internal sealed record PlanTime(TimeSpan DropDelay)
{
    /// <summary>What the steps between take in which all nodes learn of the next phase, however little there is to copy.</summary>
    public static readonly TimeSpan Steps = TimeSpan.FromSeconds(3);

    /// <summary>Less is never foretold.</summary>
    private static readonly TimeSpan Least = TimeSpan.FromSeconds(1);

    /// <summary>What a plan takes in all.</summary>
    /// <param name="copying">What the copying takes.</param>
    public TimeSpan Whole(TimeSpan copying) => copying + DropDelay + Steps;

    /// <summary>What is left of a plan, if it goes on as it went so far: clients may slow the copying down much, and nobody knows by how much beforehand.</summary>
    /// <param name="elapsed">Since it was committed.</param>
    /// <param name="ranges">How many ranges it moves in all.</param>
    /// <param name="moving">Those that still move: their phase, and for how long they have been in it.</param>
    public TimeSpan Left(TimeSpan elapsed, int ranges, IReadOnlyCollection<(MovePhase Phase, TimeSpan Age)> moving)
    {
        if (moving.Count == 0) return TimeSpan.Zero;
        var draining = moving.Where(static range => range.Phase == MovePhase.Draining).ToList();
        if (draining.Count < moving.Count)
        {
            // Those that wait for their turn are still to be copied as well.
            var toCopy = moving.Count(static range => range.Phase is MovePhase.Filling or MovePhase.Settled);
            return Scale(elapsed, toCopy, ranges) + DropDelay + Steps;
        }

        var dropping = draining.Min(static range => range.Age) - DropDelay;
        if (dropping < TimeSpan.Zero) return Least - dropping;
        var left = Max(Scale(dropping, draining.Count, ranges), Least);
        // Until all nodes have reported, the few ranges that are done say nothing of the pace.
        return dropping < Steps && left > Steps ? Steps : left;
    }

    /// <summary>The time that the rest takes, after what was done took so long; as long again where nothing is done yet.</summary>
    private static TimeSpan Scale(TimeSpan elapsed, int rest, int all) => elapsed * rest / Math.Max(1, all - rest > 0 ? all - rest : rest);

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;
}
