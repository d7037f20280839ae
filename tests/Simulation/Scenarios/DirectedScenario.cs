using OrleansKv.Hosting;
using OrleansKv.Simulation.Month;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.Sickness;
using OrleansKv.Storage.Log;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Fixed steps into a trap. The seed still decides the timing, and all checks judge the history.</summary>
/// <param name="Name">Its name on the command line, and in reports of its own expectations.</param>
/// <param name="RunAsync">The steps.</param>
/// <param name="Finds">The planted bugs that it finds.</param>
internal sealed record DirectedScenario(string Name, Func<Stage, Task> RunAsync, params ImmutableArray<string> Finds)
{
    public static ImmutableArray<DirectedScenario> All { get; } =
    [
        ThirtyDays.Scenario,
        OrderlyRestarts.Scenario,
        OrderlyRestarts.Handovers,
        OrderlyRestarts.NextMinter,
        RaiseScenarios.Scenario,
        LateMintScenarios.Scenario,
        LateMintScenarios.Refused,
        OldCopyScenarios.Scenario,
        new("read-fences", stage => RoundScenarios.FenceAsync(stage, Stage.Read), PlantedBug.ReadSkipsAccept),
        new("read-finishes", stage => RoundScenarios.FinishAsync(stage, Stage.Read),
            PlantedBug.ReadSkipsAccept, PlantedBug.UnknownCalledNotDone),
        new("condition-fences", stage => RoundScenarios.FenceAsync(stage, Stage.Put("never") with { IfRevision = 1 }),
            PlantedBug.ConditionSkipsAccept),
        new("condition-finishes", stage => RoundScenarios.FinishAsync(stage, Stage.Put("never") with { IfAbsent = true }),
            PlantedBug.ConditionSkipsAccept),
        new("same-value", RoundScenarios.SameValueAsync, PlantedBug.ReadByHash, PlantedBug.ReadNotConfirmed),
        new("fast-clock", RoundScenarios.FastClockAsync, PlantedBug.ExpiryNotAgreed) { HasOwnClocks = true },
        new("old-repeats", RoundScenarios.OldRepeatsAsync, PlantedBug.AnswerPagesIgnored),
        new("three-proposers", RoundScenarios.ThreeProposersAsync,
            PlantedBug.NoBackOff, PlantedBug.BallotAlwaysStale, PlantedBug.RetryAppliedTwice) { Nodes = 5 },
        new("failover", RoundScenarios.FailoverAsync),
        new("missing-keys", RoundScenarios.MissingKeysAsync, PlantedBug.MissingKeyStored),
        new("new-term", RoundScenarios.NewTermAsync, PlantedBug.PromiseRewritesValue),
        new("lost-disk", DiskScenarios.LostAsync, PlantedBug.LostDiskVotes),
        new("damaged-disk", DiskScenarios.DamagedAsync, PlantedBug.DamagedDiskVotes),
        new("restored-disk", DiskScenarios.RestoredAsync, PlantedBug.RestoredDiskVotes),
        new("restored-after-reaping", DiskScenarios.RestoredAfterReapingAsync, PlantedBug.OldDiskRevivesKey),
        new("power-loss", DiskScenarios.PowerLossAsync, PlantedBug.VoteNotSynced) { Fsync = FsyncPolicy.Never },
        new("stale-index", IndexScenarios.StaleAsync, PlantedBug.StaleIndexAccepted),
        new("index-ahead", IndexScenarios.AheadAsync, PlantedBug.IndexAheadAccepted),
        new("busy-move", CopyScenarios.BusyMoveAsync, PlantedBug.NoJointQuorum, PlantedBug.HandOverIgnoresBallots) { Spares = 3 },
        new("idle-move", CopyScenarios.IdleMoveAsync, PlantedBug.PromisesStayBehind) { Spares = 3, HasOwnClocks = true },
        new("stale-replica", CopyScenarios.StaleReplicaAsync, PlantedBug.RepairIgnoresBallots, PlantedBug.HigherBallotReplaced),
        new("old-backup", CopyScenarios.OldBackupAsync, PlantedBug.RestoreIgnoresBallots),
        new("late-messages", CopyScenarios.LateMessagesAsync, PlantedBug.NoBallotFloor, PlantedBug.LateRepairTaken),
        new("repeat-after-grace", CopyScenarios.RepeatAfterGraceAsync),
        new("fast-reaper", ReapScenarios.FastReaperAsync, PlantedBug.ReapedByOwnClock) { HasOwnClocks = true },
        new("deleted-key", ReapScenarios.DeletedKeyAsync, PlantedBug.ReapedWithoutGrace),
        new("stalled-move", ReapScenarios.StalledMoveAsync, PlantedBug.ReapedDuringMove) { Spares = 1 },
        new("copied-back", ReapScenarios.CopiedBackAsync, PlantedBug.ReapedWhileCopied) { HasOwnClocks = true },
        new("clock-jumps", ClockScenarios.JumpsAsync, PlantedBug.OwnClockWins),
        new("two-clocks", ClockScenarios.JumpsAsync) { Nodes = 2 },
        new("clock-reboots", ClockScenarios.RebootsAsync),
        new("lonely-clock", ClockScenarios.LonelyStartAsync, PlantedBug.UncheckedClockExpires, PlantedBug.TimestampsStayAhead),
        new("missed-deletion", DeletionScenarios.MissedAsync, PlantedBug.DeletionSkipsAbsent),
        new("repeated-removal", DeletionScenarios.RepeatedRemovalAsync, PlantedBug.RemovalNotRepeated),
        new("removed-share", DeletionScenarios.RemovedShareAsync, PlantedBug.FirstCellNotTold),
        new("old-ring", RingScenarios.OldRingAsync, PlantedBug.StaleRingAccepted) { Nodes = 5 },
        new("unaware-nodes", CreationScenarios.UnawareNodesAsync, PlantedBug.CreatedByMajority) { Nodes = 5 },
        new("creation-race", CreationScenarios.RaceAsync, PlantedBug.ReservationIgnored),
        .. FastPathScenarios.All,
        .. CatalogScenarios.All,
        .. WitnessScenarios.All,
        .. IsolationScenarios.All,
        .. SnapshotScenarios.All,
        .. OperatorScenarios.All,
        .. RecoveryScenarios.All,
        .. ParallelCommitScenarios.All,
        .. UnlockedReadScenarios.All,
        .. PreparedScenarios.All,
        .. ObserverScenarios.All,
        .. CutScenarios.All,
        .. SicknessScenarios.All,
    ];

