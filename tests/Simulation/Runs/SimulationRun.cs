using System.Diagnostics;
using OrleansKv.Simulation.Backups;
using OrleansKv.Simulation.Catalog;
using OrleansKv.Simulation.Changes;
using OrleansKv.Simulation.Checks;
using OrleansKv.Simulation.Deletions;
using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.Partitions;
using OrleansKv.Simulation.Raises;
using OrleansKv.Simulation.Replication;
using OrleansKv.Simulation.Scenarios;
using OrleansKv.Simulation.Sickness;
using OrleansKv.Simulation.Transactions;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Runs;

/// <summary>One simulation from its seed to its verdict, on the calling thread, which must have no synchronization context.</summary>
internal sealed class SimulationRun
{
    private static readonly TimeSpan BootLimit = TimeSpan.FromMinutes(1);

    /// <summary>What clients that were at work when the faults stopped have for their last operations, and rest takes at most.</summary>
    private static readonly TimeSpan LivenessLimit = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan RestTime = TimeSpan.FromSeconds(31);

    /// <summary>Runs without the usual plain clients rest for less, and leave the count of timers to the mixed runs.</summary>
    private static readonly TimeSpan ReapTime = TimeSpan.FromSeconds(5);

    private const int BeliefLooks = 5;
    private static readonly TimeSpan BetweenLooks = TimeSpan.FromSeconds(1);

    private const int TimerCounts = 20;
    private static readonly TimeSpan BetweenTimerCounts = TimeSpan.FromMilliseconds(70);

    private readonly SimulationOptions _options;
    private readonly SimulatedWorld _world;
    private readonly RegisterWorkload _registers;
    private readonly DeletionWorkload _deletions;
    private readonly Conditions _conditions;
    private readonly MirrorWorkload? _mirrors;
    private readonly CatalogWorkload? _catalog;
    private readonly TransactionWorkload? _transactions;
    private readonly RaiseWorkload? _raises;
    private readonly BackupWorkload? _backups;
    private readonly PartitionWorkload? _partitions;
    private readonly List<Task> _tasks = [];
    private ImmutableArray<SimulatedClient> _clients;

    private SimulationRun(SimulationOptions options, Action<string>? sink)
    {
        _options = options;
        _world = new SimulatedWorld(
            DirectedScenario.Named(options.Scenario)?.PlanFor(options.Seed) ?? SimulationPlan.Create(options), sink);
        _registers = new RegisterWorkload(_world);
        _deletions = new DeletionWorkload(_world);
        _conditions = new Conditions(_world);
        if (options.Raises) _raises = new RaiseWorkload(_world);
        if (options.Backups) _backups = new BackupWorkload(_world);
        if (options.Partitions) _partitions = new PartitionWorkload(_world);
        if (_world.Plan.HasTransactions) _transactions = new TransactionWorkload(_world, options.Collections);
        else if (options.Changes ?? (options is { Linearizable: null, Partitions: false }
            && Randomness.Stream(options.Seed, "feeds").Chance(0.5)))
            _mirrors = new MirrorWorkload(_world);
        if (options is { Linearizable: null, Scenario: null, Transactions: false, Raises: false, Backups: false, Partitions: false })
            _catalog = new CatalogWorkload(_world);
        _catalog?.Configure();
    }

    /// <param name="options">The seed, and what is not left to it.</param>
    /// <param name="sink">Takes the lines of the trace; null: only its hash is computed.</param>
    public static SimulationResult Execute(SimulationOptions options, Action<string>? sink = null)
    {
        PlantedBug.Plant(options.PlantedBug);
        var broken = new SortedSet<string>(StringComparer.Ordinal);
        Invariants.Observer = invariant => broken.Add(invariant);
        try
        {
            var result = options.Replication ? ReplicationRun.Execute(options, sink) : new SimulationRun(options, sink).Execute();
            // A planted bug must be found by what clients can see, which is what proves the checks.
            if (options.PlantedBug is not null) return result;
            var violations = broken.Select(invariant => new Violation("invariant", result.VirtualTime, invariant));
            return result with { Violations = result.Violations.AddRange(violations) };
        }
        finally
        {
            Invariants.Observer = null;
            PlantedBug.Plant(null);
        }
    }

