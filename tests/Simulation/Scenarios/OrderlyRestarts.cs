using OrleansKv.Redis;
using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.Sickness;
using OrleansKv.Simulation.World;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Restarts, ring changes and handovers with the default settings, under clients that count. No client may notice them.</summary>
internal sealed class OrderlyRestarts(Stage stage)
{
    private const int Rivals = 3;

    private static readonly BucketProperties Plain =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);

    private readonly SimulatedWorld _world = stage.World;
    private readonly Random _random = Randomness.Stream(stage.World.Plan.Seed, "restarts");
    private readonly Dictionary<ObjectKey, long> _counts = [];

    /// <summary>The nodes that get requests, and the node of each request under way. A front door drains those at a stop.</summary>
    private readonly List<SimulatedNode> _open = [.. stage.World.Nodes.Take(3)], _busy = [];
    private bool _isOver, _isCalm;

    public static DirectedScenario Scenario { get; } = new(
        "orderly-restarts", static stage => new OrderlyRestarts(stage).RunAsync(static self => self.MaintainAsync()),
        PlantedBug.NoMintLock, PlantedBug.NoResignation)
    {
        Spares = 2,
        Adjust = static plan => plan with { NodeOptions = new() { Members = plan.NodeOptions.Members, Ring = plan.NodeOptions.Ring } },
    };

    public static DirectedScenario Handovers { get; } = Scenario with
    {
        Name = "orderly-handovers",
        RunAsync = static stage => new OrderlyRestarts(stage).RunAsync(static self => self.HandOverAsync()),
        Finds = [PlantedBug.NoMintLock],
        Spares = 0,
    };

    /// <summary>A coordinator's read has missed the last version of the former minter. Few restarts have that race.</summary>
    public static DirectedScenario NextMinter { get; } = new("next-minter", CreateTwiceAsync, PlantedBug.MinterNotCaughtUp);

    private static async Task CreateTwiceAsync(Stage stage)
    {
        await stage.PauseRepairAsync();
        var (key, world) = (new ObjectKey("created", "key"), stage.World);
        var range = KeySpace.RangeOf(key.Bucket, key.Key, world.Ring.KeyRanges);
        stage.Expect(await CreateAsync(stage.A) == WriteStatus.Stored, "the first minter refused");
        stage.Expect(await CreateAsync(stage.B) == WriteStatus.PreconditionFailed, "two minters have created one key");

        async Task<WriteStatus> CreateAsync(SimulatedNode minter)
        {
            var command = new WriteCommand(
                key, ValueChecksum.Create([1], null), CausalContext.Empty, ConflictPolicy.Siblings, new(MustBeAbsent: true, []),
                Known: VersionSet.Empty, world.Ring.VersionOf(range), DateTimeOffset.MaxValue);
            return (await minter.Process!.Run(() => minter.Replica(range).WriteAsync(command).AsTask())).Status;
        }
    }

    private async Task RunAsync(Func<OrderlyRestarts, Task> steps)
    {
        List<Task> clients = [];
        await AddAsync("swapped", Plain, SwapAsync, keys: 2);
        await AddAsync("swapped-strong", Plain with { Consistency = Consistency.Strong }, SwapAsync);
        await AddAsync("swapped-lww", Plain with { Conflict = ConflictPolicy.LastWriteWins }, SwapAsync);
        await AddAsync("counted", Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Counter }, IncrementAsync);
        await AddAsync("commanded", RegisterSender.Properties(3), CommandAsync);

        await steps(this);
        _isOver = true;
        await Task.WhenAll(clients);
        foreach (var (key, count) in _counts)
        {
            var (found, _) = await ReadAsync(key);
            stage.Expect(found == count, $"{key.Bucket}/{key.Key} counts {found} after {count} updates");
        }

        async Task AddAsync(string bucket, BucketProperties properties, Func<ObjectKey, Task<bool>> count, int keys = 1)
        {
            await CallAsync(node => node.Coordinator.PutBucketAsync(bucket, properties, default), static result => result.Error);
            // Messages take long enough to overtake each other.
            _world.Network.Jitter = TimeSpan.FromMilliseconds(20);
            for (var i = 0; i < keys * Rivals; i++) clients.Add(WorkAsync((bucket, $"{_world.Plan.Seed}-{i % keys}"), count));
        }
    }

    private async Task WorkAsync(ObjectKey key, Func<ObjectKey, Task<bool>> count)
    {
        _counts.TryAdd(key, 0);
        while (!_isOver && stage.Violations.Count == 0)
        {
            if (await count(key)) _counts[key]++;
            // Full speed costs much real time, so it is kept for the moments in which roles move.
            for (var i = 0; i < 10 && _isCalm; i++) await stage.PassAsync(0.1);
        }
    }

    private async Task MaintainAsync()
    {
        await RestartAllAsync();
        await ChangeRingAsync(new(RingChangeKind.Join, "n4"), new(RingChangeKind.Join, "n5"));
        _open.AddRange(_world.Nodes.Skip(3));
        await RestartAllAsync();
        await ChangeRingAsync(new RingChange(RingChangeKind.Leave, "n1"));
    }

    /// <summary>Drains each node alone, and then all together. Then each one's disk is slow until the node has handed over.</summary>
    private async Task HandOverAsync()
    {
        foreach (var nodes in _open.Chunk(1).Append([.. _open]))
        {
            foreach (var node in nodes) await DrainAsync(node, isDrained: true);
            foreach (var node in nodes) await DrainAsync(node, isDrained: false);
        }

        await WaitCalmlyAsync(stage.PassAsync(10));
        foreach (var node in _open)
        {
            node.Disk.Writes.Delay = TimeSpan.FromMilliseconds(150);
            // The clients stop at the first violation, and an idle disk is never called slow.
            await stage.UntilAsync(() => Conditions.Of(node, node) is { Handover: > 0 } || stage.Violations.Count > 0);
            node.Disk.Writes.Heal();
            await WaitCalmlyAsync(stage.PassAsync(19));
            await stage.UntilAsync(() => _open.TrueForAll(other => Conditions.Of(node, other) is null));
        }

        await stage.PassAsync(1);
    }

    private async Task DrainAsync(SimulatedNode node, bool isDrained)
    {
        var outcome = await Drain.SetAsync(_random.Pick(_open), node.Name, isDrained);
        stage.Expect(outcome == DrainOutcome.Done, $"the {(isDrained ? "drain" : "undo")} of {node.Name} ended with '{outcome}'");
        await stage.PassAsync(_random.NextDouble());
    }

    /// <summary>Each node stops as soon as the one before it has started.</summary>
    private async Task RestartAllAsync()
    {
        foreach (var node in _open.ToList())
        {
            _open.Remove(node);
            while (_busy.Contains(node)) await stage.PassAsync(0.001);
            await node.StopAsync();
            // Sometimes gossip has the time to declare it down.
            await WaitCalmlyAsync(stage.PassAsync(_random.Chance(0.1) ? 10 : _random.NextDouble()));
            await node.StartAsync();
            _open.Add(node);
        }
    }

    private async Task ChangeRingAsync(params RingChange[] changes)
    {
        await stage.CommitAsync(changes);
        await stage.UntilAsync(() => _world.Ring.State.Ranges.All(static run => run.Phase is MovePhase.Draining or MovePhase.Settled));
        await WaitCalmlyAsync(stage.UntilAsync(() => !_world.Ring.State.IsChanging()));
    }

    private async Task WaitCalmlyAsync(Task wait)
    {
        _isCalm = true;
        await wait;
        _isCalm = false;
    }

    private async Task<(long Number, string? Tag)> ReadAsync(ObjectKey key)
    {
        var read = await CallAsync(node => node.Coordinator.GetAsync(new(key, null, null), default), static result => result.Error);
        stage.Expect(read.Siblings.Length <= 1, $"{key.Bucket}/{key.Key} has {read.Siblings.Length} siblings");
        return (read.Siblings is [var only] ? long.Parse(only.Content.Value.AsSpan(), provider: null) : 0, read.ETag);
    }

    private async Task<bool> SwapAsync(ObjectKey key)
    {
        var (number, tag) = await ReadAsync(key);
        var unchanged = new Precondition(MustBeAbsent: tag is null, tag is null ? [] : [tag]);
        var put = new PutRequest(key, [.. $"{number + 1}".Select(static digit => (byte)digit)], null, null, unchanged, null, null);
        return await CallAsync(node => node.Coordinator.PutAsync(put, default), static result => result.Error) is { Error: null };
    }

    private async Task<bool> IncrementAsync(ObjectKey key) => await CallAsync(
        node => node.Data.UpdateAsync(new(key, DataOperation.Increment(1), null, null, null), default),
        static result => result.Error) is { Error: null };

    private async Task<bool> CommandAsync(ObjectKey key) => await CallAsync(
        node => node.Service<ICommandRunner>().RunAsync(key, CommandBatch.Of([[[.. "INCR"u8], [.. "k"u8]]]), default),
        static result => result.Error) is { Error: null };

    private async Task<T> CallAsync<T>(Func<SimulatedNode, ValueTask<T>> call, Func<T, RequestError?> errorOf)
    {
        var node = _random.Pick(_open);
        _busy.Add(node);
        var result = await node.Process!.Run(() => call(node).AsTask());
        _busy.Remove(node);
        if (errorOf(result) is { Code: not KvErrorCode.PreconditionFailed } error)
            stage.Expect(false, $"{node.Name} failed a request: {error.Detail} {string.Join(' ', error.Replicas)}");
        return result;
    }
}
