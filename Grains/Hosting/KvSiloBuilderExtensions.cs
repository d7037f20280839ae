using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Runtime.Hosting;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Load;
using OrleansKv.Admission.Memory;
using OrleansKv.Admission.Queue;
using OrleansKv.Changes;
using OrleansKv.Configuration;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.DataTypes;
using OrleansKv.Coordination.Health;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Roles;
using OrleansKv.Coordination.Transactions;
using OrleansKv.Coordination.Usage;
using OrleansKv.Coordination.Writes;
using OrleansKv.Deletions;
using OrleansKv.Logging;
using OrleansKv.Pinning;
using OrleansKv.Reaping;
using OrleansKv.Redis;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Replication;
using OrleansKv.Scrub;
using OrleansKv.Services.Access;
using OrleansKv.Services.Access.Clients;
using OrleansKv.Services.Access.Silos;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Services.Audit;
using OrleansKv.Services.Backup;
using OrleansKv.Services.Changes;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Services.Deletions;
using OrleansKv.Services.Handoff;
using OrleansKv.Services.Keyspace;
using OrleansKv.Services.Listing;
using OrleansKv.Services.Partitions;
using OrleansKv.Services.PubSub;
using OrleansKv.Services.Reaping;
using OrleansKv.Services.Rebalancing;
using OrleansKv.Services.Replication;
using OrleansKv.Services.Scrub;
using OrleansKv.Services.SetAside;
using OrleansKv.Services.Traffic;
using OrleansKv.Services.Transactions;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.Postgres;
using OrleansKv.Storage.States;
using OrleansKv.Time;
using OrleansKv.Topology;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;
using OrleansKv.Transactions;
using OrleansKv.Upgrade;
using OrleansKv.Usage;

namespace OrleansKv.Hosting;

/// <summary>Makes a silo a node of OrleansKv.</summary>
public static class KvSiloBuilderExtensions
{
    /// <summary>
    /// Adds the store, the ring and the grains' services. The silo's name is the node's name and must be one of the
    /// members, or that of the node that comes later; its cluster id is the cluster's name.
    /// </summary>
    /// <exception cref="ArgumentException">An option cannot be used; the message names it.</exception>
    public static ISiloBuilder AddOrleansKv(this ISiloBuilder silo, KvNodeOptions options)
    {
        options.Validate();
        // Every metric is there, at 0, before its first event.
        KvMetrics.Start(
            typeof(MembershipMetrics), typeof(ReplicaMetrics), typeof(CoordinationMetrics), typeof(ListMetrics), typeof(HandoffMetrics),
            typeof(AntiEntropyMetrics), typeof(ReapMetrics), typeof(ConsensusMetrics), typeof(DeletionMetrics), typeof(TransferMetrics),
            typeof(ChangeMetrics), typeof(ReplicationMetrics), typeof(CatalogMetrics), typeof(UsageMetrics), typeof(BackupMetrics),
            typeof(TransactionMetrics), typeof(SweepMetrics), typeof(HealthMetrics), typeof(DiskMeter), typeof(ScrubMetrics),
            typeof(TrafficMetrics), typeof(OverloadMeter));
        silo.Services.AddNode(options);
        silo.Services.AddCoordination(options);
        silo.Services.AddChanges(options.Changes);
        silo.Services.AddReplication(options.Replication);
        silo.Services.AddCatalog();
        silo.Services.AddTraffic(options.Coordination);
        silo.Services.AddSparingLogs();
        silo.Configure<SiloMessagingOptions>(static messaging => messaging.MaxMessageBodySize = MessageSize.Most);
        ClientCalls.AddTo(silo);
        PeerGuard.AddTo(silo);
        StoreCheck.AddTo(silo, options);
        // For an application's grains; those of the store have their own keepers.
        silo.AddNodeGrainStorage("node");
        silo.AddPlacementDirector<PinnedPlacement, PinnedPlacementDirector>();
        silo.AddGrainDirectory(PinnedPlacement.Directory, static (_, _) => new PinnedGrainDirectory());
        silo.AddStartupTask((provider, _) => CheckName(NodeOf(provider), options), ServiceLifecycleStage.First);
        // The catalog comes last, because it builds on the other three.
        silo.AddStartupTask((sp, _) => sp.GetRequiredService<ReplicationJournal>().LoadAsync(), ServiceLifecycleStage.RuntimeServices - 3);
        silo.AddStartupTask((sp, _) => sp.GetRequiredService<DeletionJournal>().LoadAsync(), ServiceLifecycleStage.RuntimeServices - 1);
        silo.AddStartupTask((sp, _) => sp.GetRequiredService<RingJournal>().LoadAsync(), ServiceLifecycleStage.RuntimeServices);
        silo.AddStartupTask((sp, _) => sp.GetRequiredService<CatalogJournal>().LoadAsync(), ServiceLifecycleStage.RuntimeServices + 2);
        silo.AddStartupTask((sp, _) => sp.GetRequiredService<OldMetadata>().LoadAsync(), ServiceLifecycleStage.RuntimeServices + 3);
        silo.AddStartupTask((sp, _) => sp.GetRequiredService<NodeKeys>().LoadAsync(), ServiceLifecycleStage.RuntimeServices + 4);
        silo.AddStartupTask(StartCatalogAsync, ServiceLifecycleStage.Active + 1);
        return silo.AddStartupTask(StartGrainsAsync);
    }

