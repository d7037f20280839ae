using OrleansKv.Handoff;
using OrleansKv.Hosting;
using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;
using OrleansKv.Storage.Log;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Runs;

/// <summary>Everything about a run that is fixed before it starts, made from its seed.</summary>
internal sealed record SimulationPlan
{
    /// <summary>Home replicas are equal at most so long after the faults stopped, every key having been read once.</summary>
    public static readonly TimeSpan ConvergenceLimit = TimeSpan.FromSeconds(30);

    public required ulong Seed { get; init; }

    public required KvNodeOptions NodeOptions { get; init; }

    /// <summary>Whether all settings and sizes are those that ship.</summary>
    public bool HasDefaults { get; init; }

    /// <summary>How long replicas may differ if nobody reads. With the defaults, the next exchange may be a minute away.</summary>
    public TimeSpan RepairLimit => ConvergenceLimit + (HasDefaults ? NodeOptions.AntiEntropy.Interval : TimeSpan.Zero);

    /// <summary>The ring of the nodes.</summary>
    public required HashRing Ring { get; init; }

    /// <summary>The buckets that clients use, with their properties.</summary>
    public required ImmutableSortedDictionary<string, BucketProperties> Buckets { get; init; }

    /// <summary>The buckets whose values merge by themselves; none in runs without clients for them.</summary>
    public ImmutableSortedDictionary<string, BucketProperties> DataBuckets =>
        DataClients == 0 ? ImmutableSortedDictionary<string, BucketProperties>.Empty : Simulation.Workloads.DataClients.Buckets;

    /// <summary>Clients that use these.</summary>
    public required int DataClients { get; init; }

    /// <summary>Clients of linearizable buckets.</summary>
    public int RegisterClients { get; init; }

    /// <summary>Whether the clients run transactions.</summary>
    public bool HasTransactions { get; init; }

    /// <summary>Whether the linearizable buckets have partitions.</summary>
    public bool HasPartitions { get; init; }

    /// <summary>Whether a strong bucket has some too.</summary>
    public bool HasStrongPartitions { get; init; }

    /// <summary>Whether all clients use linearizable buckets.</summary>
    public bool IsOnlyLinearizable => Buckets.IsEmpty && FirstN is null && !HasStrongPartitions;

    /// <summary>The N with which all buckets begin in a run that raises it; null in other runs.</summary>
    public int? FirstN { get; init; }

