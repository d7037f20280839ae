using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Partitions;

/// <summary>The clients of a linearizable bucket with partitions and, in runs with syncs and close clocks, of a strong one.</summary>
internal sealed class PartitionWorkload(SimulatedWorld world)
{
    /// <summary>Some keys of the other linearizable clients have it, so that they share partitions.</summary>
    public const string OthersSeparator = "1";

    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(200);

    private readonly string[] _buckets =
        world.Plan.HasStrongPartitions ? [PartitionHistory.Linearizable, PartitionHistory.Strong] : [PartitionHistory.Linearizable];

    public static string? SeparatorOf(SimulationPlan plan, string bucket) =>
        !plan.HasPartitions || RegisterRecords.IsInternal(bucket) ? null
        : bucket is PartitionHistory.Linearizable or PartitionHistory.Strong ? PartitionHistory.Separator
        : OthersSeparator;

    public async Task CreateAsync()
    {
        var random = Randomness.Stream(world.Plan.Seed, "partitions");
        foreach (var bucket in _buckets)
        {
            var properties = RegisterSender.Properties(random.Pick([3, 3, Math.Min(5, world.Plan.Ring.Members.Length)])) with
            {
                Consistency = bucket == PartitionHistory.Strong ? Consistency.Strong : Consistency.Linearizable,
                Conflict = bucket == PartitionHistory.Strong ? ConflictPolicy.Siblings : ConflictPolicy.LastWriteWins,
                PartitionBy = PartitionHistory.Separator,
            };
            await new AnyNode(world, random)
                .InsistAsync(node => node.Coordinator.PutBucketAsync(bucket, properties, default), static put => put.Error is null);
        }
    }

    public Task RunAsync() => Task.WhenAll(Enumerable.Range(1, world.Plan.Clients)
        .Select(number => new PartitionClient(world, _buckets[number % 3 == 0 ? ^1 : 0], $"c{number}").RunAsync()));

    /// <summary>After the faults each partition must take an append, and be read to its end.</summary>
    public async Task FinishAsync()
    {
        foreach (var bucket in _buckets)
        {
            var client = new PartitionClient(world, bucket, $"last{world.History.Partitions.Pages.Count}");
            foreach (var partition in PartitionClient.Partitions.Distinct())
            {
                while (bucket == PartitionHistory.Linearizable && !await client.AppendAsync(partition)) await world.DelayAsync(Retry);
                while (!await client.ListAsync(new(bucket, partition + PartitionHistory.Separator), withValues: true, int.MaxValue))
                    await world.DelayAsync(Retry);
            }
        }
    }

    /// <summary>Waits until the sweep has ended each trim, by the last record that any node has stored of its head.</summary>
    public async Task AwaitSweepAsync()
    {
        while (world.History.Stored.Where(static stored => PartitionNames.IsHead(stored.Key.Key))
            .GroupBy(static stored => stored.Key, static stored => RegisterRecords.ProposalOf(stored.Set))
            .Any(static records => records.MaxBy(static each => each?.Ballot)?.Content.ExpiresAt == PartitionHead.HasTrims))
            await world.DelayAsync(TimeSpan.FromSeconds(1));
        await FinishAsync();
    }
}