    private SimulationResult Execute()
    {
        var started = Stopwatch.GetTimestamp();
        var violations = ImmutableArray<Violation>.Empty;
        try
        {
            Await(BootAsync, BootLimit, "the cluster starts");
            if (DirectedScenario.Named(_options.Scenario) is { } scenario) violations = Run(scenario);
            else RunAtRandom();
            _world.RecordClocks();
            violations = [.. violations, .. CheckCatalog.Judge(_world.History)];
        }
        catch (SimulationStalledException stalled)
        {
            // What was recorded until then may say why. Without the clocks' errors, right expiries would be reported as wrong.
            _world.RecordClocks();
            _world.History.NeverRested = true;
            violations = [.. CheckCatalog.Judge(_world.History), new Violation("liveness", _world.Now, stalled.Message)];
        }
        catch (Exception exception)
        {
            // A mistake of the simulator, or of a node where nothing may throw: it has a seed like any other failure.
            violations = [new Violation("no-exception", _world.Now, exception.ToString())];
        }
        return Result(violations, Stopwatch.GetElapsedTime(started));
    }

    private ImmutableArray<Violation> Run(DirectedScenario scenario)
    {
        _world.History.NeverRested = true;
        var stage = new Stage(_world, scenario);
        Await(stage.RunAsync, scenario.Length ?? LivenessLimit, "the scenario comes to its end");
        return [.. stage.Violations];
    }

    private void RunAtRandom()
    {
        Await(_deletions.CreateAsync, BootLimit, "the buckets for deletions are made");
        if (_mirrors is not null) Await(_mirrors.CreateAsync, BootLimit, "the feeds are switched on");
        if (_raises is not null) Await(_raises.CreateAsync, BootLimit, "the buckets for raises are made");
        if (_backups is not null) Await(_backups.CreateAsync, BootLimit, "the buckets for backups are made");
        if (_partitions is not null) Await(_partitions.CreateAsync, BootLimit, "the buckets with partitions are made");
        RunSafetyPhase();
        RunLivenessPhase();
        RecordBeliefs();
        if (!_world.Plan.Buckets.IsEmpty) _world.History.TimersAtRest = CountTimersAtRest();
        if (_raises is not null) Await(_raises.ReadAllAsync, LivenessLimit, "every key of a raised bucket can be read");
        if (_partitions is not null) Await(_partitions.AwaitSweepAsync, LivenessLimit, "every trim is swept");
        if (_catalog is not null) Await(_catalog.FinishAsync, LivenessLimit, "changed buckets can be read, and the catalog can change");
        if (_world.Plan.DataClients > 0) Await(new ExpiryClients(_world).ReadAllAsync, LivenessLimit, "expired values are read");
        Await(_registers.ReadAllAsync, LivenessLimit, "every linearizable key can be read after the reaping");
        Await(_deletions.FinishAsync, LivenessLimit, "every living node finishes the deletions");
        if (_mirrors is not null) Await(_mirrors.FinishAsync, LivenessLimit, "every mirror comes to the end of its feed");
        Await(_registers.WriteAllAsync, LivenessLimit, "every linearizable key can be written");
        Await(_conditions.AwaitHealthAsync, LivenessLimit, "every sick node takes its roles back");
    }

    private async Task BootAsync()
    {
        await Task.WhenAll(_world.Nodes.Select(static node => node.StartAsync()));
        foreach (var (name, bucket) in _world.Plan.Buckets.Concat(_world.Plan.DataBuckets).Concat(ExpiryClients.BucketsOf(_world.Plan)))
        {
            var node = _world.Nodes[0];
            var result = await node.Process!.Run(() => node.Coordinator.PutBucketAsync(name, bucket, CancellationToken.None).AsTask());
            if (result.Error is { } error) throw new SimulationStalledException($"bucket {name} could not be made: {error}");
        }
        if (_world.Plan.RegisterClients > 0) await _registers.CreateAsync();
        if (_transactions is not null) await _transactions.CreateAsync();
    }