    public TimeSpan MaxClockOffset { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>Whether each node goes by its machine's clock. Nodes that are cut off may differ so, and must stay safe.</summary>
    public bool HasOwnClocks { get; init; }

    /// <summary>
    /// Whether nodes forget the ids of operations within the run. Clients then send each operation once: more is promised only for as long
    /// as ids are remembered.
    /// </summary>
    public bool ForgetsSoon { get; init; }

    /// <summary>Settings of the nodes' stores. With plain clients they always sync, or a power loss would excuse anything.</summary>
    public required LogStoreOptions Store { get; init; }

    /// <summary>The mean wait before and after work on an index. With none, no read of it blocks.</summary>
    public TimeSpan IndexTime { get; init; }

    public required int Clients { get; init; }

    /// <summary>Operations that each client starts.</summary>
    public required int Operations { get; init; }

    public required int KeysPerBucket { get; init; }

    public required int MaxValueBytes { get; init; }

    /// <summary>How many bytes of values a replica reads a second; null where their size costs no time.</summary>
    public required int? ValueBytesPerSecond { get; init; }

    /// <summary>The mean time between the end of a client's operation and the start of its next.</summary>
    public required TimeSpan ThinkTime { get; init; }

    /// <summary>How long faults are injected.</summary>
    public required TimeSpan SafetyTime { get; init; }

    /// <summary>Whether calls to a victim that stays dead time out. Otherwise its machine refuses them.</summary>
    public required bool IsDeadHostGone { get; init; }

    /// <summary>The mean time of a network message beyond the shortest.</summary>
    public required TimeSpan Jitter { get; init; }

    /// <summary>The kinds of faults that this run's seed has chosen among those allowed.</summary>
    public required ImmutableSortedSet<string> Faults { get; init; }

    /// <summary>The mean time between two injections of a kind.</summary>
    public required TimeSpan FaultInterval { get; init; }

    public int? Injections { get; init; }

    /// <summary>The one node whose disk may lose what it has kept, and that may stay dead: with the loss of one, everything written to two is still there.</summary>
    public required string Victim { get; init; }

    /// <summary>Whether the victim stays dead in the liveness phase.</summary>
    public required bool VictimStaysDead { get; init; }

    /// <summary>Nodes that are no members at first, and may become some.</summary>
    public required ImmutableArray<RingMember> Spares { get; init; }

    /// <summary>The home replicas of a key at first.</summary>
    public IEnumerable<string> HomesOf(ObjectKey key, int n) =>
        Ring.PreferenceList(KeySpace.RangeOf(key.Bucket, key.Key, Ring.KeyRanges)).Take(n);

    public static SimulationPlan Create(SimulationOptions options)
    {
        // Everything is drawn, also what the options then replace: so they leave the rest as the seed decides it.
        var random = Randomness.Stream(options.Seed, "plan");
        var nodes = Chosen(options.Nodes, random.Next(3, 8));
        var zones = random.Pick([1, 3, nodes]);
        var reaping = DrawnSettings.Reaping(Randomness.Stream(options.Seed, "reaping"));
        var nodeOptions = new KvNodeOptions
        {
            Members = [.. Enumerable.Range(1, nodes).Select(i => new RingMember($"n{i}", 1, $"zone-{i % zones}"))],
            AntiEntropy = DrawnSettings.AntiEntropy(Randomness.Stream(options.Seed, "anti-entropy")),
            Gossip = DrawnSettings.Gossip(Randomness.Stream(options.Seed, "gossip")),
            Health = DrawnSettings.Health(Randomness.Stream(options.Seed, "health")),
            Handoff = new HandoffOptions { BytesPerSecond = 8 << 20, DropDelay = TimeSpan.FromSeconds(reaping.MaxKeysPerRange == 1 ? 0 : 2), MaxAge = reaping.Grace < TimeSpan.FromHours(1) ? TimeSpan.FromSeconds(4) : TimeSpan.FromHours(3) },
            Reaping = reaping,
            Merges = [new TokenMerge()],
            Ring = new RingParameters { KeyRanges = random.Pick([8, 16, 32]), TokensPerWeight = 16 },
            Coordination = DrawnSettings.Reads(Randomness.Stream(options.Seed, "reads")) with
            {
                ReplicaTimeout = random.Pick([TimeSpan.FromMilliseconds(200), TimeSpan.FromSeconds(1)]),
                RequestTimeout = random.Pick([TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5)]),
            },
        };
        var drawnOperations = random.Next(50, 401);
        var operations = Chosen(options.Operations, drawnOperations);
        var safetyTime = TimeSpan.FromSeconds(random.Next(20, 61));
        var changes = Randomness.Stream(options.Seed, "spares");
        var plan = new SimulationPlan
        {
            Spares = [],
            Seed = options.Seed,
            NodeOptions = nodeOptions,
            Ring = new HashRing(nodeOptions.Members, nodeOptions.Ring),
            Buckets = CreateBuckets(random, nodes, CreateTtl(Randomness.Stream(options.Seed, "ttl"))),
            Store = DrawnSettings.Store(Randomness.Stream(options.Seed, "store")),
            IndexTime = TimeSpan.FromMilliseconds(Randomness.Stream(options.Seed, "index").Pick([0, 0.1, 2])),
            Clients = Chosen(options.Clients, random.Next(3, 16)),
            DataClients = Randomness.Stream(options.Seed, "data clients").Pick([0, 0, 2, 4]),
            Operations = operations,
            KeysPerBucket = random.Pick([1, 4, 16, 64]),
            MaxValueBytes = random.Pick([16, 200, 4_000]),
            ValueBytesPerSecond = Randomness.Stream(options.Seed, "value speed").Pick([null, 1_024 * 1_024, (int?)(128 * 1_024)]),
            // Fewer operations than the seed's end sooner, at the same pace.
            ThinkTime = safetyTime / Math.Max(operations, drawnOperations) * random.Pick([0.2, 0.7, 1]),
            SafetyTime = safetyTime,
            IsDeadHostGone = random.Chance(0.5),
            Jitter = TimeSpan.FromMilliseconds(random.Pick([0.5, 2, 10])),
            Faults = ChooseFaults(random, options),
            FaultInterval = TimeSpan.FromSeconds(random.Pick([3, 8, 20])),
            Injections = options.Injections,
            Victim = nodeOptions.Members[random.Next(nodes)].Node,
            VictimStaysDead = random.Chance(0.2),
        };
        // Where no node misses a change of the ring all goes home by hints: there the look for copies without one must have nothing to mend.
        if (!plan.Faults.Overlaps([StaleRing.FaultName, ChangedRing.FaultName]))
            plan = plan with { NodeOptions = nodeOptions with { Handoff = nodeOptions.Handoff with { SweepInterval = TimeSpan.FromHours(1) } } };
        plan = options.Raises ? WithRaises(plan, options)
            : options.Backups ? WithBackups(plan, options)
            : options.Partitions ? WithPartitions(plan, options)
            : options.Transactions ? OnlyLinearizable(plan, options) with { HasTransactions = true, RegisterClients = 0 }
            : options.Linearizable == true ? OnlyLinearizable(plan, options)
            : AddRegisterClients(ChooseForgetting(plan), options);
        var isCostly = options.Raises || options.Backups || options.Partitions;
        if (options.Defaults ?? Randomness.Stream(options.Seed, "defaults").Chance(isCostly ? 0.02 : 0.125))
            plan = WithDefaults(plan);
        // Nodes that may join are there only where the ring changes.
        return !plan.Faults.Contains(ChangedRing.FaultName)
            ? plan
            : plan with { Spares = [.. Enumerable.Range(nodes + 1, changes.Next(1, 4)).Select(i => new RingMember($"n{i}", changes.Next(1, 3), $"zone-{i % zones}"))] };
    }

