using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Replicas;
using OrleansKv.Simulation.World;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Costs;

/// <summary>A kind of request, sent as a node's own front door sends it.</summary>
/// <param name="Name">In the table.</param>
/// <param name="Bucket">The properties of its bucket.</param>
/// <param name="SendAsync">Sends the request with this number, and throws if it fails.</param>
internal sealed record RequestKind(string Name, BucketProperties Bucket, Func<SimulatedNode, int, Task> SendAsync)
{
    public const string BucketName = "cost";

    /// <summary>So many keys are read or overwritten in turn.</summary>
    public const int Keys = 512;
    private const int BulkKeys = 16;

    private static readonly ImmutableArray<byte> Value = [.. new byte[1024]];
    private static readonly Precondition IfAbsent = new(true, []);
    private static readonly BucketProperties Siblings = new(3, 2, 2, ConflictPolicy.Siblings, Consistency.Eventual);
    private static readonly BucketProperties Lww = Siblings with { Conflict = ConflictPolicy.LastWriteWins };
    private static readonly BucketProperties Linearizable = Lww with { Consistency = Consistency.Linearizable };

    public static ImmutableArray<RequestKind> All { get; } =
    [
        new("insert", Siblings, static (node, number) => PutAsync(node, number)),
        new("overwrite", Lww, static (node, number) => PutAsync(node, number % Keys)),
        new("create", Siblings, static (node, number) => PutAsync(node, number, IfAbsent)),
        new("read", Siblings, FillOrGetAsync),
        new("write-linearizable", Linearizable, static (node, number) => PutAsync(node, number % Keys)),
        new("read-linearizable", Linearizable, FillOrGetAsync),
        new("counter", Siblings with { Conflict = ConflictPolicy.Merge, Type = DataType.Counter }, IncrementAsync),
        new($"bulk-of-{BulkKeys}", Siblings, PutManyAsync) { Requests = 64 },
    ];

    /// <summary>How many requests a figure is the mean of.</summary>
    public int Requests { get; init; } = Keys;

    public static void Check(RequestError? error)
    {
        if (error is not null) throw new InvalidOperationException($"A request failed: {error}");
    }

    private static ObjectKey Key(int number) => new(BucketName, $"{number}");

    private static async Task PutAsync(SimulatedNode node, int key, Precondition? condition = null) =>
        Check((await node.Service<OwnCoordinators>().PutAsync(new(Key(key), Value, null, null, condition, null, null), default)).Error);

    /// <summary>The first requests, which are never measured, write the keys.</summary>
    private static Task FillOrGetAsync(SimulatedNode node, int number) =>
        number < Keys ? PutAsync(node, number) : GetAsync(node, number % Keys);

    private static async Task GetAsync(SimulatedNode node, int key)
    {
        var result = await node.Service<OwnCoordinators>().GetAsync(new(Key(key), null, null), default);
        Check(result.Error);
        if (result.Siblings.Length != 1) throw new InvalidOperationException($"A read found {result.Siblings.Length} values.");
    }

    private static async Task IncrementAsync(SimulatedNode node, int number)
    {
        var update = new DataUpdate(Key(number % Keys), DataOperation.Increment(1), $"{number:x32}") { IsIdGenerated = true };
        Check((await node.Data.UpdateAsync(update, default)).Error);
    }

    private static async Task PutManyAsync(SimulatedNode node, int number)
    {
        var puts = Enumerable.Range(number * BulkKeys, BulkKeys).Select(static key => new BulkPut($"{key}", Value));
        var result = await node.Coordinator.AsReference<IBulkGrain>().PutManyAsync(new(BucketName, [.. puts], IsMinimal: true), default);
        Check(result.Error);
        foreach (var put in result.Results) Check(put.Error);
    }
}
