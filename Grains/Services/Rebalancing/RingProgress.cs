using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Rebalancing;

/// <summary>
/// How key ranges move, phase by phase: a range goes on when every node that takes part has seen the phase that it is in, durably, so that requests are never more than one phase apart
/// (docs/internals/ring-changes.md). Nodes that were given up for dead are waited for by nobody. Pure.
/// </summary>
internal static class RingProgress
{
    /// <summary>Has every range move that does not lie by the newest membership and does not move yet. Memberships that no range goes by are forgotten.</summary>
    /// <param name="state">The state.</param>
    /// <param name="before">The ring before it.</param>
    public static RingState Begin(RingState state, RingSnapshot before)
    {
        var snapshot = new RingSnapshot(state, before.Ring.Parameters, before);
        var target = state.Target().Id;
        return Forget(state.Place((placement, range) =>
            placement.Target != 0 || placement.Membership == target ? placement
            : AreEqual(snapshot.RingOf(placement.Membership), snapshot.Ring, range) ? placement with { Membership = target }
            : placement with { Version = state.Version, Target = target, Phase = MovePhase.Filling }));
    }

    /// <summary>The next state, given what the nodes report; the same one when nothing goes on.</summary>
    public static RingState Advance(RingSnapshot snapshot, IReadOnlyDictionary<string, MoveReport> reports, DateTimeOffset now)
    {
        var state = snapshot.State;
        var version = state.Version + 1;
        var next = WithIdentities(state, reports) with { Version = version };
        next = Begin(next.Place(GoOn), snapshot);
        next = next with { Plans = [.. next.Plans.Select(Ended)] };
        return next.Ranges.SequenceEqual(state.Ranges) && next.Plans.SequenceEqual(state.Plans) && next.Memberships.SequenceEqual(state.Memberships)
            ? state
            : Forget(next with { Plans = RingPlanning.Prune(next.Plans, next) });

        RingPlan Ended(RingPlan plan) => IsDone(plan, next) ? plan with { Status = RingPlanStatus.Done, EndedAt = now } : plan;

        RangePlacement GoOn(RangePlacement placement, int range) =>
            placement.Target == 0 || WaitsFor(snapshot, range, reports) is not null ? placement : Next(state, placement) with { Version = version };
    }

    /// <summary>Turns back what moves towards a membership. Where reads go by it already, they first go back, and all nodes must have seen that. What was brought to new home replicas is dropped there.</summary>
    public static RingState Undo(RingState state, long membership) => state.Place((placement, _) => placement.Phase switch
    {
        _ when placement.Target != membership => placement,
        MovePhase.Filling => Return(placement) with { Version = state.Version },
        MovePhase.Switching => placement with { Version = state.Version, Phase = MovePhase.Filling },
        _ => placement,
    });

    /// <summary>Why a range does not go on; null when it does.</summary>
    public static string? WaitsFor(RingSnapshot snapshot, int range, IReadOnlyDictionary<string, MoveReport> reports)
    {
        var (state, placement) = (snapshot.State, snapshot.PlacementOf(range));
        if (placement.Target == 0) return null;
        if (state.Raise is not null && placement.Phase == MovePhase.Switching) return "the n of a bucket is rising";
        var layout = snapshot.LayoutOf(range);
        // The home replicas of both lists, for every N.
        foreach (var node in layout.From.Union(layout.To).Where(node => !state.IsRemoved(node)))
        {
            if (!reports.TryGetValue(node, out var report)) return $"node {node} cannot be reached";
            if (report.Version < placement.Version) return $"node {node} has not heard of the phase yet";
            var hasPart = layout.IsFilled(node, BucketRules.MaxN) || layout.IsDrained(node, BucketRules.MaxN);
            if (!hasPart || IsTurningBack(state, placement)) continue;
            var part = report.Ranges.FirstOrDefault(part => part.Range == range);
            if (part is { IsDone: true } && part.Version == placement.Version) continue;
            return part?.WaitsFor is { } reason ? $"node {node}: {reason}" : $"node {node} has not begun";
        }

        return null;
    }

    private static RangePlacement Next(RingState state, RangePlacement placement) => placement.Phase switch
    {
        MovePhase.Filling when IsTurningBack(state, placement) => Return(placement),
        MovePhase.Filling => placement with { Phase = MovePhase.Switching },
        MovePhase.Switching => placement with { Phase = MovePhase.Draining },
        _ => placement with { Membership = placement.Target, Target = 0, Phase = MovePhase.Settled },
    };

    /// <summary>A range that was not read by the new list goes by the old one again. What the nodes of the new one hold already, they drop.</summary>
    private static RangePlacement Return(RangePlacement placement) => placement with { Membership = placement.Target, Target = placement.Membership, Phase = MovePhase.Draining };

    /// <summary>Forgets the memberships that no range goes by and no plan may be turned back to.</summary>
    private static RingState Forget(RingState state)
    {
        var needed = state.Ranges.SelectMany(static run => new[] { run.Membership, run.Target }).Append(state.Target().Id)
            .Concat(state.Plans.Where(static plan => plan.Status == RingPlanStatus.Committed).Select(static plan => plan.Base)).ToHashSet();
        return state with { Memberships = [.. state.Memberships.Where(membership => needed.Contains(membership.Id))] };
    }

    /// <summary>True when two rings keep every bucket's keys of a range on the same nodes.</summary>
    public static bool AreEqual(HashRing left, HashRing right, int range) =>
        left.HomeReplicas(range, BucketRules.MaxN).SequenceEqual(right.HomeReplicas(range, BucketRules.MaxN));

    /// <summary>True for a range that a cancelled plan had moved.</summary>
    private static bool IsTurningBack(RingState state, RangePlacement placement) =>
        placement.Phase == MovePhase.Filling && state.Plans.Any(plan => plan.Status == RingPlanStatus.Cancelled && plan.Membership == placement.Target);

    /// <summary>True for a plan whose membership, or a later one, all ranges lie by.</summary>
    private static bool IsDone(RingPlan plan, RingState state) =>
        plan.Status == RingPlanStatus.Committed && state.Ranges.All(run => run.Membership >= plan.Membership);

    /// <summary>Takes note of data directories: of those that were not known yet, and of those that were lost and are new.</summary>
    private static RingState WithIdentities(RingState state, IReadOnlyDictionary<string, MoveReport> reports)
    {
        var target = state.Target();
        if (target.Members.All(member => IdentityOf(member) == member.Identity)) return state;
        var members = target.Members.Select(member => member with { Identity = IdentityOf(member) });
        return state with { Memberships = state.Memberships.SetItem(state.Memberships.Length - 1, target with { Members = [.. members] }) };

        string? IdentityOf(RingVersionMember member) => reports.GetValueOrDefault(member.Node)?.Identity ?? member.Identity;
    }
}