    private static SimulationPlan WithDefaults(SimulationPlan plan)
    {
        var node = new KvNodeOptions { Members = plan.NodeOptions.Members, Merges = plan.NodeOptions.Merges };
        var ring = new HashRing(node.Members, node.Ring);
        // With the default times, a node needs a minute to warm up, fall ill and return. The run gets no more operations or faults.
        var stretch = plan.Faults.Contains(SickDisk.FaultName) ? 3 : 1;
        return plan with
        {
            HasDefaults = true,
            ForgetsSoon = false,
            NodeOptions = node,
            Ring = ring,
            Store = new(),
            SafetyTime = plan.SafetyTime * stretch,
            ThinkTime = plan.ThinkTime * stretch,
            FaultInterval = plan.FaultInterval * stretch,
        };
    }

    /// <summary>A bucket with one replica promises nothing if that is lost, or if a node takes itself for it.</summary>
    private static SimulationPlan WithRaises(SimulationPlan plan, SimulationOptions options)
    {
        var random = Randomness.Stream(plan.Seed, "first n");
        var needsTwo = plan.VictimStaysDead || plan.Faults.Overlaps(FaultCatalog.Destructive) || plan.Faults.Contains(StaleRing.FaultName);
        var (hasTransactions, node) = (random.Chance(0.3) || options.Backups, plan.NodeOptions);
        node = node with { Ring = node.Ring with { KeyRanges = 8 } };
        return plan with
        {
            NodeOptions = node,
            Ring = new HashRing(node.Members, node.Ring),
            SafetyTime = plan.SafetyTime * 0.6,
            Operations = Chosen(options.Operations, 80),
            ThinkTime = plan.SafetyTime * 0.6 / 80,
            FirstN = random.Next(needsTwo ? 2 : 1, Math.Min(plan.Ring.Members.Length, needsTwo ? 4 : 3)),
            Buckets = plan.Buckets.Clear(),
            DataClients = 0,
            Clients = Chosen(options.Clients, 3),
            RegisterClients = hasTransactions ? 0 : Chosen(options.Clients, 3),
            HasTransactions = hasTransactions,
        };
    }

