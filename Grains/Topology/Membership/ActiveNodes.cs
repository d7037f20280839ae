using System.Collections.Concurrent;
using System.Collections.Frozen;

namespace OrleansKv.Topology.Membership;

/// <summary>
/// The active silo of each node, from the cluster membership that the local silo sees. Read on every replica call, so
/// the table is made once for each membership snapshot. An active silo may have been killed or cut off: the gossip grain notes
/// here which ones do not answer.
/// </summary>
internal sealed class ActiveNodes(IClusterMembershipService membership)
{
    private readonly ConcurrentDictionary<string, (SiloAddress Silo, MemberStatus Belief)> _silent = new(StringComparer.Ordinal);
    private ImmutableHashSet<SiloAddress> _strangers = [];
    private volatile Table _table = new(null, [], FrozenDictionary<string, SiloAddress>.Empty);

    /// <summary>The address of the node's active silo, the youngest if there are several; null when it has none.</summary>
    public SiloAddress? AddressOf(string node) => Current().GetValueOrDefault(node);

    /// <summary>True when the node has an active silo. A call to a node that has none is not worth making: it fails, and costs a log line with a stack.</summary>
    public bool IsActive(string node) => Current().ContainsKey(node);

    /// <summary>The nodes that have an active silo, by name.</summary>
    public IEnumerable<string> Names => Current().Keys.Order(StringComparer.Ordinal);

    internal ResignedNodes Resigned => field ?? Interlocked.CompareExchange(ref field, new(AddressOf), null) ?? field;

    /// <summary>A node's standing by gossip alone: well, silent, away or down. Requests go by <c>Peers.StandingOf</c>.</summary>
    internal Standing ContactWith(string node) => PeerRanks.OfContact(IsActive(node), BeliefIfSilent(node));

    /// <summary>The active silos that belong to another cluster, or have other fixed settings. They count as absent.</summary>
    internal IEnumerable<ClusterMember> Strangers =>
        _strangers.IsEmpty ? [] : ActiveIn(membership.CurrentSnapshot).Where(member => _strangers.Contains(member.SiloAddress));

    internal void NoteHandshake(SiloAddress silo, bool isStranger) => ImmutableInterlocked.Update(
        ref _strangers, known => isStranger ? known.Intersect(membership.CurrentSnapshot.Members.Keys).Add(silo) : known.Remove(silo));

    /// <summary>Notes how the gossip grain's call to a silo has ended.</summary>
    internal void NoteCall(string node, SiloAddress? silo, bool isAnswered, MemberSnapshot beliefs)
    {
        if (isAnswered || silo is null || !IsActive(node)) _silent.TryRemove(node, out _);
        else _silent[node] = (silo, beliefs.Find(node)?.Status ?? MemberStatus.Down);
    }

    /// <summary>Notes what the gossip grain now believes of the silent nodes.</summary>
    internal void NoteBeliefs(MemberSnapshot beliefs)
    {
        foreach (var (node, (silo, _)) in _silent) NoteCall(node, silo, isAnswered: false, beliefs);
    }

    /// <summary>Silence is that of one silo: a node that has restarted is called at once, before gossip has heard of it.</summary>
    private MemberStatus? BeliefIfSilent(string node) =>
        _silent.TryGetValue(node, out var silent) && silent.Silo.Equals(AddressOf(node)) ? silent.Belief : null;

    private FrozenDictionary<string, SiloAddress> Current()
    {
        var snapshot = membership.CurrentSnapshot;
        var (table, strangers) = (_table, _strangers);
        if (ReferenceEquals(table.Snapshot, snapshot) && ReferenceEquals(table.Strangers, strangers)) return table.Addresses;
        var addresses = Read(ActiveIn(snapshot), strangers);
        foreach (var (node, silo) in addresses) Resigned.NoteSilo(node, silo.Generation);
        _table = new Table(snapshot, strangers, addresses);
        return addresses;
    }

    private static IEnumerable<ClusterMember> ActiveIn(ClusterMembershipSnapshot snapshot) =>
        snapshot.Members.Values.Where(static member => member.Status == SiloStatus.Active);

    private static FrozenDictionary<string, SiloAddress> Read(IEnumerable<ClusterMember> active, ISet<SiloAddress> strangers) => active
        .Where(member => !strangers.Contains(member.SiloAddress))
        .GroupBy(static member => member.Name, static member => member.SiloAddress)
        .ToFrozenDictionary(static node => node.Key, static node => node.MaxBy(static silo => silo.Generation)!, StringComparer.Ordinal);

    private sealed record Table(
        ClusterMembershipSnapshot? Snapshot, ImmutableHashSet<SiloAddress> Strangers, FrozenDictionary<string, SiloAddress> Addresses);
}
