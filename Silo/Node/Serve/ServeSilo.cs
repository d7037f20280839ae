using OrleansKv.Client.Api.Clustering;
using OrleansKv.Hosting;
using OrleansKv.Security;
using OrleansKv.Silo.Nodes;
using OrleansKv.Silo.Seeds;
using OrleansKv.Storage.Files;

namespace OrleansKv.Silo.Serve;

/// <summary>The silo of a node that is a process of its own.</summary>
internal static class ServeSilo
{
    private const string Npgsql = "Npgsql";

    /// <summary>Makes the application a node.</summary>
    /// <param name="builder">The application.</param>
    /// <param name="settings">The node's settings.</param>
    /// <param name="network">What its connections go through; null: nothing.</param>
    /// <param name="run">The run of <c>kv up</c> that the node belongs to; null: none.</param>
    /// <param name="end">Ends the process; it is given the exit code and the reason.</param>
    /// <exception cref="ArgumentException">An address cannot be used; the message names it.</exception>
    /// <exception cref="IOException">The directory that it shares with others cannot be used.</exception>
    public static void Add(
        WebApplicationBuilder builder, ServeSettings settings, SeverableNetwork? network, string? run, Action<int, string> end)
    {
        var advertised = ServeConfiguration.Resolve(settings.Node.AdvertisedAddress);
        builder.UseOrleans(silo =>
        {
            NodeSilo.Configure(
                silo, (settings.ClusterId, settings.ServiceId), settings.Node.Name,
                endpoints => Configure(endpoints, settings.Node, advertised),
                reason => end(NodeProcess.DeclaredDead, $"{reason} Its process ends, to be started again."));
            network?.AddTo(silo);
            if (settings.Tls is { } tls) silo.UseKvTls(tls);
            if (settings.Clustering.Kind == SiloClustering.AdoNet) AddDatabase(silo, settings.Clustering);
            else AddSeeds(silo, settings, run, reason => end(NodeProcess.NotStarted, reason));
            silo.AddOrleansKv(ServeConfiguration.NodeOptions(settings));
            ServeConfiguration.Store(settings.Store).Use(silo, new SystemStoreDirectory(settings.Store.Directory));
        });
    }

    private static void Configure(EndpointOptions endpoints, NodeSettings node, IPAddress advertised)
    {
        var bind = IPAddress.Parse(node.BindAddress);
        endpoints.AdvertisedIPAddress = advertised;
        endpoints.SiloPort = node.SiloPort;
        endpoints.GatewayPort = node.GatewayPort;
        endpoints.SiloListeningEndpoint = new IPEndPoint(bind, node.SiloPort);
        endpoints.GatewayListeningEndpoint = new IPEndPoint(bind, node.GatewayPort);
    }

    private static void AddSeeds(ISiloBuilder silo, ServeSettings settings, string? run, Action<string> endDuplicate)
    {
        SeedClustering.AddTo(silo, SourceOf(settings.Clustering, settings.ClusterId, run), endDuplicate);
        StallWatch.AddTo(silo);
    }

    private static Func<IServiceProvider, ISeedSource> SourceOf(ServeClusteringSettings clustering, string clusterId, string? run)
    {
        if (clustering.Kind == SiloClustering.Localhost)
        {
            var directory = new DirectorySeeds(clustering.Directory ?? DirectorySeeds.DefaultDirectory(clusterId, clustering.PrimaryPort));
            return _ => directory;
        }

        var seeds = clustering.ReadSeeds();
        return services => run is null ? ActivatorUtilities.CreateInstance<StoredSeeds>(services, seeds) : new RunSeeds(seeds, run);
    }

    private static void AddDatabase(ISiloBuilder silo, ServeClusteringSettings clustering)
    {
        var connection = ClusteringDatabase.ForOrleans(clustering.ConnectionString!);
        silo.UseAdoNetClustering(options => (options.Invariant, options.ConnectionString) = (Npgsql, connection));
        silo.UseAdoNetReminderService(options => (options.Invariant, options.ConnectionString) = (Npgsql, connection));
        // For grains of applications that share the silos: the store's own grains keep their states in the node's store.
        silo.AddAdoNetGrainStorageAsDefault(options => (options.Invariant, options.ConnectionString) = (Npgsql, connection));
        silo.Configure<ClusterMembershipOptions>(Configure);
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, NodeFormatCheck>();
        RetiredReminders.AddTo(silo);
    }

    /// <summary>
    /// A silo whose process has ended refuses connections at once: it is dead after three probes, about two seconds. A silent one may only
    /// be short of processor time. It is not declared dead while anything came from it in the last 15 s (three times the longest probe).
    /// </summary>
    private static void Configure(ClusterMembershipOptions membership)
    {
        membership.ProbeTimeout = TimeSpan.FromSeconds(2);
        membership.MinProbeTimeout = TimeSpan.FromMilliseconds(500);
        membership.MaxProbeTimeout = TimeSpan.FromSeconds(5);
        membership.NumMissedProbesLimit = 3;
        membership.NumVotesForDeathDeclaration = 2;
        membership.TableRefreshTimeout = TimeSpan.FromSeconds(5);
        // A silo that starts must reach all others that the table has heard of in the last 6 s. So one that stays away after a crash of
        // all holds the others up for no longer. After that time, too, a silo that is left alone needs no second vote.
        membership.IAmAliveTablePublishTimeout = TimeSpan.FromSeconds(2);
        membership.NumMissedTableIAmAliveLimit = 3;
    }
}
