using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Rebalancing;

/// <summary>
/// What may be lost when dead nodes are given up. An acknowledged write is on W home replicas, and the others may have missed it. So it is
/// safe only while fewer than W of them are given up or being refilled. Pure.
/// </summary>
internal static class RemovalRisks
{
    public static ImmutableArray<string> GivenUpBy(ImmutableArray<RingChange> changes) =>
        [.. changes.Where(static change => change.GivesUp).Select(static change => change.Node).Order(StringComparer.Ordinal)];

    /// <summary>The risk of a plan; null if it has none. Nodes that an earlier plan gave up count until their ranges are copied.</summary>
    public static PlanRisk? Of(
        ImmutableArray<RingChange> changes, RingSnapshot ring, CatalogState catalog, BucketProperties defaults, ISet<string> refilling)
    {
        if (GivenUpBy(changes) is not [_, ..] dead) return null;
        var buckets = OfBuckets(ring, catalog, defaults, IsGone, dead.Contains)
            .RemoveAll(static each => each is { LostRanges: 0, StaleRanges: 0 });
        ImmutableArray<string> others = [.. ring.State.Memberships.SelectMany(static each => each.Members).Select(static each => each.Node)
            .Where(IsGone).Except(dead).Order(StringComparer.Ordinal)];
        return buckets.IsEmpty ? null : new PlanRisk(dead, others, ring.KeyRanges, buckets);

        bool IsGone(string node) => dead.Contains(node) || ring.IsRemoved(node) || refilling.Contains(node);
    }

    /// <summary>The risk for the buckets without properties, and for each other one.</summary>
    /// <param name="ring">The ring.</param>
    /// <param name="catalog">The buckets.</param>
    /// <param name="defaults">The properties of the others.</param>
    /// <param name="isGone">Whether a node may lack what it has acknowledged.</param>
    /// <param name="isAtStake">Only ranges with such a home replica count.</param>
    public static ImmutableArray<BucketRisk> OfBuckets(
        RingSnapshot ring, CatalogState catalog, BucketProperties defaults, Func<string, bool> isGone, Func<string, bool> isAtStake)
    {
        var buckets = catalog.Buckets.Values.Select(each => (Name: (string?)each.Name, Properties: each.Properties ?? defaults));
        return
        [
            .. from bucket in buckets.Prepend((Name: null, Properties: defaults))
               let w = bucket.Properties.Consistency == Consistency.Linearizable ? QuorumSize.Quorum : bucket.Properties.W
               group bucket.Name by (bucket.Properties.N, W: w) into alike
               let risk = RiskOf(alike.Key.N, alike.Key.W)
               from name in alike
               select risk with { Bucket = name },
        ];

        BucketRisk RiskOf(int n, QuorumSize w)
        {
            var homes = Enumerable.Range(0, ring.KeyRanges).Select(range => ring.LayoutOf(range).ReadList.Take(n).ToList())
                .Where(each => each.Any(isAtStake)).ToLookup(each => each.All(isGone));
            var stale = homes[false].Count(each => each.Count(isGone) >= QuorumArithmetic.Resolve(w, each.Count));
            return new(null, homes[true].Count(), stale);
        }
    }

    /// <summary>The risk in a sentence.</summary>
    public static string Describe(PlanRisk risk)
    {
        const int Named = 5;
        var buckets = risk.Buckets.Take(Named).Select(static each =>
            $"{each.LostRanges + each.StaleRanges} of {(each.Bucket is { } name ? $"'{name}'" : "buckets with the default properties")}");
        var more = risk.Buckets.Length > Named ? $", and {risk.Buckets.Length - Named} more buckets" : "";
        var others = risk.Incomplete.IsEmpty ? "" : $", while the copies of {string.Join(", ", risk.Incomplete)} are not restored yet,";
        return $"Giving up {string.Join(", ", risk.Dead)}{others} may lose acknowledged writes, and bring older values back. "
            + $"It takes a write quorum of these key ranges: {string.Join(", ", buckets)}{more}.";
    }
}