    /// <summary>Stops the start of a silo whose name is not a member of the ring: it would hold nothing, and nobody would say why.</summary>
    private static Task CheckName(string node, KvNodeOptions options)
    {
        var names = options.Members.Select(static member => member.Node);
        return names.Contains(node) || options.Joining?.Node == node ? Task.CompletedTask : throw new OrleansConfigurationException(
            $"The silo's name '{node}' is not one of the nodes that the cluster begins with, and it is not configured to come later: " +
            $"{string.Join(", ", names)}.");
    }

    private static async Task StartCatalogAsync(IServiceProvider provider, CancellationToken cancellationToken)
    {
        await provider.GetRequiredService<StartupCalls>()
            .RunAsync<ICatalogGrain>(static grain => grain.StartAsync().AsTask(), cancellationToken);
        await provider.GetRequiredService<CatalogImport>().StartAsync().WaitAsync(cancellationToken);
        await provider.GetRequiredService<MemberReview>().StartAsync().WaitAsync(cancellationToken);
    }

    /// <summary>Starts the grains that work by themselves as long as the silo lives.</summary>
    private static Task StartGrainsAsync(IServiceProvider provider, CancellationToken cancellationToken)
    {
        var calls = provider.GetRequiredService<StartupCalls>();
        TrafficMetrics.Nodes.Add(NodeOf(provider), provider.GetRequiredService<AdmissionControl>());
        return Task.WhenAll(
            calls.RunAsync<IGossipGrain>(static grain => grain.StartAsync().AsTask(), cancellationToken),
            calls.RunAsync<ICheckupGrain>(static grain => grain.StartAsync().AsTask(), cancellationToken),
            // The ring that the node starts with is noted whether anybody asks or not.
            calls.RunAsync<IRingGrain>(static grain => grain.GetTokensAsync().AsTask(), cancellationToken),
            calls.RunAsync<IAntiEntropyGrain>(static grain => grain.StartAsync().AsTask(), cancellationToken),
            calls.RunAsync<IScrubGrain>(static grain => grain.StartAsync().AsTask(), cancellationToken),
            calls.RunAsync<ISweepGrain>(static grain => grain.StartAsync().AsTask(), cancellationToken),
            calls.RunAsync<IReplicatorGrain>(static grain => grain.StartAsync().AsTask(), cancellationToken),
            calls.RunAsync<IReapGrain>(static grain => grain.StartAsync().AsTask(), cancellationToken));
    }

