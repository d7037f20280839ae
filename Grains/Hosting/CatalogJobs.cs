using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Services.Access;
using OrleansKv.Services.Rebalancing;
using OrleansKv.Services.SetAside;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Ring;
using OrleansKv.Upgrade;

namespace OrleansKv.Hosting;

/// <summary>A node's background work on the catalog, and the work that needs a catalog. Used in the turns of the ring grain.</summary>
internal sealed class CatalogJobs(
    NodeCatalog own, ClusterCatalog catalog, CatalogImport import, FoundingSettings settings, AccessLookup access, MemberReview review,
    AutomaticPlans automaticPlans, BucketChanges buckets, StrayWrites strays, ILogger<RingGrain> logger)
{
    public void Attach() => catalog.Attach();

    /// <summary>A node whose store is new asks until it has the catalog, and then records its settings. True once both are done.</summary>
    public async Task<bool> JoinAsync()
    {
        if (!own.Known.IsCompleted && catalog.Starting.IsCompleted) await catalog.JoinAsync();
        return own.Known.IsCompleted && await settings.RecordAsync();
    }

    /// <summary>Starts each job that is not still under way.</summary>
    public void Start(NamedJobs jobs, CancellationToken stopping)
    {
        if (own.AwaitsImport) _ = jobs.RunAsync("import", import.ContinueAsync, logger.CatalogWorkFailed, stopping);
        if (!own.Known.IsCompleted) return;
        access.CheckConfigured();
        _ = jobs.RunAsync("wishes", automaticPlans.ContinueAsync, logger.ProgressFailed, stopping);
        _ = jobs.RunAsync("follow", catalog.FollowAsync, logger.CatalogWorkFailed, stopping);
        _ = jobs.RunAsync("maintain", catalog.MaintainAsync, logger.CatalogWorkFailed, stopping);
        _ = jobs.RunAsync("members", review.ContinueAsync, logger.CatalogWorkFailed, stopping);
        _ = jobs.RunAsync("reservations", buckets.EndOldReservationsAsync, logger.CatalogWorkFailed, stopping);
        _ = jobs.RunAsync("strays", () => strays.SetAsideAsync(stopping), logger.CatalogWorkFailed, stopping);
    }
}
