using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Quorums;

/// <summary>
/// The nodes that take the place of home replicas which cannot be reached, in the order of the preference list (DeCandia et al., "Dynamo", section
/// 4.6). For a local quorum, those in the coordinator's zone take the places of home replicas in it while there are some, and the others' those of the others. Each is handed out once, and none after the request's deadline: nobody waits for its answer any more.
/// </summary>
internal sealed class FallbackList(
    Peers peers, ReplicaTable table, int range, ImmutableArray<ReplicaReference> homes, DateTimeOffset deadline, bool isLocal)
{
    private HashSet<string>? _taken;
    private ImmutableArray<string> _nodes;

    /// <summary>The home replicas and behind them the fallbacks. Most requests need none, so that it is not made before.</summary>
    private ImmutableArray<string> Nodes => !_nodes.IsDefault ? _nodes : _nodes = table.Ring.Moves(range)
        // Not all home replicas of a write begin the list then.
        ? [.. homes.Select(static home => home.Node).Union(table.Ring.LayoutOf(range).PreferenceList)]
        : table.Ring.LayoutOf(range).PreferenceList;

    /// <summary>The next one that can be reached, sick ones last; null when there is none, or no time left.</summary>
    /// <param name="replaced">The node whose place it takes.</param>
    public ReplicaReference? Next(string replaced)
    {
        if (peers.Time.GetUtcNow() >= deadline) return null;
        var free = Free().OrderBy(node => peers.StandingOf(node).IsLate());
        var next = free.FirstOrDefault(node => !isLocal || table.IsLocal(node) == table.IsLocal(replaced)) ?? free.FirstOrDefault();
        return next is not null && (_taken ??= []).Add(next) ? table.Fallback(range, next) : null;
    }

    /// <summary>
    /// The next ones, which may keep what a home replica lacks. For a local quorum only those in the zone count. Callers wait for them
    /// all, and no quorum needs them, so a sick one is left out like a dead one.
    /// </summary>
    public IEnumerable<ReplicaReference> Keepers() => peers.Time.GetUtcNow() >= deadline ? []
        : Free().Where(node => !isLocal || table.IsLocal(node)).Take(homes.Length + 1).Where(node => !peers.StandingOf(node).IsLate())
            .Select(node => table.Fallback(range, node));

    /// <summary>True when enough nodes can be reached for a quorum: then those that are merely suspected need not be waited for.</summary>
    public bool AreEnough(int needed) =>
        Nodes.Where(node => (!isLocal || table.IsLocal(node)) && peers.IsReachable(node)).Skip(needed - 1).Any();

    private IEnumerable<string> Free() =>
        Nodes.Skip(homes.Length).Where(node => _taken?.Contains(node) != true && peers.IsReachable(node));
}