    /// <summary>What the node is, keeps and knows of the others.</summary>
    private static void AddNode(this IServiceCollection services, KvNodeOptions options)
    {
        ClusterClock.AddTo(services);
        services.AddSingleton<ClockReports>().AddMeasured(MembershipMetrics.Clocks);
        services.AddLifecycle<ClockSync>().AddSingleton<StartupCalls>().LogSparingly<StartupCalls>();
        services.TryAddSingleton<Random>();
        services.AddSingleton(options);
        services.AddSingleton(options.Versioning);
        services.AddSingleton(options.AntiEntropy);
        services.AddSingleton(options.Gossip);
        services.AddSingleton(options.Handoff);
        services.AddSingleton(options.Reaping).AddSingleton<RangeReapers>().AddSingleton<RestoreActivity>();
        services.AddSingleton<NodeHorizon>().AddSingleton<ReapedVersionsByRange>().AddSingleton<OldStoreSweep>();
        services.AddSingleton<RestoredBuckets>().AddSingleton<RestoredAccess>().AddSingleton<CatchUp>();
        services.AddSingleton(provider => new HybridLogicalClock(provider.GetRequiredService<TimeProvider>(), options.Versioning.MaxClockDrift));
        services.TryAddSingleton<INodeStore>(static provider => new MemoryNodeStore(new Actor(
            NodeOf(provider), StoreEpoch.Create(provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<Random>()))));
        services.AddSingleton(static provider => new NodeIndex(
            provider.GetRequiredService<INodeStore>(), async range => await provider.GetRequiredService<Peers>().OpenOwnAsync(range)));
        services.AddSingleton<NodeStates>();
        services.AddSingleton<StoreFailure>();
        services.AddSingleton(static provider => HandoffMetrics.HintTables.Add(NodeOf(provider), HintTable.OfNode(provider)));
        services.TryAddSingleton<IHeap, ProcessHeap>();
        services.AddMeasured(ReplicaMetrics.Memories);
        services.AddSingleton<OwnReplicas>().AddSingleton<ReplicaTurns>();
        services.AddSingleton<RangeCompleteness>();
        services.AddSingleton<CatalogDoubt>().AddSingleton<BucketsInUse>().AddSingleton<IWitness, Witness>();
        services.AddSingleton(new CurrentRing(new RingSnapshot(1, new HashRing(options.Members, options.Ring))));
        services.AddSingleton<RingJournal>().AddSingleton<NodeRemoval>();
        services.AddSingleton(WithRingLog<RingAgreement>);
        services.AddSingleton(WithRingLog<RingChanges>).AddSingleton(WithRingLog<RingRecovery>);
        services.AddSingleton(provider => new AutoJoin(
            NodeOf(provider), options.AutoJoin, options.Zone, provider.GetRequiredService<CurrentRing>()));
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<AutomaticPlans>(
            provider, options.JoinDelay, provider.GetRequiredService<ILogger<RingGrain>>()));
        services.AddSingleton<PlanViews>().AddSingleton<BucketRaises>();
        services.AddSingleton<RingFollower>().AddSingleton<PlanRequests>().AddSingleton<PlanFacts>().AddSingleton<OwnReport>();
        services.AddSingleton<ScrubProgress>().AddSingleton<DamageRepair>().LogSparingly<ScrubGrain>();
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<TransferPace>(
            provider, options.AntiEntropy.MaxBatchKeys, options.AntiEntropy.MaxSlowdown, options.AntiEntropy.CallTimeout));
        services.AddMeasured(TransferMetrics.Nodes);
        services.AddSingleton<DeletionTable>().AddSingleton<DeletionJournal>().AddSingleton<StoreSweep>().AddSingleton<DeletionRequests>();
        services.AddSingleton<PartitionSweep>().AddSingleton<PartitionListing>().AddSingleton<PartitionRequests>();
        services.AddSingleton<KeyListing>().AddSingleton<IPartitionGrain, OwnPartitions>();
        services.AddSingleton<TransactionRecovery>().LogSparingly<TransactionSweep>().AddMeasured(SweepMetrics.Nodes);
        services.AddLifecycle<NodeReminders>().AddLifecycle<Handshakes>();
        services.AddSingleton<ActiveNodes>().AddSingleton(new AdvertisedUrl(options.AdvertisedUrl));
        services.AddSingleton<NodeMarks>().AddLifecycle<MarkExchange>();
        services.AddSingleton(static provider => MembershipMetrics.Beliefs.Add(NodeOf(provider), new MemberStates()));
        services.AddSingleton<IMemberStates>(static provider => provider.GetRequiredService<MemberStates>());
    }

    /// <summary>What coordinators share.</summary>
    private static void AddCoordination(this IServiceCollection services, KvNodeOptions options)
    {
        services.AddSingleton(options.Coordination);
        services.AddSingleton<ForegroundLatency>();
        services.AddSingleton<RingSync>();
        services.AddSingleton(provider => CoordinationMetrics.Nodes.Add(
            NodeOf(provider), new WorkUnderWay(options.Coordination.MaxConcurrentRequests, options.Coordination.MaxRequestBytesInFlight)));
        services.AddSingleton<ReadRepair>();
        services.AddSingleton(provider => new OwnZone(options.MemberOf(NodeOf(provider))));
        services.TryAddSingleton(new ReadyWork(IdleQueue.Shared.ForMessages()));
        services.AddSingleton<Peers>().AddSingleton<NodeLinks>().AddSingleton<CallDispatcher>().AddSingleton<SiblingPace>();
        services.AddSingleton(static provider => new Lazy<ICallDispatcher>(provider.GetRequiredService<CallDispatcher>));
        services.AddSingleton<QuorumReader>().AddSingleton<QuorumWriter>();
        services.AddSingleton<ReadTokens>();
        services.AddSingleton<OwnCoordinators>();
        services.AddSingleton<ICoordinatorGrain>(static provider => provider.GetRequiredService<OwnCoordinators>());
        services.AddSingleton<ICommandRunner>(static provider => provider.GetRequiredService<OwnCoordinators>());
        services.AddSingleton<ConsensusCalls>().AddSingleton<AnswerPages>().AddSingleton<Registers>().AddSingleton<LinearizableRequests>();
        services.AddSingleton<PageCache>().AddSingleton<CollectionPages>().AddSingleton<PageSweep>().AddSingleton<LinkPages>();
        services.AddSingleton<LearnerReads>().AddSingleton<SnapshotReads>().AddSingleton<ContendedKeys>();
        services.AddSingleton<ParallelCommits>().AddSingleton<OwnCommits>().AddSingleton<Piggyback>();
        services.AddSingleton<TransactionServices>().AddSingleton<AcknowledgedIntents>();
        services.AddSingleton<TableChoice>().AddSingleton<LockQueue>().AddSingleton<TransactionRunner>().AddSingleton<ClientTransactions>();
        services.AddSingleton<ITransactionRunner>(static provider => provider.GetRequiredService<OwnCoordinators>());
        services.AddSingleton<IScriptRecords, ScriptRecords>().TryAddSingleton<ScriptThreads>();
        services.AddLifecycle<Resignation>();
        services.AddSingleton(options.Health).TryAddSingleton<IProcessorTime, ProcessorTime>();
        services.AddSingleton<RequestRunner>();
        services.AddSingleton<BucketRequests>().AddSingleton<ISiblingSearch, SiblingSearch>().AddSingleton<FewerCopies>();
        services.AddSingleton<HealthChecks>().AddSingleton<NodeDrains>();
        services.AddSingleton<BucketCounter>().AddSingleton<Quotas>().AddLifecycle<BucketShares>();
        services.AddSingleton<EvictingQuotas>().AddSingleton<Evictor>();
        services.AddSingleton<IEvictionFigures>(static provider => provider.GetRequiredService<Evictor>());
        services.AddSingleton<BackupPages>().AddSingleton<BucketGroups>().AddSingleton<ChosenStates>().AddLifecycle<BackupAge>();
        services.AddSingleton<ClusterHistory>().AddSingleton<ClusterCuts>().AddLifecycle<NodeHistory>();
        services.AddSingleton(options.DataTypes.For(options.Coordination, options.Versioning));
        services.AddSingleton(provider => new ValueMerges(
            options.Merges, options.Coordination.MaxValueBytes, provider.GetRequiredService<ILogger<ValueMerges>>()));
        services.AddSingleton<OperationIds>();
        services.AddSingleton<DataValues>().AddSingleton<PartReads>();
        services.AddSingleton<NodeScan>().LogSparingly<NodeScan>();
        services.AddSingleton<Broadcast>().AddSingleton<IBroadcast>(static provider => provider.GetRequiredService<Broadcast>());
        services.AddSingleton(options.Access);
        services.AddSingleton<AccessLookup>().AddSingleton<NodeKeys>().AddSingleton<PeerTrust>().AddSingleton<MemberReview>();
        services.TryAddSingleton(static _ => RandomNumberGenerator.Create());
        services.AddSingleton(provider => new ContextTokens(options.Versioning, provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId));
    }

    private static void AddTraffic(this IServiceCollection services, CoordinationOptions options)
    {
        // Nodes in one process are given one for all.
        services.TryAddSingleton(
            provider => ProcessAdmission.Create(NodeOf(provider), options, provider.GetRequiredService<TimeProvider>()));
        RecentOverload.AddTo(services);
        services.AddSingleton<AuditTrail>().AddSingleton<IAuditTrail>(static provider => provider.GetRequiredService<AuditTrail>());
    }

    private static void AddCatalog(this IServiceCollection services)
    {
        services.AddSingleton<NodeCatalog>().AddSingleton<CatalogJournal>().AddSingleton<CatalogSync>().AddSingleton<ClusterCatalog>();
        services.AddSingleton<BucketLookup>().AddSingleton<BucketChanges>().AddSingleton<StrayWrites>().LogSparingly<ClusterCatalog>();
        services.AddSingleton<OldPeers>().AddSingleton<OldMetadata>().AddSingleton<CatalogImport>().AddSingleton<CatalogJobs>();
    }

    private static void AddChanges(this IServiceCollection services, ChangesOptions options)
    {
        services.AddSingleton(options).AddSingleton<JournalStore>().AddSingleton<FirstCopies>().LogSparingly<JournalGrain>();
        services.AddMeasured(ChangeMetrics.Nodes);
        services.AddLifecycle<NodeJournals>();
        services.AddSingleton<JournalCalls>().AddSingleton<Watchers>().AddSingleton<LatestStates>().AddSingleton<ShownStates>();
        services.AddSingleton<FeedFrontiers>();
        services.AddSingleton<FeedListing>().AddSingleton<FeedFollowing>();
        services.AddMeasured(FeedMetrics.Nodes);
        // The node's front door uses this one too.
        services.AddSingleton(provider => new SharedPages(provider.GetRequiredService<TimeProvider>())
        {
            MaxFollowers = options.MaxWatchers - 1,
            OnShared = static count => ChangeMetrics.Delivered.Add(count),
        });
    }

    private static void AddReplication(this IServiceCollection services, ReplicationOptions options)
    {
        services.AddSingleton(options).AddSingleton<ReplicationTable>().AddSingleton<ReplicationJournal>().AddSingleton<ReplicationSync>();
        services.AddSingleton<LinkedBuckets>().AddSingleton<LinkRequests>().AddSingleton<LinkReceiver>().AddSingleton<RecordMerger>();
        services.AddSingleton<LinkViews>().AddSingleton<LinkChannel>().AddSingleton<LinkVerifier>().AddSingleton<LinkRepair>();
        services.AddSingleton<BucketDigests>().AddSingleton<DigestAnswers>().AddSingleton<CopyCheck>().AddSingleton<PartedClusters>();
        services.AddTransient<BucketSender>().LogSparingly<ReplicatorGrain>();
        services.TryAddSingleton<ILinkTransport, HttpLinkTransport>();
    }

    /// <summary>Those whose troubles come with each request, call or round.</summary>
    private static void AddSparingLogs(this IServiceCollection services) => services
        .LogSparingly<ReadRepair>()
        .LogSparingly<ConsensusCalls>()
        .LogSparingly<AccessLookup>()
        .LogSparingly<KeyRangeGrain>()
        .LogSparingly<ValueMerges>()
        .LogSparingly<AntiEntropyGrain>()
        .LogSparingly<NodeReminders>()
        .LogSparingly<RepairGrain>()
        .LogSparingly<HintTable>()
        .LogSparingly<ReapGrain>()
        .LogSparingly<SweepGrain>()
        .LogSparingly<RingGrain>()
        .LogSparingly<LogNodeStore>()
        .LogSparingly<PostgresNodeStore>();

    /// <summary>Has a singleton take part in the silo's start and stop. It is added if it is not there yet.</summary>
    private static IServiceCollection AddLifecycle<T>(this IServiceCollection services)
        where T : class, ILifecycleParticipant<ISiloLifecycle>
    {
        services.TryAddSingleton<T>();
        return services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(static provider => provider.GetRequiredService<T>());
    }

    private static void AddMeasured<T>(this IServiceCollection services, NodeSources<T> sources) where T : class =>
        services.AddSingleton(provider => sources.Add(NodeOf(provider), ActivatorUtilities.CreateInstance<T>(provider)));

    private static string NodeOf(IServiceProvider provider) => provider.GetRequiredService<ILocalSiloDetails>().Name;

    private static T WithRingLog<T>(IServiceProvider provider) =>
        ActivatorUtilities.CreateInstance<T>(provider, provider.GetRequiredService<ILogger<RingGrain>>());
}
