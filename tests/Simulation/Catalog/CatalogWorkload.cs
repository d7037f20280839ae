using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.World;
using static OrleansKv.Simulation.Catalog.CatalogClient;

namespace OrleansKv.Simulation.Catalog;

/// <summary>Changes the catalog during the faults: kinds of buckets against writes, properties and access keys.</summary>
internal sealed class CatalogWorkload(SimulatedWorld world)
{
    private const int Races = 4, Changes = 5;

    private readonly Random _random = Randomness.Stream(world.Plan.Seed, "catalog");
    private readonly CatalogClient _client = new(world);

    /// <summary>Chooses the settings with which the nodes start.</summary>
    public void Configure()
    {
        if (_random.Chance(0.3)) _client.ConfigureKey();
    }

    public Task RunAsync() => Task.WhenAll(
    [
        RepeatAsync(Races, i => RaceAsync($"raced{i}")),
        RepeatAsync(Changes, i => _client.SetAsync(Any(), "tuned", Plain with { Ttl = TimeSpan.FromDays(i) })),
        RepeatAsync(Changes, _ => ChangeKeysAsync()),
    ]);

    public Task FinishAsync() => _client.FinishAsync();

    private SimulatedNode Any() => _random.Pick(world.Nodes);

    private Task WaitAsync(TimeSpan atMost) => world.DelayAsync(_random.Between(TimeSpan.Zero, atMost));

    private Task RepeatAsync(int times, Func<int, Task> step) => Task.WhenAll(Enumerable.Range(1, times).Select(async i =>
    {
        await WaitAsync(world.Plan.SafetyTime * 0.9);
        await step(i);
    }));

    private async Task ChangeKeysAsync()
    {
        await _client.AddAsync(Any(), _client.NewKey());
        await _client.WithdrawAsync(Any(), _random.Pick(world.History.Catalog.Keys));
        await WaitAsync(TimeSpan.FromSeconds(1));
        await _client.ListKeysAsync(Any());
    }

    /// <summary>A random partition seldom meets a change of kind. So runs with partitions cut one node off for half of the races.</summary>
    private async Task RaceAsync(string bucket)
    {
        var (lonely, spread) = (Any(), TimeSpan.FromMilliseconds(_random.Pick([30, 300, 2_000])));
        var others = world.Nodes.Remove(lonely);
        var cut = _random.Chance(0.5) && world.Plan.Faults.Contains(new CutTwoWay().Name)
            ? LinkSelection.Between(world.Network, [lonely.Name], [.. others.Select(static node => node.Name)])
            : null;
        if (cut is not null) world.History.Begin(new CutTwoWay().Name);
        cut?.Cut();
        var racing = Task.WhenAll(CreateAsync(PickKind()), _random.Chance(0.3) ? CreateAsync(Locks) : Task.CompletedTask, WriteAsync());
        await Task.WhenAny(racing, world.DelayAsync(TimeSpan.FromSeconds(2)));
        cut?.Mend();
        await Task.WhenAll(racing, UseAsync(lonely), UseAsync(Any()));

        async Task CreateAsync(BucketProperties kind)
        {
            await _client.SetAsync(_random.Pick(others), bucket, kind);
            await UseAsync(_random.Pick(others));
        }

        async Task WriteAsync()
        {
            await WaitAsync(spread);
            await Task.WhenAll(_client.PutAsync(lonely, (bucket, "a"), WriteMode.One), UseAsync(lonely));
        }

        Task UseAsync(SimulatedNode node) => Task.WhenAll(
            _client.PutAsync(node, (bucket, "lock"), WriteMode.IfAbsent), _client.ReadAsync(node, (bucket, "lock")),
            _client.PutAsync(node, (bucket, _random.Pick(["a", "b"])), _random.Pick([WriteMode.Quorum, WriteMode.One])));
    }

    /// <summary>With n=2 and a dead node, some keys cannot be read.</summary>
    private BucketProperties PickKind() => _random.Pick(
    [
        Locks, Locks with { PartitionBy = _random.Pick([null, "a"]) }, Counters,
        world.Plan.VictimStaysDead ? Locks : Plain with { N = _random.Pick([2, 4]) }, Plain with { PartitionBy = "a" },
    ]);
}
