using OrleansKv.Client.Api.Clustering;
using OrleansKv.Hosting;
using OrleansKv.Node.Hosting;
using OrleansKv.Node.Seeds;
using OrleansKv.Node.Stores;
using OrleansKv.Primitives.Pacing;
using OrleansKv.Ring;
using OrleansKv.Security;
using OrleansKv.Services.Access.Silos;
using OrleansKv.Services.Rebalancing;
using OrleansKv.Storage.Files;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Node.Serve;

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
            UnusedStore.AddTo(silo, settings.Store, settings.Node.Name);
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
        CoalescedTimers.AddToOrleans(silo);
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

/// <summary>
/// Ends the start of a node whose release cannot work together with that of the others, before they count on it. All nodes of a cluster
/// have the same <see cref="NodeFormat"/>, so the first that answers speaks for the others. It also keeps a stranger out of a shared
/// membership table, where clients would take it for a gateway.
/// </summary>
internal sealed partial class NodeFormatCheck(
    ILocalSiloDetails silo, ActiveNodes nodes, Handshakes handshakes, PeerGuard guard, IGrainFactory grains,
    ILogger<NodeFormatCheck> logger, int own = NodeFormat.Version) : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>A node that does not answer is not to hold up the start for long.</summary>
    private static readonly TimeSpan AskTime = TimeSpan.FromSeconds(1);

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(NodeFormatCheck), ServiceLifecycleStage.BecomeActive - 1, CheckAsync);

    private async Task CheckAsync(CancellationToken cancellationToken)
    {
        foreach (var other in nodes.Names.OrderBy(name => name == silo.Name))
        {
            if (await RefusalOfAsync(other) is { } refusal)
                throw new OrleansConfigurationException($"Node '{silo.Name}' does not fit the nodes in its clustering database. {refusal}");
            if (other == silo.Name || await AskAsync(other, cancellationToken) is not { } format) continue;
            if (format == own) return;
            throw new OrleansConfigurationException(
                $"Node '{silo.Name}' stores and sends data in format {own}, and node '{other}' in format {format}. "
                + $"Run a release with format {format}.");
        }

        if (guard.LastRefusal is { } reason)
            throw new OrleansConfigurationException($"Node '{silo.Name}' was refused by a node in its clustering database. {reason}");
    }

    private async Task<string?> RefusalOfAsync(string other) => nodes.AddressOf(other) is { } address
        ? await Fallible.TryAsync(() => handshakes.WithAsync(other, address), reason => logger.NoHandshake(other, reason))
        : null;

    /// <summary>The format of another node; null when it does not say.</summary>
    private async Task<int?> AskAsync(string other, CancellationToken cancellationToken)
    {
        try
        {
            var answer = grains.GetGrain<IRingAgreementGrain>(other).IntroduceAsync().AsTask();
            return (await answer.WaitAsync(AskTime, cancellationToken)).BaseFormat;
        }
        catch (Exception exception) when (!cancellationToken.IsCancellationRequested)
        {
            LogUnknown(logger, exception, other);
            return null;
        }
    }

    [LoggerMessage(5102, LogLevel.Debug, "Node {Other} did not say which format it has")]
    private static partial void LogUnknown(ILogger logger, Exception exception, string other);
}

/// <summary>
/// Removes the reminders that releases before 0.3.0 kept in Orleans' shared table. Orleans would send their ticks for ever, also to nodes
/// that have left. The reminders of applications stay.
/// </summary>
internal sealed class RetiredReminders(IReminderTable table) : IReminderTable
{
    /// <summary>Wraps the silo's table of reminders.</summary>
    public static void AddTo(ISiloBuilder silo)
    {
        var table = silo.Services.Last(static service => service.ServiceType == typeof(IReminderTable));
        silo.Services.Remove(table);
        silo.Services.AddSingleton<IReminderTable>(services => new RetiredReminders(Create(table, services)));
    }

    public Task StartAsync(CancellationToken cancellationToken = default) => table.StartAsync(cancellationToken);

    public Task StopAsync(CancellationToken cancellationToken = default) => table.StopAsync(cancellationToken);

    public Task<ReminderTableData> ReadRows(GrainId grainId) => table.ReadRows(grainId);

    /// <summary>What the silo is to send reminders for.</summary>
    public async Task<ReminderTableData> ReadRows(uint begin, uint end)
    {
        var due = new List<ReminderEntry>();
        foreach (var entry in (await table.ReadRows(begin, end)).Reminders)
        {
            if ((entry.GrainId.Type.ToString(), entry.ReminderName) is ("hint", "hand-over") or ("antientropy", "anti-entropy"))
                await table.RemoveRow(entry.GrainId, entry.ReminderName, entry.ETag!);
            else
                due.Add(entry);
        }

        return new ReminderTableData(due);
    }

    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) => table.ReadRow(grainId, reminderName);

    public Task<string?> UpsertRow(ReminderEntry entry) => table.UpsertRow(entry);

    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) => table.RemoveRow(grainId, reminderName, eTag);

    public Task TestOnlyClearTable() => table.TestOnlyClearTable();

    private static IReminderTable Create(ServiceDescriptor table, IServiceProvider services) => (IReminderTable)(
        table.ImplementationInstance ?? table.ImplementationFactory?.Invoke(services)
        ?? ActivatorUtilities.CreateInstance(services, table.ImplementationType!));
}
