using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Workloads;

/// <summary>The clients of values that merge by themselves, and the buckets that they use.</summary>
internal sealed class DataClients(SimulatedWorld world)
{
    /// <summary>Counters and sets, strict and sloppy, are on their own and in maps.</summary>
    public const string Counters =
        "counters", Tallies = "tallies", Sets = "sets", Maps = "maps", Registers = "registers", Merged = "merged";

    public static ImmutableSortedDictionary<string, BucketProperties> Buckets { get; } = new Dictionary<string, BucketProperties>
    {
        [Counters] = Of(DataType.Counter, Consistency.Strong),
        [Tallies] = Of(DataType.Counter, Consistency.Eventual),
        [Sets] = Of(DataType.Set, Consistency.Strong),
        [Maps] = Of(DataType.Map, Consistency.Strong),
        [Registers] = Of(DataType.Register, Consistency.Strong),
        [Merged] = Of(null, Consistency.Eventual),
    }.ToImmutableSortedDictionary(StringComparer.Ordinal);

    public Task RunAsync() =>
        Task.WhenAll(Enumerable.Range(1, world.Plan.DataClients).Select(number => new DataClient(world, number).RunAsync()));

    private static BucketProperties Of(DataType? type, Consistency consistency) =>
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Merge, consistency) { Type = type };
}