    /// <summary>The members, and the bucket's N.</summary>
    public int Nodes { get; init; } = 3;

    public int Spares { get; init; }

    /// <inheritdoc cref="SimulationPlan.HasOwnClocks"/>
    public bool HasOwnClocks { get; init; }

    public FsyncPolicy Fsync { get; init; } = FsyncPolicy.Always;

    /// <summary>The virtual time that it may take, if that is more than a few minutes.</summary>
    public TimeSpan? Length { get; init; }

    /// <summary>Changes the settings that scenarios share.</summary>
    public Func<SimulationPlan, SimulationPlan> Adjust { get; init; } = static plan => plan;

    public static DirectedScenario? Named(string? name) => name is null ? null : All.Single(scenario => scenario.Name == name);

    public static DirectedScenario? Finding(string? bug) => All.FirstOrDefault(scenario => bug is not null && scenario.Finds.Contains(bug));

    /// <summary>The default settings, with faster background work and without a cache.</summary>
    public SimulationPlan PlanFor(ulong seed)
    {
        RingMember[] all = [.. Enumerable.Range(1, Nodes + Spares).Select(static i => new RingMember($"n{i}"))];
        var second = TimeSpan.FromSeconds(1);
        var options = new KvNodeOptions
        {
            Members = [.. all[..Nodes]],
            Ring = new() { KeyRanges = 8, TokensPerWeight = 16 },
            AntiEntropy = new() { Interval = 4 * second },
            Handoff = new() { MaxAge = 4 * second, DropDelay = second },
            Reaping = new() { Grace = 5 * second, ConfirmedFor = second, Interval = second },
        };
        return Adjust(SimulationPlan.Create(new SimulationOptions { Seed = seed, Faults = [], Linearizable = true, Defaults = false }) with
        {
            NodeOptions = options,
            Ring = new HashRing(options.Members, options.Ring),
            Spares = [.. all[Nodes..]],
            Store = new LogStoreOptions { Fsync = Fsync, CacheBytes = 0, SegmentBytes = 256 * 1_024 },
            IndexTime = TimeSpan.FromMilliseconds(0.1),
            RegisterClients = 0,
            HasOwnClocks = HasOwnClocks,
            ValueBytesPerSecond = null,
        });
    }
}
