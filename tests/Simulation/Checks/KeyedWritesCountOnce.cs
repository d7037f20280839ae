using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>Puts and deletes with an idempotency key, outside linearizable buckets. It goes by dots, and looks at no receipt.</summary>
internal sealed class KeyedWritesCountOnce : ICheck
{
    public string Name => "keyed-writes-count-once";

    public string Promise =>
        "Within the window of an idempotency key, a replica that has stored one version of the write mints no other, "
        + "and no replica stores two of them side by side.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages) =>
        from lineage in lineages.All
        from operation in lineage.Operations
        where operation.HasKey
        from first in lineage.Of(operation)
        from second in lineage.Of(operation).SkipWhile(each => each != first).Skip(1)
        from breach in Judge(lineage, first, second)
        select breach;

    private static IEnumerable<(TimeSpan, string)> Judge(Lineage lineage, MintedVersion first, MintedVersion second)
    {
        if (lineage.MintingOf(second) is { } minting && Remembers(lineage, minting, first) && IsInWindow(lineage, first, minting))
            yield return (second.At, $"{second.Describe()} was minted although {second.Node} had stored {first.Describe()}");
        var both = lineage.Stored.FirstOrDefault(each => Lineage.Holds(each.Set, first.Dot) && Lineage.Holds(each.Set, second.Dot));
        if (both is not null && lineage.Final.Bucket.Conflict == ConflictPolicy.Siblings
            && IsInWindow(lineage, first, both) && IsInWindow(lineage, second, both))
            yield return (both.At, $"{both.Node} stored {first.Describe()} beside {second.Describe()}");
    }

    /// <summary>Whether the minter had made the version durable, and has neither lost nor forgotten the key since.</summary>
    private static bool Remembers(Lineage lineage, StoredSet minting, MintedVersion version) =>
        !lineage.LostItsDisk(minting.Node) && minting.Set.Context.Contains(version.Dot) && lineage.Stored
            .TakeWhile(each => each != minting).Where(each => each.Node == minting.Node).Reverse()
            .TakeWhile(each => each.Set.Context.Contains(version.Dot))
            .Any(each => each.Completed <= minting.At && Lineage.Holds(each.Set, version.Dot));

    private static bool IsInWindow(Lineage lineage, MintedVersion version, StoredSet stored) =>
        stored.Set.Context.LatestWrite.Time - version.Version.Written.Time < WriteReceipts.Window
        && lineage.Minted.Count(each => each.At <= stored.At && each.Operation is { HasKey: true }
            && each.Version.Written.Value >= version.Version.Written.Value) <= WriteReceipts.MaxCount;
}
