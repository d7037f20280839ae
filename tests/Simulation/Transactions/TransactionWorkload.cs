using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Transactions;

/// <summary>A run's transactions, on a few hot keys of two buckets.</summary>
internal sealed class TransactionWorkload(SimulatedWorld world, bool hasCollections)
{
    /// <summary>So often a new key takes the oldest one's place. Lists stay short, and only the sweep frees an abandoned key.</summary>
    private static readonly TimeSpan KeyTime = TimeSpan.FromSeconds(1);

    private static readonly string[] Buckets = ["lists", "wide"];

    private readonly ListSender _sender = new(world, world.History.Transactions);
    private readonly Random _random = Randomness.Stream(world.Plan.Seed, "transactions");
    private readonly int _hotKeys = Randomness.Stream(world.Plan.Seed, "hot keys").Pick([2, 4, 8]);

    public async Task CreateAsync()
    {
        foreach (var (bucket, n) in Buckets.Zip([3, Math.Min(5, world.Plan.Ring.Members.Length)]))
        {
            if (!await new RegisterSender(world).CreateAsync(world.Nodes[0], bucket, world.Plan.FirstN ?? n))
                throw new SimulationStalledException($"bucket {bucket} could not be made");
        }
    }

    public Task RunAsync() =>
        Task.WhenAll(Enumerable.Range(1, world.Plan.Clients).Select(number => new ListClient(world, _sender, PickKey, number).RunAsync()));

    /// <summary>After the faults the nodes must clean up by themselves. Then every key must take part in a commit, and be read.</summary>
    public async Task FinishAsync()
    {
        await Leftovers.RecordAsync(world);
        var members = world.Nodes.Where(node => node.IsUp && world.Ring.Contains(node.Name)).ToList();
        var keys = world.History.Transactions.SelectMany(static each => each.Steps).Select(static step => step.Key);
        await Task.WhenAll(keys.Union([KeyOf(0), KeyOf(1)]).Chunk(4).ToList().Select(async some =>
        {
            await _sender.InsistAsync(() =>
                _sender.SendAsync(_random.Pick(members), _sender.New(TransactionPath.OneStage, some.Select(_sender.Append))));
            await _sender.ReadAsync(_random.Pick(members), some);
        }));
    }

    private ObjectKey KeyOf(int number) => new(Buckets[number % Buckets.Length], $"{(hasCollections ? RedisLists.Prefix : 'k')}{number}");

    private ObjectKey PickKey(Random random) => KeyOf((int)(world.Now / KeyTime) + random.Next(_hotKeys));
}