    /// <summary>Clients at work while everything may fail.</summary>
    private void RunSafetyPhase()
    {
        _world.Start();
        var faults = FaultCatalog.All.Where(fault => _world.Plan.Faults.Contains(fault.Name)).ToList();
        foreach (var fault in faults) _tasks.Add(_world.Outside.Run(() => fault.RunAsync(new FaultContext(_world, fault))));
        _tasks.Add(_world.Outside.Run(() => _conditions.WatchAsync(() => _world.IsSafetyOver)));
        var plainClients = _world.Plan.Buckets.IsEmpty ? 0 : _world.Plan.Clients;
        _clients = [.. Enumerable.Range(1, plainClients).Select(i => new SimulatedClient(_world, SimulatedClient.NameOf(i)))];
        foreach (var client in _clients) _tasks.Add(_world.Outside.Run(() => WorkAsync(client)));
        if (_world.Plan.DataClients > 0) _tasks.Add(_world.Outside.Run(() => new DataClients(_world).RunAsync()));
        if (_world.Plan.DataClients > 0) _tasks.Add(_world.Outside.Run(new ExpiryClients(_world).RunAsync));
        if (_world.Plan.RegisterClients > 0) _tasks.Add(_world.Outside.Run(_registers.RunAsync));
        if (plainClients > 0 && Lister.TakesPart(_world.Plan)) _tasks.Add(_world.Outside.Run(() => new Lister(_world).RunAsync()));
        _tasks.Add(_world.Outside.Run(_deletions.RunAsync));
        if (_mirrors is not null) _tasks.Add(_world.Outside.Run(_mirrors.RunAsync));
        if (_catalog is not null) _tasks.Add(_world.Outside.Run(_catalog.RunAsync));
        if (_transactions is not null) _tasks.Add(_world.Outside.Run(_transactions.RunAsync));
        if (_raises is not null) _tasks.Add(_world.Outside.Run(_raises.RunAsync));
        if (_backups is not null) _tasks.Add(_world.Outside.Run(_backups.RunAsync));
        if (_partitions is not null) _tasks.Add(_world.Outside.Run(_partitions.RunAsync));
        _world.Loop.RunUntil(() => _world.IsSafetyOver, TimeSpan.MaxValue);
    }

    private async Task WorkAsync(SimulatedClient client)
    {
        var workload = client.Random.Pick(WorkloadCatalog.All);
        while (client.Started < _world.Plan.Operations && !_world.IsSafetyOver)
        {
            await workload.StepAsync(client);
            await _world.DelayAsync(client.Random.Exponential(_world.Plan.ThinkTime));
        }
    }

    /// <summary>Faults stop, or stay as they are for good where a quorum lives without: all must serve again and come to agree.</summary>
    private void RunLivenessPhase()
    {
        _world.History.Healed = _world.Now;
        // Before every key is read at once.
        _world.History.PeakReady = _world.Loop.PeakReady;
        _world.Heal();
        Await(() => Task.WhenAll(_tasks), LivenessLimit, "clients and faults come to their end");
        Await(_world.RestoreAsync, LivenessLimit, "every node that shall live is up");
        Await(_world.SettleRingAsync, LivenessLimit, "every change of the ring comes to its end");
        if (_raises is not null) Await(_raises.StopAsync, LivenessLimit, "the clients of raised buckets come to their end");
        if (_transactions is not null) Await(_transactions.FinishAsync, LivenessLimit, "a transaction commits on every key");
        if (_backups is not null) Await(_backups.FinishAsync, LivenessLimit, "a backup and an increment succeed");
        if (_partitions is not null) Await(_partitions.FinishAsync, LivenessLimit, "every partition takes an append, and can be read");
        Await(_registers.ReadAllAsync, LivenessLimit, "every linearizable key can be read");
        if (!_clients.IsEmpty) Await(() => new FinalReads(_world, _clients).RunAsync(), LivenessLimit, "every key can be read and written");
        Await(() => new FinalData(_world).RunAsync(), LivenessLimit, "every value that merges by itself can be read");
        // Calls that the network lost are forgotten when the engine's own time-out comes: after that only periodic timers are left.
        Await(() => _world.DelayAsync(_world.Plan.Buckets.IsEmpty ? ReapTime : RestTime), LivenessLimit, "rest");
    }

