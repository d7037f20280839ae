using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Hosting;

/// <summary>What the nodes that one node reaches can do together, by what they gossip. Pure.</summary>
/// <param name="ring">The ring.</param>
/// <param name="n">The default number of home replicas.</param>
/// <param name="reached">The ring's nodes that are reached, with their facts; null where none have been heard yet.</param>
internal sealed class ReachedNodes(RingSnapshot ring, int n, IReadOnlyDictionary<string, MemberFacts?> reached)
{
    /// <summary>How fit a node is for clients, the best first.</summary>
    private enum Fitness { Well, Drained, Sick }

    public IEnumerable<string> Names => reached.Keys;

    public bool AreMost => IsMajority(reached.Count);

    /// <summary>Whether they still are most nodes without those that have no vote at all.</summary>
    public bool AreMostWithVotes => IsMajority(reached.Keys.Count(HasAnyVote));

    private IEnumerable<int> Ranges => Enumerable.Range(0, ring.KeyRanges);

    public static ReachedNodes Of(Peers peers, RingSnapshot ring)
    {
        var members = peers.Members.Current;
        var reached = ring.Nodes.Where(node => node == peers.Node || peers.IsReachable(node));
        var facts = reached.ToDictionary(static node => node, node => members.Find(node)?.Record.Facts);
        return new(ring, peers.Options.DefaultBucket.N, facts);
    }

    public bool Contains(string node) => reached.ContainsKey(node);

    /// <summary>The key ranges in which no majority of the home replicas can vote.</summary>
    public int CountRangesWithoutMajority() => Ranges.Count(range => !HasMajority(range, CanVote));

    /// <summary>Whether some key range has no majority without the nodes that are sick by their disks or by stalls.</summary>
    public bool NeedsSickVote() => !Ranges.All(range => HasMajority(range, CanVotePromptly));

    /// <summary>The key ranges with fewer home replicas than needed that have all that they acknowledged.</summary>
    public int CountRangesWithFewerComplete(int needed) =>
        Ranges.Count(range => HomesOf(range).Count(node => IsComplete(node, range)) < Math.Min(needed, HomesOf(range).Count()));

    /// <summary>The key ranges whose roles no home replica can take that is neither sick nor drained.</summary>
    public int CountRangesWithoutRelief() =>
        Ranges.Count(range => !HomesOf(range).Any(node => reached.TryGetValue(node, out var facts) && facts?.Condition is null));

    /// <summary>
    /// Whether clients are better off at another node. The fittest nodes never find one, so some always stay in a load balancer. One that
    /// lacks a vote, or suspects a node that is reached from here, does not count: it may fail its own check.
    /// </summary>
    public bool HasFitterThan(NodeCondition? condition) => reached.Any(other =>
        other.Value is { } facts && FitnessOf(facts.Condition) < FitnessOf(condition) && HasAnyVote(other.Key)
        && !facts.Suspicions.Any(suspicion => Contains(suspicion.Node)));

    /// <summary>A far node is the best one for the clients beside it.</summary>
    private static Fitness FitnessOf(NodeCondition? condition) => condition switch
    {
        { Cause: not (Ailment.None or Ailment.Far) } => Fitness.Sick,
        { IsDrained: true } => Fitness.Drained,
        _ => Fitness.Well,
    };

    private bool IsMajority(int nodes) => 2 * nodes > ring.Nodes.Count();

    private IEnumerable<string> HomesOf(int range) => ring.LayoutOf(range).ReadList.Take(n);

    private bool CanVote(string node, int range) => reached.TryGetValue(node, out var facts) && facts?.Gaps?.LacksVote(range) != true;

    private bool CanVotePromptly(string node, int range) => CanVote(node, range) && FitnessOf(reached[node]?.Condition) != Fitness.Sick;

    private bool HasMajority(int range, Func<string, int, bool> counts) =>
        2 * HomesOf(range).Count(node => counts(node, range)) > HomesOf(range).Count();

    private bool IsComplete(string node, int range) => reached.TryGetValue(node, out var facts) && facts?.Gaps?.LacksPlain(range) != true;

    /// <summary>A node that is a home replica of nothing, as while it joins, lacks no vote.</summary>
    private bool HasAnyVote(string node)
    {
        var own = Ranges.Where(range => HomesOf(range).Contains(node));
        return own.Select(range => CanVote(node, range)).DefaultIfEmpty(true).Contains(true);
    }
}
