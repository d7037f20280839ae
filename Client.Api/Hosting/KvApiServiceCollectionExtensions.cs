using Microsoft.AspNetCore.HostFiltering;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection.Extensions;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Load;
using OrleansKv.Changes;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Access.Hot;
using OrleansKv.Client.Api.Access.Keys;
using OrleansKv.Client.Api.Backup;
using OrleansKv.Client.Api.Buckets;
using OrleansKv.Client.Api.Changes;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Clustering;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Health;
using OrleansKv.Client.Api.Import;
using OrleansKv.Client.Api.Listing;
using OrleansKv.Client.Api.Metrics;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.OpenApi;
using OrleansKv.Client.Api.Partitions;
using OrleansKv.Client.Api.Plans;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Repair;
using OrleansKv.Client.Api.Replication;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Client.Api.Transactions;
using OrleansKv.Client.Api.Trips;
using OrleansKv.Logging;
using OrleansKv.Time;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>Adds the front door to a web application.</summary>
public static class KvApiServiceCollectionExtensions
{
    /// <summary>
    /// Adds what <see cref="KvApiEndpointRouteBuilderExtensions.MapKvApi"/> needs. It leaves the web server's limits, the pipeline and the
    /// log levels as they are. The application must offer an <see cref="IGrainFactory"/>.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="options">The front door's settings.</param>
    /// <exception cref="ArgumentException">A setting is out of its bounds.</exception>
    public static IServiceCollection AddKvApi(this IServiceCollection services, ApiOptions options)
    {
        AddEndpoints(services, options);
        services.AddSingleton(provider => new BrowserGuard(options, provider.GetRequiredService<AccessAnswers>()));
        services.AddSingleton<EmbeddedRouting>();
        return services.AddSingleton<MatcherPolicy>(static provider => provider.GetRequiredService<EmbeddedRouting>());
    }

    /// <summary>Replaces <see cref="AddKvApi"/> in our own programs, where limits and error handling apply to the whole server.</summary>
    internal static IServiceCollection AddKvServer(this IServiceCollection services, ApiOptions options)
    {
        AddEndpoints(services, options);
        // At lower levels the web framework logs the path of every request, and with it the keys.
        services.AddLogging(logging => logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning));
        services.AddSingleton(provider => new BrowserGuard(
            options, provider.GetRequiredService<AccessAnswers>(), provider.GetRequiredService<IConfiguration>()["AllowedHosts"] ?? ""));
        services.AddSingleton<IStartupFilter, ServerStartupFilter>();
        services.AddSingleton<TripEndpoint>();
        services.Configure<KestrelServerOptions>(server => KvKestrelLimits.Apply(server, options));
        // It saves a system call with each request. In return an idle connection keeps 4 KiB of memory.
        return services.Configure<SocketTransportOptions>(static sockets => sockets.WaitForDataBeforeAllocatingBuffer = false);
    }

    /// <summary>Leaves <c>AllowedHosts</c> to <see cref="BrowserGuard"/>. The framework also refuses programs and localhost.</summary>
    internal static IServiceCollection CheckHostsOfBrowsersOnly(this IServiceCollection services) =>
        services.Configure<HostFilteringOptions>(static filter => filter.AllowedHosts = ["*"]);

    private static void AddEndpoints(IServiceCollection services, ApiOptions options)
    {
        options.Validate();
        services.TryAddSingleton(TimeProvider.System);
        services.AddRouting();

        // Their troubles come with each request, check or scrape.
        services.LogSparingly<FrontDoor>().LogSparingly<HealthEndpoints>().LogSparingly<MetricsCollector>().LogSparingly<GatewayCoordinators>();

        services.AddLogging();
        services.AddSingleton(options);
        services.AddSingleton<ProblemWriter>();
        services.AddSingleton<BodyReader>().AddSingleton<JsonBody>();
        RecentOverload.AddTo(services);
        ApiMeter.Start();
        services.AddSingleton<FrontDoorAdmission>().AddSingleton<DoorQueue>();
        services.TryAddSingleton(provider => new Lanes(1, TimeSpan.Zero, provider.GetRequiredService<TimeProvider>()));
        services.TryAddSingleton<ClusterGrains>();
        services.TryAddSingleton<ICoordinators, OwnCoordinator>();
        services.TryAddSingleton(provider =>
            new ClientLimits(options.ClientRequestsPerSecond, options.ClientBytesPerSecond, provider.GetRequiredService<TimeProvider>()));
        services.AddSingleton<FrontDoor>();
        services.AddSingleton<ObjectEndpoints>();
        services.AddSingleton<BulkEndpoint>();
        services.AddSingleton<TransactionEndpoint>();
        services.AddSingleton<ImportEndpoints>();
        services.AddSingleton<DeletionEndpoints>();
        services.AddSingleton<BucketEndpoints>();
        services.AddSingleton<KeyStream>();
        services.AddSingleton<ChangeReader>().TryAddSingleton<SharedPages>();
        services.AddSingleton<ChangesEndpoint>();
        services.AddSingleton<ListEndpoints>().AddSingleton<KeyWait>().AddSingleton<PartitionEndpoints>();
        services.AddSingleton<ClusterEndpoints>();
        services.AddSingleton<DrainEndpoints>().AddSingleton<TrafficEndpoints>();
        services.AddSingleton<RepairEndpoints>().AddSingleton<ScrubEndpoints>();
        services.AddSingleton<BackupEndpoints>();
        services.AddSingleton<RestoreEndpoint>();
        services.AddSingleton<ReplicationEndpoints>();
        services.AddSingleton<PlanEndpoints>();
        services.AddSingleton<RecoveryEndpoints>();
        services.AddSingleton<AccessAnswers>();
        services.AddSingleton<IAccessAnswers>(static provider => provider.GetRequiredService<AccessAnswers>());
        services.AddSingleton<HotKeys>().AddSingleton<HotKeysEndpoint>();
        services.AddSingleton<AccessGate>();
        services.AddSingleton<KeyEndpoints>();
        services.TryAddSingleton<ClusteringState>();
        services.AddSingleton<HealthEndpoints>();
        services.AddSingleton<MetricsCollector>();
        services.AddHostedService(provider => provider.GetRequiredService<MetricsCollector>());
        services.AddSingleton<KvDocument>();
        services.AddSingleton<IStartupFilter, RouteCheckStartupFilter>();
    }

    /// <summary>Has the front door reach the cluster through its gateways, any of which may fail. Goes ahead of <see cref="AddKvApi"/>.</summary>
    internal static IServiceCollection AddFailover(this IServiceCollection services, FailoverOptions options)
    {
        ClusterClock.AddTo(services);
        services.AddSingleton(options);
        services.AddSingleton(provider => new Lanes(Lanes.ForManyGateways, options.SuspicionTime, provider.GetRequiredService<TimeProvider>()));
        services.AddSingleton<ICoordinators, GatewayCoordinators>();
        return services;
    }
}
