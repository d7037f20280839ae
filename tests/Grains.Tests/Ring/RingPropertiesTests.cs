using OrleansKv.Topology.Ring;

namespace OrleansKv.Ring;

/// <summary>What holds for every ring, over random clusters of 3 to 200 nodes; a failure names the cluster and its seed.</summary>
[Trait("Part", "long")]
public sealed class RingPropertiesTests
{
    private const int UsualReplicas = 3;

    /// <summary>The most that a join or a leave moves for the usual number of replicas, as a multiple of <see cref="RingDifference.Minimum"/>.</summary>
    private const double WorstMovement = 1.8;

    /// <summary>
    /// What other changes may move beyond <see cref="WorstMovement"/> times the minimum, as a part of all home replicas: what a light node's change
    /// sets off among the others can be more than the node's small share (docs/internals/ring.md, "Balance and movement").
    /// </summary>
    private const double Disturbance = 0.05;

    private const int FirstSeed = 20_260_101;
    private const int Clusters = 40;

    private static readonly int[] ReplicaCounts = [1, 2, 3, 5];

    /// <summary>
    /// The most that changes move on average, by number of replicas, as a multiple of the minimum. The ring is made for three; for other numbers
    /// it keeps to the load bound at the price of moving more, above all in clusters of more than 60 nodes.
    /// </summary>
    private static readonly Dictionary<int, double> AverageMovement = new() { [1] = 1.6, [2] = 1.4, [UsualReplicas] = 1.3, [5] = 1.45 };

    private static readonly Lazy<RandomCluster[]> Sample = new(() => [.. Enumerable.Range(FirstSeed, Clusters).Select(seed => new RandomCluster(seed))]);

    [Fact]
    public void The_sample_spans_small_and_large_clusters()
    {
        Assert.Contains(Sample.Value, cluster => cluster.Members.Length <= 4);
        Assert.Contains(Sample.Value, cluster => cluster.Members.Length >= 150);
        Assert.All(Sample.Value, cluster => Assert.True(cluster.Ring.KeyRanges >= 32 * (cluster.Members.Length + 1)));
    }

    [Fact]
    public void No_node_holds_more_than_its_fair_share_and_a_tenth()
    {
        foreach (var cluster in Sample.Value)
        {
            foreach (var n in ReplicaCounts)
            {
                var counts = HomeReplicaCounts(cluster.Ring, n);
                foreach (var (node, count) in counts)
                {
                    var most = Math.Ceiling(cluster.Ring.FairShare(node, n) * 1.10 - 1e-9);
                    Assert.True(count <= most, $"{node} holds {count} of at most {most} home replicas for n={n}; {cluster}");
                }
                Assert.Equal(cluster.Ring.KeyRanges * Math.Min(n, cluster.Members.Length), counts.Values.Sum());
            }
        }
    }

    [Fact]
    public void Fair_shares_add_up_and_none_exceeds_the_key_space()
    {
        foreach (var cluster in Sample.Value)
        {
            foreach (var n in ReplicaCounts)
            {
                var shares = cluster.Members.Select(member => cluster.Ring.FairShare(member.Node, n)).ToList();
                Assert.All(shares, share => Assert.InRange(share, double.Epsilon, cluster.Ring.KeyRanges * (1 + 1e-9)));
                Assert.True(Math.Abs(shares.Sum() - (double)cluster.Ring.KeyRanges * Math.Min(n, shares.Count)) < 1e-6, $"n={n}; {cluster}");
            }
        }
    }

    [Fact]
    public void A_preference_list_names_every_node_once_or_as_many_as_it_may_and_every_zone_before_one_repeats()
    {
        foreach (var cluster in Sample.Value)
        {
            var ring = cluster.Ring;
            var nodes = ring.Members.Select(member => member.Node).ToArray();
            var zoneOf = ring.Members.ToDictionary(member => member.Node, member => member.Zone);
            var zoneCount = zoneOf.Values.Distinct().Count();
            var used = new HashSet<string>();
            // Every range of a small ring, spread ranges of a large one.
            for (var range = 0; range < ring.KeyRanges; range += 1 + ring.KeyRanges / 512)
            {
                var list = ring.PreferenceList(range).ToArray();
                used.Clear();
                for (var n = 1; n <= list.Length; n++)
                {
                    used.Add(zoneOf[list[n - 1]]);
                    if (used.Count != Math.Min(n, zoneCount))
                        Assert.Fail($"The first {n} of range {range} are in {used.Count} of {zoneCount} zones; {cluster}");
                    if (n <= 9 && !ring.HomeReplicas(range, n).SequenceEqual(list.AsSpan(0, n)))
                        Assert.Fail($"Range {range}, n={n}; {cluster}");
                }
                Assert.Equal(Math.Min(nodes.Length, HashRing.MaxPreferenceList), list.Distinct().Count());
                Assert.Equal(list.Distinct().Count(), list.Length);
                if (!list.All(zoneOf.ContainsKey)) Assert.Fail($"Range {range} names strangers; {cluster}");
            }
        }
    }

