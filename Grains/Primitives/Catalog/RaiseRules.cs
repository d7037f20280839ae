namespace OrleansKv.Primitives.Catalog;

/// <summary>The catalog's three steps in raising a bucket's N (docs/internals/ring-changes.md). Pure.</summary>
internal static class RaiseRules
{
    /// <summary>True if the change of kind is only a higher N.</summary>
    public static bool IsRaise(BucketProperties former, BucketProperties wanted) =>
        wanted.N > former.N && (wanted with { N = former.N }).Kind() == former.Kind();

    /// <summary>Asks for a raise, unless that is under way. All properties but N, R and W take effect at once.</summary>
    public static Ruling BeginRaise(
        this CatalogState state, string bucket, BucketProperties former, BucketProperties wanted, BucketProperties defaults, long now)
    {
        var (entry, meanwhile) = (state.EntryOf(bucket), WithQuorumsOf(wanted, former));
        var present = entry.Properties ?? defaults;
        if (entry.Raise is { } running)
        {
            // A patch that names only n takes R and W from the present properties.
            var isSame = wanted == WithQuorumsOf(wanted, running.To) || wanted == (meanwhile with { N = running.To.N });
            if (!isSame || !running.Allows(former, meanwhile)) return running.Refusal();
            if (present == meanwhile) return default;
        }

        if (present != former || entry.ReservedFor is not null) return CatalogRules.Raced;
        if (entry.Properties is null && state.Buckets.Count >= CatalogRules.MaxBuckets) return CatalogRules.TooManyBuckets;
        if (BucketRules.CheckQuorums(meanwhile) is { } reason)
            return new RequestError(KvErrorCode.BucketInUse, $"Raise n first, and change the consistency afterwards. Until then, {reason}");
        return CatalogRules.Of(state.With(entry, meanwhile, now) with { Raise = entry.Raise ?? new(state.Version + 1, former.N, wanted) });
    }

    /// <summary>Gives buckets whose new replicas are filled their new N, R and W.</summary>
    public static Ruling SwitchRaises(this CatalogState state, IEnumerable<BucketEntry> filled, long now) => Of(
        from entry in filled
        where entry.Raise!.SwitchedAt == 0
        select state.With(entry, WithQuorumsOf(entry.Properties!, entry.Raise!.To), now) with
        {
            Raise = entry.Raise with { SwitchedAt = state.Version + 1 },
        });

    /// <summary>From this change on, replicas refuse requests that count by the old N.</summary>
    /// <remarks>The entry then reads as a change of kind, so that a node that is rolled back sends the right kind version.</remarks>
    public static Ruling EndRaises(IEnumerable<BucketEntry> switched, long ringVersion) => Of(
        from entry in switched
        where entry.Raise!.SwitchedAt > 0
        select entry with
        {
            Raise = null,
            Raised = new(entry.Raised?.FirstN ?? entry.Raise!.From, entry.Raise!.SwitchedAt, ringVersion, entry.EmptiedAt()),
            ReservedAt = Math.Max(entry.ReservedAt, 1),
            KindSince = entry.Raise.SwitchedAt,
        });

    /// <summary>Whether the properties may change so during the raise.</summary>
    public static bool Allows(this BucketRaise raise, BucketProperties former, BucketProperties wanted) =>
        wanted.Kind() == former.Kind() && wanted == WithQuorumsOf(wanted, former)
        && BucketRules.CheckQuorums(WithQuorumsOf(wanted, raise.To)) is null;

    public static RequestError Refusal(this BucketRaise raise) => new(
        KvErrorCode.BucketInUse, $"The bucket's n is rising to {raise.To.N}. Change its n, r, w, type or consistency when that is done.");

    private static BucketProperties WithQuorumsOf(BucketProperties bucket, BucketProperties other) =>
        bucket with { N = other.N, R = other.R, W = other.W };

    private static Ruling Of(IEnumerable<BucketEntry> entries) =>
        new(entries.ToArray() is [_, ..] changed ? new() { Buckets = changed } : null);
}