    /// <summary>Impatient nodes suspect others for a moment now and then: what is wrong must stay so.</summary>
    private void RecordBeliefs()
    {
        for (var look = 0; look < BeliefLooks; look++)
        {
            if (look > 0) Await(() => _world.DelayAsync(BetweenLooks), LivenessLimit, "rest");
            _world.RecordBeliefs();
            if (_world.History.Beliefs.All(belief => belief.Status == MembershipAgrees.TruthOf(_world.History, belief.Node))) return;
        }
    }

    /// <summary>
    /// Repair and reaping go on at rest, and set timers while their calls are under way. A timer that was left behind is in every
    /// count, so the lowest count holds.
    /// </summary>
    private int CountTimersAtRest()
    {
        var lowest = _world.Loop.LiveTimers;
        for (var count = 1; count < TimerCounts; count++)
        {
            Await(() => _world.DelayAsync(BetweenTimerCounts), LivenessLimit, "rest");
            lowest = Math.Min(lowest, _world.Loop.LiveTimers);
        }
        return lowest;
    }

    private void Await(Func<Task> run, TimeSpan limit, string what)
    {
        var task = _world.Outside.Run(run);
        var end = _world.Now + limit;
        if (!_world.Loop.RunUntil(() => task.IsCompleted, end)) throw new SimulationStalledException($"Not within {limit}: {what}.");
        task.GetAwaiter().GetResult();
    }

    private SimulationResult Result(ImmutableArray<Violation> violations, TimeSpan realTime) => new()
    {
        Options = _options,
        Plan = _world.Plan,
        Violations = violations,
        TraceHash = _world.Trace.Hash,
        VirtualTime = _world.Now,
        RealTime = realTime,
        Steps = _world.Loop.Steps,
        Messages = _world.Network.Messages,
        Operations = _world.History.Operations.Count + _world.History.Registers.Count + _world.History.Transactions.Count,
        Acknowledged = _world.History.Operations.Count(static operation => operation.Outcome == OperationOutcome.Ok)
            + _world.History.Registers.Count(static call => call.Answers.Any())
            + _world.History.Transactions.Count(static transaction => transaction.Answers.Any()),
        Commits = _world.History.Transactions.Count(each => each.IsCommitAcrossKeys && each.Result.End < _world.SafetyEnd),
        LinearizableCalls = _world.History.LinearizableCalls().Count(static call => call.Answers.Any()),
        Handovers = _conditions.Handovers.Count(static handover => !handover.Condition.IsDrained),
        Returns = _conditions.Returns,
        Raises = _raises?.EndedEarly ?? 0,
        Pages = _world.History.Partitions.Pages.Count(page => page.End < _world.SafetyEnd),
        Appends = _world.History.Partitions.Writes.Count(write => write.Keys is null && write.End < _world.SafetyEnd),
        RestorePoints = _backups?.Points ?? 0,
        Faults = _world.History.Faults.GroupBy(static fault => fault.Kind)
            .ToImmutableSortedDictionary(static kind => kind.Key, static kind => kind.Count(), StringComparer.Ordinal),
        Checks = CheckCatalog.All.Length - SwitchedOff.Reasons.Count,
    };
}
