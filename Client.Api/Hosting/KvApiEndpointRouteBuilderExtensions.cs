using OrleansKv.Access;
using OrleansKv.Client.Api.Access.Hot;
using OrleansKv.Client.Api.Access.Keys;
using OrleansKv.Client.Api.Backup;
using OrleansKv.Client.Api.Buckets;
using OrleansKv.Client.Api.Changes;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Health;
using OrleansKv.Client.Api.Import;
using OrleansKv.Client.Api.Listing;
using OrleansKv.Client.Api.Metrics;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.OpenApi;
using OrleansKv.Client.Api.Page;
using OrleansKv.Client.Api.Partitions;
using OrleansKv.Client.Api.Plans;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Repair;
using OrleansKv.Client.Api.Replication;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Client.Api.Transactions;
using OrleansKv.Client.Api.Trips;
using OrleansKv.Replication;
using OrleansKv.Trips;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>Maps the front door's endpoints.</summary>
public static class KvApiEndpointRouteBuilderExtensions
{
    private static readonly string[] Get = [HttpMethods.Get, HttpMethods.Head];
    private static readonly string[] Post = [HttpMethods.Post];
    private static readonly string[] Put = [HttpMethods.Put];
    private static readonly string[] Delete = [HttpMethods.Delete];

    /// <summary>Maps every endpoint of the HTTP API. Conventions on the result apply to all of them.</summary>
    /// <param name="routes">The application or a route group. It needs <see cref="KvApiServiceCollectionExtensions.AddKvApi"/>.</param>
    public static IEndpointConventionBuilder MapKvApi(this IEndpointRouteBuilder routes)
    {
        var group = routes.MapGroup("");
        group.WithMetadata(new ApiRoute()).ExcludeFromDescription();
        var methodsByPattern = new Dictionary<string, string[]>();
        MapRawRoutes(group, routes.ServiceProvider);

        var cluster = routes.ServiceProvider.GetRequiredService<ClusterEndpoints>();
        MapStatus("/v1/cluster", cluster.GetClusterAsync);
        MapStatus("/v1/cluster/nodes", cluster.GetNodesAsync);
        Map(AccessNeed.Key, "/v1/cluster/ring", Get, WithoutQuery(cluster.GetRingAsync));

        var drains = routes.ServiceProvider.GetRequiredService<DrainEndpoints>();
        MapAdmin(DrainEndpoints.Path, Post, drains.DrainAsync);
        MapAdmin(DrainEndpoints.Path, Delete, drains.UndoAsync);

        var traffic = routes.ServiceProvider.GetRequiredService<TrafficEndpoints>();
        Map(AccessNeed.AdministerCluster, "/v1/cluster/top", Get, traffic.GetTopAsync);
        Map(AccessNeed.AdministerCluster, "/v1/cluster/audit", Get, traffic.GetAuditAsync);

        var repair = routes.ServiceProvider.GetRequiredService<RepairEndpoints>();
        MapStatus("/v1/cluster/repair", repair.GetAsync);
        Map(AccessNeed.AdministerCluster, "/v1/cluster/repair", Post, repair.StartAsync);
        MapAdmin("/v1/cluster/anti-entropy/pause", Post, repair.PauseAsync);
        MapAdmin("/v1/cluster/anti-entropy/resume", Post, repair.ResumeAsync);
        Map(AccessNeed.AdministerCluster, "/v1/cluster/pace", Post, repair.SetPaceAsync);
        var scrub = routes.ServiceProvider.GetRequiredService<ScrubEndpoints>();
        MapStatus("/v1/cluster/scrub", scrub.GetAsync);
        Map(AccessNeed.AdministerCluster, "/v1/cluster/scrub", Post, scrub.StartAsync);

        var backup = routes.ServiceProvider.GetRequiredService<BackupEndpoints>();
        MapAdmin("/v1/cluster/backup", Get, backup.DescribeAsync);
        Map(AccessNeed.AdministerCluster, "/v1/cluster/backup/records", Get, backup.ReadAsync);
        Map(AccessNeed.AdministerCluster, "/v1/cluster/backup/changed", Post, backup.ReadChangedAsync);
        Map(AccessNeed.AdministerCluster, "/v1/cluster/backup/history", Post, backup.FollowAsync);
        Map(AccessNeed.AdministerCluster, "/v1/cluster/backup/complete", Post, backup.CompleteAsync);

        var restore = routes.ServiceProvider.GetRequiredService<RestoreEndpoint>();
        Map(AccessNeed.AdministerCluster, "/v1/cluster/restore", Post, restore.PostAsync);

        var plans = routes.ServiceProvider.GetRequiredService<PlanEndpoints>();
        MapStatus("/v1/cluster/plans", plans.ListAsync);
        MapAdmin("/v1/cluster/plans", Post, plans.StageAsync);
        MapStatus("/v1/cluster/plans/{id}", plans.GetAsync);
        MapAdmin("/v1/cluster/plans/{id}", Delete, plans.CancelAsync);
        Map(AccessNeed.AdministerCluster, "/v1/cluster/plans/{id}/commit", Post, plans.CommitAsync);

        var recovery = routes.ServiceProvider.GetRequiredService<RecoveryEndpoints>();
        MapAdmin("/v1/cluster/recovery", Get, recovery.ShowAsync);
        Map(AccessNeed.AdministerCluster, "/v1/cluster/recovery", Post, recovery.RecoverAsync);

        var links = routes.ServiceProvider.GetRequiredService<ReplicationEndpoints>();
        MapStatus("/v1/replication/links", links.Manage(LinkAction.List));
        MapAdmin("/v1/replication/links", Post, links.Manage(LinkAction.Add));
        MapAdmin("/v1/replication/links/{name}", Put, links.Manage(LinkAction.Update));
        MapAdmin("/v1/replication/links/{name}", Delete, links.Manage(LinkAction.Remove));
        MapAdmin("/v1/replication/links/{name}/pause", Post, links.Manage(LinkAction.Pause));
        MapAdmin("/v1/replication/links/{name}/resume", Post, links.Manage(LinkAction.Resume));
        MapAdmin("/v1/replication/links/{name}/verify", Post, links.VerifyAsync);
        MapAdmin("/v1/replication/copies/{name}/promote", Post, links.Manage(LinkAction.Promote));
        // The nodes check the rights on the bucket.
        Map(AccessNeed.Key, "/v1/replication/batches", Post, links.ReceiveAsync);

        Map(AccessNeed.Key, TransactionEndpoint.Path, Post, routes.ServiceProvider.GetRequiredService<TransactionEndpoint>().PostAsync);
        if (routes.ServiceProvider.GetService<TripEndpoint>() is { } trips)
            Map(AccessNeed.Key, TripFormat.Path, Post, WithoutQuery(trips.PostAsync));

        var import = routes.ServiceProvider.GetRequiredService<ImportEndpoints>();
        Map(AccessNeed.Key, "/v1/redis", Get, WithoutQuery(import.DescribeAsync));
        // The nodes check the rights on the bucket.
        Map(AccessNeed.Key, "/v1/redis/keys", Post, WithoutQuery(import.StoreAsync));

        var health = routes.ServiceProvider.GetRequiredService<HealthEndpoints>();
        Map(AccessNeed.Nothing, "/health/startup", Get, health.StartupAsync);
        Map(AccessNeed.Nothing, "/health/ready", Get, health.ReadyAsync);
        Map(AccessNeed.Nothing, "/health/writable", Get, health.WritableAsync);
        Map(AccessNeed.Nothing, "/health/majority", Get, health.MajorityAsync);
        Map(AccessNeed.Nothing, "/health/complete", Get, health.CompleteAsync);
        Map(AccessNeed.Nothing, "/health/live", Get, health.LiveAsync);

        Map(AccessNeed.Monitor, "/metrics", Get, routes.ServiceProvider.GetRequiredService<MetricsCollector>().GetAsync);

        var keys = routes.ServiceProvider.GetRequiredService<KeyEndpoints>();
        MapAdmin("/v1/keys", Get, keys.ListAsync);
        MapAdmin("/v1/keys", Post, keys.AddAsync);
        MapAdmin("/v1/keys/{id}", Delete, keys.WithdrawAsync);
        MapAdmin("/v1/keys/{id}/limits", Put, keys.SetLimitsAsync);
        Map(AccessNeed.AdministerCluster, "/v1/cluster/hot", Get, routes.ServiceProvider.GetRequiredService<HotKeysEndpoint>().GetAsync);

        Map(AccessNeed.Nothing, KvDocument.Path, Get, routes.ServiceProvider.GetRequiredService<KvDocument>().GetAsync);

        if (routes.ServiceProvider.GetService<EmbeddedRouting>() is { } embedded)
        {
            embedded.MapDataRoots(group);
            // Routing's own 405 has no problem details.
            var problems = routes.ServiceProvider.GetRequiredService<ProblemWriter>();
            foreach (var (pattern, methods) in methodsByPattern)
                group.MapOpen(pattern, context => problems.RefuseMethodAsync(context, string.Join(", ", methods)));
        }
        return group;

        void MapStatus(string pattern, RequestDelegate handler) => Map(AccessNeed.Monitor, pattern, Get, WithoutQuery(handler));

        void MapAdmin(string pattern, string[] methods, RequestDelegate handler) =>
            Map(AccessNeed.AdministerCluster, pattern, methods, WithoutQuery(handler));

        void Map(AccessNeed need, string pattern, string[] methods, RequestDelegate handler)
        {
            group.MapFor(need, pattern, methods, handler);
            methodsByPattern[pattern] = [.. methodsByPattern.GetValueOrDefault(pattern, []).Concat(methods).Order(StringComparer.Ordinal)];
        }
    }

