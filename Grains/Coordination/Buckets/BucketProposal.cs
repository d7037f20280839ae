using OrleansKv.Coordination.Catalog;

namespace OrleansKv.Coordination.Buckets;

/// <summary>
/// A proposed entry of a bucket. Another node may finish its vote, and a third may replace it before the proposer hears of that. So only
/// the catalog's log tells whether a compare-and-set has won.
/// </summary>
internal sealed class BucketProposal(CatalogJournal journal, Func<CatalogState, Ruling> rule)
{
    private BucketEntry? _entry;

    /// <summary>The catalog's version for which it was last proposed.</summary>
    public long Version { get; private set; }

    /// <summary>True if a snapshot has replaced that part of the log.</summary>
    public bool IsInDoubt { get; private set; }

    /// <summary>Runs the rule, unless its change has been decided.</summary>
    public Ruling Rule(CatalogState state)
    {
        if (_entry is not null && journal.Since(Version - 1) is [var decided, ..])
        {
            if (CatalogChange.Read(decided).Any(change => change.Buckets.Contains(_entry))) return default;
            (IsInDoubt, _entry) = (decided.Version != Version, null);
        }

        var ruling = rule(state);
        if (ruling.Change is { Buckets: [var entry] }) (_entry, Version, IsInDoubt) = (entry, state.Version + 1, false);
        return ruling;
    }
}
