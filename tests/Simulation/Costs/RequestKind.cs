using OrleansKv.Redis;
using OrleansKv.Simulation.World;
using OrleansKv.Transactions;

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

    private static readonly RegisterOperation Set =
        new(RegisterAction.Commands) { Commands = CommandBatch.Of([[[.. "SET"u8], [.. "k"u8], [.. Value]]]) };

    private static readonly RegisterOperation Get = new(RegisterAction.Read) { Commands = CommandBatch.Of([[[.. "GET"u8], [.. "k"u8]]]) };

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
        new("redis-set", Linearizable, static (node, number) => RunAsync(node, number, Set)),
        new("redis-get", Linearizable, static (node, number) => RunAsync(node, number, number < Keys ? Set : Get)),
        new("redis-mset-of-4", Linearizable, static (node, number) => RunOnFourAsync(node, number, Set)) { Requests = Keys / 4 },
        new("redis-mget-of-4", Linearizable, static (node, number) => RunOnFourAsync(node, number, number < Keys / 4 ? Set : Get))
        {
            Requests = Keys / 4,
        },
        new("transaction-of-1", Linearizable, static (node, number) => TransactAsync(node, KeysOf(number, 1))),
        new("transaction-of-2", Linearizable, static (node, number) => TransactAsync(node, KeysOf(number, 2))) { Requests = Keys / 2 },
        new("transaction-with-id", Linearizable, static (node, number) => TransactAsync(node, KeysOf(number, 2), $"{number}"))
        {
            Requests = Keys / 2,
        },
        new("transaction-hot", Linearizable, static (node, _) => TransactAsync(node, KeysOf(0, 2))) { Requests = Keys / 2 },
    ];

    /// <summary>How many requests a figure is the mean of.</summary>
    public int Requests { get; init; } = Keys;

    public static void Check(RequestError? error)
    {
        if (error is not null) throw new InvalidOperationException($"A request failed: {error}");
    }

    private static ObjectKey Key(int number) => new(BucketName, $"{number}");

    private static ObjectKey[] KeysOf(int number, int count) =>
        [.. Enumerable.Range(number * count, count).Select(static key => Key(key % Keys))];

    private static async Task RunAsync(SimulatedNode node, int number, RegisterOperation command) =>
        Check((await node.Service<ICommandRunner>().RunAsync(Key(number % Keys), command.Commands!, default)).Error);

    /// <summary>The listener splits such a command into one for each key.</summary>
    private static async Task RunOnFourAsync(SimulatedNode node, int number, RegisterOperation command)
    {
        var plan = new TransactionPlan([.. KeysOf(number, 4).Select(key => new KeySteps(key, [command]))]);
        Check((await node.Service<ITransactionRunner>().RunAsync(plan, default)).Error);
    }

    private static async Task TransactAsync(SimulatedNode node, ObjectKey[] keys, string? id = null)
    {
        var puts = keys.Select(static key => new TransactionOperation(TransactionAction.Put, key) { Value = Value });
        Check((await node.Service<OwnCoordinators>().TransactAsync(new([.. puts]) { IdempotencyKey = id }, default)).Error);
    }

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
