using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Rebalancing;

/// <summary>Makes one plan of the wishes that nodes with <see cref="AutoJoin"/> gossip. Used from the turns of the ring grain.</summary>
/// <remarks><paramref name="delay"/>: how long no new wish must have come, so that nodes which start together share a plan.</remarks>
internal sealed class AutomaticPlans(TimeSpan delay, RingChanges changes, Peers peers, ILogger logger)
{
    private List<RingChange> _wishes = [];
    private long _quietSince;
    private string? _obstacle;

    public async Task ContinueAsync()
    {
        var state = peers.Ring.Snapshot.State;
        var wishes = FindWishes(state);
        if (wishes.Except(_wishes).Any()) _quietSince = peers.Time.GetTimestamp();
        _wishes = wishes;
        if (wishes.Count == 0 || !peers.IsFirstMember || peers.Time.GetElapsedTime(_quietSince) < delay) return;

        var (before, obstacle) = (_obstacle, _obstacle = FindObstacle(state));
        if (obstacle is not null)
        {
            if (obstacle != before) logger.WishesWait(NodesOf(wishes), obstacle);
            return;
        }

        // What is refused is tried again after the same delay.
        _quietSince = peers.Time.GetTimestamp();
        if (await changes.CommitPossibleAsync(state, [.. wishes.Take(RingPlanning.MaxChanges)]) is { } plan)
            logger.WishesGranted(plan.Id, NodesOf(plan.Changes));
    }

    private static string NodesOf(IEnumerable<RingChange> wishes) => string.Join(", ", wishes.Select(static wish => wish.Node));

    /// <summary>A node that is behind this one's ring may wish for what it already has.</summary>
    private List<RingChange> FindWishes(RingState state) =>
    [
        .. from member in peers.Members.Current.Members
           let wish = member.Record.Facts.Wish
           where wish is not null && peers.StandingOf(wish.Node) < Standing.Away
           let present = state.FindMember(wish.Node)
           where wish.Kind == RingChangeKind.Join ? present is null : present is not null && present.Zone != wish.Zone
           orderby wish.Kind
           select wish,
    ];

    /// <summary>A plan would only wait for an absent member, while writes need the quorums of both rings.</summary>
    private string? FindObstacle(RingState state)
    {
        var members = state.Target().Members.Select(static member => member.Node);
        if (state.IsChanging()) return "Another change of the ring is under way.";
        var absent = members.FirstOrDefault(node => node != peers.Node && !peers.IsReachable(node));
        return absent is null ? null : $"Node {absent} is down.";
    }
}
