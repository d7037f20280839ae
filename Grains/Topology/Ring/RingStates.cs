namespace OrleansKv.Topology.Ring;

/// <summary>What can be read from a state of the ring, and its parts. Pure.</summary>
internal static class RingStates
{
    /// <summary>The state of a cluster that begins.</summary>
    public static RingState Founding(IEnumerable<RingMember> members, int keyRanges, long version = 1) => new(
        version,
        [new RingMembership(version, [.. members.OrderBy(static member => member.Node, StringComparer.Ordinal).Select(static member => new RingVersionMember(member.Node, member.Weight, member.Zone))])],
        [new RangePlacement(keyRanges, version, version, 0, MovePhase.Settled)],
        [],
        []);

    public static int KeyRanges(this RingState state) => state.Ranges.Sum(static run => run.Count);

    /// <summary>The newest membership.</summary>
    public static RingMembership Target(this RingState state) => state.Memberships[^1];

    /// <summary>A member of the newest membership; null when it is none.</summary>
    public static RingVersionMember? FindMember(this RingState state, string node) =>
        state.Target().Members.FirstOrDefault(member => member.Node == node);

    /// <summary>What became of a node that was a member and is none now; null for others.</summary>
    public static FormerMember? FindFormer(this RingState state, string node) => state.Former.FirstOrDefault(former => former.Node == node);

    /// <summary>True for a node that was given up for dead.</summary>
    public static bool IsRemoved(this RingState state, string node) => state.FindFormer(node) is { WasRemoved: true };

    /// <summary>True while key ranges move, or have yet to.</summary>
    public static bool IsChanging(this RingState state) => state.Ranges.Any(run => run.Target != 0 || run.Membership != state.Target().Id);

    /// <summary>A plan by its name; null when there is none, or none any more.</summary>
    public static RingPlan? FindPlan(this RingState state, string id) => state.Plans.FirstOrDefault(plan => plan.Id == id);

    /// <summary>The ring that members make.</summary>
    public static HashRing RingOf(ImmutableArray<RingVersionMember> members, RingParameters parameters) =>
        new(members.Select(static member => new RingMember(member.Node, member.Weight, member.Zone)), parameters);

    /// <summary>Has each key range lie otherwise, or as it does. Neighbours that are alike then stand together.</summary>
    public static RingState Place(this RingState state, Func<RangePlacement, int, RangePlacement> change)
    {
        var runs = ImmutableArray.CreateBuilder<RangePlacement>();
        var placements = state.Ranges.SelectMany(static run => Enumerable.Repeat(run with { Count = 1 }, run.Count));
        foreach (var placement in placements.Select(change))
        {
            if (runs.Count > 0 && runs[^1] with { Count = 1 } == placement) runs[^1] = placement with { Count = runs[^1].Count + 1 };
            else runs.Add(placement);
        }

        return state with { Ranges = runs.ToImmutable() };
    }
}