    /// <summary>
    /// These runs have a plain bucket too, which needs its syncs and close clocks. Some have little room for the history.
    /// </summary>
    private static SimulationPlan WithBackups(SimulationPlan plan, SimulationOptions options)
    {
        var (only, isTight) = (OnlyLinearizable(plan, options), Randomness.Stream(plan.Seed, "history").Chance(0.2));
        var changes = isTight ? plan.NodeOptions.Changes with { MaxBackupBytes = 4_096 } : plan.NodeOptions.Changes;
        return only with
        {
            HasTransactions = true,
            RegisterClients = 0,
            NodeOptions = only.NodeOptions with { Reaping = plan.NodeOptions.Reaping, Changes = changes },
            MaxClockOffset = plan.MaxClockOffset,
            HasOwnClocks = plan.HasOwnClocks,
            Store = plan.Store,
        };
    }

    /// <summary>Beside the clients of partitions, those of single keys or of transactions work in buckets that have partitions.</summary>
    private static SimulationPlan WithPartitions(SimulationPlan plan, SimulationOptions options)
    {
        var random = Randomness.Stream(plan.Seed, "partitioned");
        var (isStrong, hasTransactions) = (random.Chance(0.4), random.Chance(0.3));
        return (isStrong ? WithBackups(plan, options) : OnlyLinearizable(plan, options)) with
        {
            HasPartitions = true,
            HasStrongPartitions = isStrong,
            HasTransactions = hasTransactions,
            RegisterClients = hasTransactions ? 0 : 2,
        };
    }

    /// <summary>They repeat requests much later, so nodes must not forget ids.</summary>
    private static SimulationPlan AddRegisterClients(SimulationPlan plan, SimulationOptions options) =>
        options.Linearizable is null && !plan.ForgetsSoon && Randomness.Stream(plan.Seed, "linearizable").Chance(0.5)
            ? plan with { RegisterClients = 2 }
            : plan;

    /// <summary>Takes away what plain buckets rely on and consensus must not: close clocks, syncs, and patience before reaping.</summary>
    private static SimulationPlan OnlyLinearizable(SimulationPlan plan, SimulationOptions options)
    {
        var (random, node) = (Randomness.Stream(plan.Seed, "linearizable"), plan.NodeOptions);
        node = node with
        {
            Ring = node.Ring with { KeyRanges = 8 },
            Reaping = node.Reaping with { ConfirmedFor = TimeSpan.FromSeconds(1) },
        };
        var (clients, operations) = (Chosen(options.Clients, random.Next(3, 7)), random.Next(60, 121));
        return plan with
        {
            // Half as long with as many faults, so that a thousand runs take minutes.
            SafetyTime = plan.SafetyTime / 2,
            FaultInterval = plan.FaultInterval / 2,
            Clients = clients,
            Operations = Chosen(options.Operations, operations),
            ThinkTime = plan.SafetyTime / 2 / Math.Max(operations, options.Operations ?? 0),
            NodeOptions = node,
            Ring = new HashRing(node.Members, node.Ring),
            Buckets = plan.Buckets.Clear(),
            DataClients = 0,
            RegisterClients = clients,
            MaxClockOffset = TimeSpan.FromSeconds(random.Pick([4, 120])),
            HasOwnClocks = plan.Faults.Contains(ClockOffset.FaultName) && !plan.Faults.Contains(WrongClock.FaultName),
            Store = random.Chance(0.25) ? plan.Store with { Fsync = FsyncPolicy.Never } : plan.Store,
        };
    }