    /// <summary>
    /// Maps the live page of docs/operate/monitoring.md to <c>/</c> for browsers, and its files to <c>/page</c>. An application with a page
    /// of its own there leaves it out.
    /// </summary>
    /// <param name="routes">The application, with <see cref="MapKvApi"/>, which the page asks.</param>
    public static void MapKvPage(this IEndpointRouteBuilder routes) =>
        PageEndpoints.Map(routes.MapGroup("").WithMetadata(new ApiRoute(), new RouteNeed(AccessNeed.Nothing)).ExcludeFromDescription());

    private static RequestDelegate WithoutQuery(RequestDelegate handler) => context =>
        QueryReader.IsEmpty(context.Request.QueryString.Value)
            ? handler(context)
            : throw new BadInputException("This resource takes no query parameters.");

    /// <summary>
    /// Routes with a bucket or a key. They are chosen by the raw target, so routing does not match
    /// them; their patterns are for descriptions.
    /// </summary>
    private static void MapRawRoutes(RouteGroupBuilder group, IServiceProvider services)
    {
        var objects = services.GetRequiredService<ObjectEndpoints>();
        var buckets = services.GetRequiredService<BucketEndpoints>();
        var deletions = services.GetRequiredService<DeletionEndpoints>();
        var partitions = services.GetRequiredService<PartitionEndpoints>();
        var lists = services.GetRequiredService<ListEndpoints>();
        var cluster = services.GetRequiredService<ClusterEndpoints>();
        Map(AccessNeed.Read, "/v1/buckets/{bucket}/keys/{key}", Get, objects.GetAsync, RawRoute.Object);
        Map(AccessNeed.Write, "/v1/buckets/{bucket}/keys/{key}", Put, objects.PutAsync, RawRoute.Object);
        Map(AccessNeed.Write, "/v1/buckets/{bucket}/keys/{key}", Post, objects.UpdateAsync, RawRoute.Object);
        Map(AccessNeed.Delete, "/v1/buckets/{bucket}/keys/{key}", Delete, objects.DeleteAsync, RawRoute.Object);
        Map(AccessNeed.ReadAndWrite, "/v1/buckets/{bucket}/keys/{key}/touch", Post, objects.TouchAsync, RawRoute.Touch);
        Map(AccessNeed.Key, "/v1/buckets", Get, lists.GetBucketsAsync, RawRoute.Buckets);
        Map(AccessNeed.List, "/v1/buckets/{bucket}/keys", Get, lists.GetKeysAsync, RawRoute.Keys);
        Map(AccessNeed.Write, "/v1/buckets/{bucket}/keys", Post, services.GetRequiredService<BulkEndpoint>().PostAsync, RawRoute.Keys);
        Map(AccessNeed.Write, PartitionEndpoints.Path, Post, partitions.AppendAsync, RawRoute.Partition);
        Map(AccessNeed.Write, PartitionEndpoints.BatchPath, Post, partitions.AppendAsync, RawRoute.PartitionBatch);
        Map(AccessNeed.Delete, PartitionEndpoints.Path, Delete, partitions.TrimAsync, RawRoute.Partition);
        Map(AccessNeed.Bucket, "/v1/buckets/{bucket}", Get, buckets.GetAsync, RawRoute.Bucket);
        Map(AccessNeed.AdministerBucket, "/v1/buckets/{bucket}", Put, buckets.ChangeAsync, RawRoute.Bucket);
        Map(AccessNeed.AdministerBucket, "/v1/buckets/{bucket}", [HttpMethods.Patch], buckets.ChangeAsync, RawRoute.Bucket);
        Map(AccessNeed.List, "/v1/buckets/{bucket}/usage", Get, buckets.GetUsageAsync, RawRoute.Usage);
        Map(AccessNeed.AdministerBucket, "/v1/buckets/{bucket}/deletions", Get, WithoutQuery(deletions.ListAsync), RawRoute.Deletions);
        Map(AccessNeed.AdministerAndDelete, "/v1/buckets/{bucket}/deletions", Post, WithoutQuery(deletions.StartAsync), RawRoute.Deletions);
        Map(AccessNeed.Read, "/v1/cluster/locate/{bucket}/{key}", Get, WithoutQuery(cluster.LocateAsync), RawRoute.Locate);
        // Waiting is neither latency nor a reason for an application's request time-out.
        var changes = services.GetRequiredService<ChangesEndpoint>();
        Map(AccessNeed.ReadAndList, "/v1/buckets/{bucket}/changes", Get, changes.GetAsync, RawRoute.Changes)
            .DisableHttpMetrics().DisableRequestTimeout();

        IEndpointConventionBuilder Map(AccessNeed need, string pattern, string[] methods, RequestDelegate handler, RawRoute route) =>
            group.MapFor(need, pattern, methods, handler).WithMetadata(new RawRouteMetadata(route), new SuppressMatchingMetadata());
    }
}