    [Fact]
    public void A_preference_list_is_the_beginning_of_the_order_of_all_nodes()
    {
        foreach (var cluster in Sample.Value)
        {
            var (ring, order) = (cluster.Ring, OrderOfAllNodes(cluster.Ring));
            for (var range = 0; range < ring.KeyRanges; range += 1 + ring.KeyRanges / 64)
                if (!ring.PreferenceList(range).SequenceEqual(order(range).Take(HashRing.MaxPreferenceList)))
                    Assert.Fail($"Range {range}; {cluster}");
        }

        Assert.Contains(Sample.Value, static cluster => cluster.Members.Length > HashRing.MaxPreferenceList);
    }

    [Fact]
    public void A_join_moves_little_more_than_the_joining_nodes_share() => CheckMovement(cluster => cluster.AfterJoin(), averageOfEach: true);

    [Fact]
    [Trait("Part", "slow")]
    public void A_leave_moves_little_more_than_the_leaving_nodes_share() => CheckMovement(cluster => cluster.AfterLeave(), averageOfEach: true);

    // A node that already holds all it may hold changes by next to nothing, so single ratios say little: the average is that of all changes together.
    [Fact]
    [Trait("Part", "slow")]
    public void A_changed_weight_moves_little_more_than_what_the_node_gains_or_loses() =>
        CheckMovement(cluster => cluster.AfterReweighting(), averageOfEach: false);

    /// <summary>For a range: its bounded places, then all of the walk, one node after the other, those of unused zones first.</summary>
    private static Func<int, List<string>> OrderOfAllNodes(HashRing ring)
    {
        int[] weights = [.. ring.Members.Select(static member => member.Weight)];
        var names = ring.Members.Select(static member => member.Zone).Distinct().Order(StringComparer.Ordinal).ToList();
        int[] zones = [.. ring.Members.Select(member => names.IndexOf(member.Zone))];
        var shares = WaterFilling.Shares(weights, zones, Math.Min(UsualReplicas, weights.Length));
        var walk = new RingWalk(ring.Members, zones, shares, ring.Parameters);
        return range =>
        {
            var order = ring.HomeReplicas(range, RingBuilder.BoundedReplicas).ToArray().ToList();
            var rest = walk.From(range, weights.Length).Select(step => ring.Members[step.Node]).Where(member => !order.Contains(member.Node)).ToList();
            var used = order.Select(node => ring.Member(node).Zone).ToHashSet();
            while (rest.Find(member => used.Add(member.Zone)) is { } next)
            {
                order.Add(next.Node);
                rest.Remove(next);
            }

            return [.. order, .. rest.Select(static member => member.Node)];
        };
    }

    private static void CheckMovement(Func<RandomCluster, HashRing> change, bool averageOfEach)
    {
        var moves = ReplicaCounts.ToDictionary(n => n, _ => new List<RingDifference>());
        foreach (var cluster in Sample.Value)
        {
            var after = change(cluster);
            foreach (var n in ReplicaCounts)
            {
                var difference = new RingDifference(cluster.Ring, after, n);
                var slack = averageOfEach && n == UsualReplicas ? 0 : Disturbance * n * cluster.Ring.KeyRanges;
                Assert.True(difference.Moved >= difference.Minimum, $"{difference.Moved} < {difference.Minimum} for n={n}; {cluster}");
                Assert.True(
                    difference.Moved <= WorstMovement * difference.Minimum + slack,
                    $"{difference.Moved} home replicas move where {difference.Minimum} would do for n={n}; {cluster}");
                if (difference.Minimum > 0) moves[n].Add(difference);
            }
        }
        foreach (var (n, differences) in moves)
        {
            Assert.True(differences.Count >= Clusters / 2, $"Only {differences.Count} changes move anything for n={n}.");
            var average = averageOfEach
                ? differences.Average(difference => (double)difference.Moved / difference.Minimum)
                : (double)differences.Sum(difference => difference.Moved) / differences.Sum(difference => difference.Minimum);
            Assert.True(average <= AverageMovement[n], $"{average:F3} times the minimum moves on average for n={n}.");
        }
    }

    private static Dictionary<string, int> HomeReplicaCounts(HashRing ring, int n)
    {
        var counts = ring.Members.ToDictionary(member => member.Node, _ => 0);
        for (var range = 0; range < ring.KeyRanges; range++)
        {
            foreach (var node in ring.HomeReplicas(range, n)) counts[node]++;
        }
        return counts;
    }
}
