using OrleansKv.Coordination.Catalog;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Rebalancing;

/// <summary>
/// Raises the N of buckets, step by step (docs/internals/ring-changes.md). Each step is one decision on the ring or the catalog, so any
/// member can take the next. Used from the turns of the ring grain.
/// </summary>
internal sealed class BucketRaises(
    RingAgreement agreement, ClusterCatalog catalog, NodeCatalog nodeCatalog, TimeProvider time, CoordinationOptions options,
    HybridLogicalClock clock)
{
    /// <summary>Every message about the ring names them. Further buckets wait for the next round.</summary>
    public const int MaxAtOnce = 256;

    private (CatalogState? State, BucketEntry[] Entries) _rising = (null, []);

    /// <summary>The switch that all nodes were last found to know, and when.</summary>
    private (long SwitchedAt, long Since) _known;

    public bool IsWanted => Rising(nodeCatalog.State).Length > 0;

    private DateTimeOffset Deadline => time.GetUtcNow() + options.RequestTimeout;

    /// <summary>Takes the next step, if the nodes' reports allow it.</summary>
    public async Task ContinueAsync(RingSnapshot ring, IReadOnlyDictionary<string, MoveReport> reports)
    {
        var state = nodeCatalog.State;
        var stored = ring.Nodes.Min(node => reports.GetValueOrDefault(node)?.CatalogVersion ?? 0);
        if (ring.State.Raise is not { } raise)
        {
            var waiting = Rising(state).Where(entry => entry.Raise!.Since <= stored).Take(MaxAtOnce).ToList();
            if (waiting.Count > 0 && !ring.State.IsChanging()) await ChangeRingAsync(() => Begin(ring.State, state.Version, waiting));
        }
        else if (CoveredBy(raise, state).ToList() is not [var first, ..])
        {
            // Each replica refuses the old N by now.
            if (stored >= state.Version) await ChangeRingAsync(() => End(ring.State));
        }
        else if (first.Raise!.SwitchedAt == 0)
        {
            if (ring.State.Ranges.All(static run => run.Phase == MovePhase.Switching))
                await catalog.ChangeAsync(present => present.SwitchRaises(CoveredBy(raise, present), clock.Next().Value), Deadline);
        }
        else if (stored >= first.Raise.SwitchedAt && HaveRequestsEnded(first.Raise.SwitchedAt))
        {
            await catalog.ChangeAsync(present => RaiseRules.EndRaises(CoveredBy(raise, present), ring.Version), Deadline);
        }

        Task ChangeRingAsync(Func<RingState> next) => agreement.ChangeAsync(
            present => ReferenceEquals(present, ring) && agreement.State.CatalogVersion == state.Version ? next() : present.State,
            Deadline);
    }

    /// <summary>All ranges begin together, and none ends before the others. So a range never has a third side from a later plan.</summary>
    private static RingState Begin(RingState ring, long catalog, List<BucketEntry> buckets)
    {
        var quorums = buckets.ToImmutableDictionary(
            static each => each.Name,
            static each => new RaisedQuorums(each.Raise!.From, each.Properties!.W, each.Raise.To.N, each.Raise.To.W));
        var next = ring with { Version = ring.Version + 1, Raise = new(catalog, quorums) };
        return next.Place((range, _) => range with { Version = next.Version, Target = range.Membership, Phase = MovePhase.Filling });
    }

    private static RingState End(RingState ring)
    {
        var next = ring with { Version = ring.Version + 1, Raise = null };
        return next.Place((range, _) => range with { Version = next.Version, Target = 0, Phase = MovePhase.Settled });
    }

    /// <summary>A bucket may have been dropped since, and even be rising again.</summary>
    private static IEnumerable<BucketEntry> CoveredBy(RingRaise raise, CatalogState state) =>
        raise.Buckets.Keys.Order(StringComparer.Ordinal).Select(state.EntryOf).Where(entry => entry.Raise?.Since <= raise.Catalog);

    /// <summary>Requests that began with the old N get time to end. Only their success depends on this, not their correctness.</summary>
    private bool HaveRequestsEnded(long switchedAt)
    {
        if (_known.SwitchedAt != switchedAt) _known = (switchedAt, time.GetTimestamp());
        return time.GetElapsedTime(_known.Since) >= options.RequestTimeout;
    }

    private BucketEntry[] Rising(CatalogState state)
    {
        if (!ReferenceEquals(state, _rising.State))
            _rising = (state, [.. state.Buckets.Values.Where(static each => each.Raise is not null)]);
        return _rising.Entries;
    }
}