    /// <summary>Ids are remembered by the clocks: these must not differ by more than that.</summary>
    private static SimulationPlan ChooseForgetting(SimulationPlan plan) =>
        plan.DataClients > 0 && !plan.Faults.Contains(ClockOffset.FaultName) && Randomness.Stream(plan.Seed, "remember").Chance(0.6)
            ? plan with { ForgetsSoon = true, NodeOptions = Forgetful(plan.NodeOptions) }
            : plan;

    /// <summary>Requests end soon, so that ids need not be remembered for long.</summary>
    private static KvNodeOptions Forgetful(KvNodeOptions options) => options with
    {
        Coordination = options.Coordination with
        {
            ReplicaTimeout = TimeSpan.FromMilliseconds(100),
            RequestTimeout = TimeSpan.FromSeconds(1),
            MaxRequestTimeout = TimeSpan.FromSeconds(1),
        },
        Versioning = options.Versioning with { MaxClockDrift = TimeSpan.FromSeconds(1) },
        DataTypes = new DataTypeOptions { Remember = TimeSpan.FromSeconds(3) },
    };

    /// <summary>
    /// Those that were asked for; else few, many or all kinds, so that mechanisms meet faults alone, in pairs, and all at once. Some runs
    /// have only faults that lose nothing: there hold promises that a loss excuses.
    /// </summary>
    private static ImmutableSortedSet<string> ChooseFaults(Random random, SimulationOptions options)
    {
        var (share, losesNothing) = (random.Pick([0.15, 0.4, 0.67, 1]), random.Chance(0.2));
        var ofIndex = Randomness.Stream(options.Seed, "index faults");
        var chosen = FaultCatalog.All.Where(static fault => fault.Name != WrongClock.FaultName)
            .Where(fault => (fault switch
            {
                WrongIndex or DamagedIndex => ofIndex,
                Snapshot or Stranger or WrongSetting or SickDisk or Stutter or Drain => Randomness.Stream(options.Seed, fault.Name),
                _ => random,
            }).Chance(share))
            .Where(fault => (fault.LosesNothing || !losesNothing) && !(options.FixedRing && fault.Name == ChangedRing.FaultName))
            .Select(static fault => fault.Name).ToImmutableSortedSet(StringComparer.Ordinal);
        if (options.WrongClock || Randomness.Stream(options.Seed, "wrong clock").Chance(0.5)) chosen = chosen.Add(WrongClock.FaultName);
        return (options.WrongClock ? options.Faults?.Add(WrongClock.FaultName) : options.Faults) ?? chosen;
    }

    /// <summary>Mostly none, else one that ends within the run.</summary>
    private static TimeSpan? CreateTtl(Random random) => random.Pick([null, null, TimeSpan.FromSeconds(2), (TimeSpan?)TimeSpan.FromSeconds(20)]);

    private static int Chosen(int? asked, int drawn) => asked ?? drawn;

    private static ImmutableSortedDictionary<string, BucketProperties> CreateBuckets(Random random, int nodes, TimeSpan? ttl)
    {
        var buckets = ImmutableSortedDictionary.CreateBuilder<string, BucketProperties>(StringComparer.Ordinal);
        buckets.Add("plain", new BucketProperties(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual));
        buckets.Add("strong", new BucketProperties(3, Count(random.Next(2, 4)), QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Strong));
        buckets.Add("last", new BucketProperties(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.LastWriteWins, Consistency.Eventual));
        buckets.Add("strong-last", buckets["last"] with { Consistency = Consistency.Strong });
        var n = random.Next(1, Math.Min(nodes, 5) + 1);
        buckets.Add("odd", new BucketProperties(
            n, Count(random.Next(1, n + 1)), Count(random.Next(1, n + 1)), random.Pick([ConflictPolicy.Siblings, ConflictPolicy.LastWriteWins]), Consistency.Eventual, ttl));
        return buckets.ToImmutable();

        static QuorumSize Count(int count) => new(QuorumKind.Count, count);
    }
}
