using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.World;
using OrleansKv.Tool.Drill.Linearizability;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Linearizable;

/// <summary>A run's linearizable buckets: those that clients use from the start, and those that are created during the faults.</summary>
internal sealed class RegisterWorkload(SimulatedWorld world)
{
    private const int Races = 4;

    private readonly RegisterSender _sender = new(world);
    private readonly Random _random = Randomness.Stream(world.Plan.Seed, "registers");
    private ImmutableArray<string> _buckets = [];

    public async Task CreateAsync()
    {
        int[] sizes = world.Plan.FirstN is { } first ? [first] : [.. new[] { 3, Math.Min(5, world.Plan.Ring.Members.Length) }.Distinct()];
        _random.Shuffle(sizes);
        foreach (var n in sizes)
        {
            _buckets = _buckets.Add($"lin{n}");
            if (!await _sender.CreateAsync(world.Nodes[0], _buckets[^1], n))
                throw new SimulationStalledException($"bucket {_buckets[^1]} could not be made");
        }
    }

    public Task RunAsync() => Task.WhenAll(Enumerable.Range(1, world.Plan.RegisterClients)
        .Select(number => new RegisterClient(world, _sender, _buckets, number).RunAsync())
        .Concat(Enumerable.Range(1, Races).Select(i => AfterAsync(world.Plan.SafetyTime / i, () => RaceAsync($"late{i}")))));

    /// <summary>Two creators race with writers, who do not know whether the bucket is linearizable yet.</summary>
    public Task RaceAsync(string bucket)
    {
        var spread = TimeSpan.FromMilliseconds(_random.Pick([30, 100, 300, 3_000]));
        return Task.WhenAll(
            CreateAtAnyAsync(), AfterAsync(spread, CreateAtAnyAsync),
            AfterAsync(spread, () => PutAsync("a")), AfterAsync(spread, () => PutAsync("b")));

        Task CreateAtAnyAsync() => _sender.CreateAsync(_random.Pick(world.Nodes), bucket, 3);

        Task PutAsync(string key) =>
            _sender.SendAsync(_random.Pick(world.Nodes), new RegisterCall(new ObjectKey(bucket, key), new(CallKind.Put) { Value = key }));
    }

    /// <summary>After the faults every key must be readable.</summary>
    public Task ReadAllAsync() =>
        ForKeysOfAsync(world.History.Registers.Where(call => !MayLackWitnesses(call)), new KeyCall(CallKind.Read));

    /// <summary>The last revisions must be the highest, also of keys that were reaped meanwhile.</summary>
    public async Task WriteAllAsync()
    {
        var put = new KeyCall(CallKind.Put) { Value = "last" };
        await ForKeysOfAsync(world.History.LinearizableCalls(), put);
        // A bucket whose creation failed must take plain writes again. Their deadlines need clocks that roughly agree.
        foreach (var node in world.Plan.HasOwnClocks ? world.Nodes : []) node.Clock.Correct();
        await ForKeysOfAsync(world.History.Registers.Except(world.History.LinearizableCalls()), put);
    }

    /// <summary>
    /// A plain key that nobody has written is promised no answer while one of its homes is dead, and another has lost records and waits
    /// for that one to be refilled. See "A node that may have forgotten" in docs/reference/failure-cases.md.
    /// </summary>
    private bool MayLackWitnesses(RegisterCall call)
    {
        if (world.History.LinearizableBuckets.Contains(call.Key.Bucket)) return false;
        if (call.Attempts.Exists(static each => each.Outcome == CallOutcome.Ok)) return false;
        var (homes, range) = (world.HomesOf(call.Key, 3).ToList(), KeySpace.RangeOf(call.Key, separator: null, world.Ring.KeyRanges));
        return homes.Exists(home => home.Name == world.History.DeadNode) && homes.Exists(IsBeingRefilled);

        bool IsBeingRefilled(SimulatedNode home) => home.IsUp && home.Service<RangeCompleteness>()
            .FilledUpTo(range, home.Service<CurrentRing>().Snapshot.VersionOf(range), RecordKinds.Plain) < 3;
    }

    private async Task ForKeysOfAsync(IEnumerable<RegisterCall> calls, KeyCall request)
    {
        var members = world.Nodes.Where(node => node.IsUp && world.Ring.Contains(node.Name)).ToList();
        var keys = calls.Select(static call => call.Key).Distinct().ToList();
        foreach (var some in keys.Chunk(16))
            await Task.WhenAll(some.Select(key => _sender.InsistAsync(_random.Pick(members), key, request)));
    }

    private async Task AfterAsync(TimeSpan atMost, Func<Task> run)
    {
        await world.DelayAsync(_random.Between(TimeSpan.Zero, atMost));
        await run();
    }
}
