namespace OrleansKv.Benchmarks.Peers;

internal enum Operation
{
    Read,
    Put,
    Create,
    CompareAndSet,
    ReadMany,
    WriteMany,
    ReadRange,
    PutRange,
    OpenAccount,
    ReadAccounts,
    WriteAccounts,
    IncrementAccounts,
}

/// <summary>A request to any of the stores. A read may lead to a write of its key, and the two count as one operation.</summary>
internal readonly record struct Request(Operation Operation, int Key, long Revision = 0, Operation? Then = null)
{
    /// <summary>The second key of a transfer.</summary>
    public int To { get; init; }

    /// <summary>What the transfer's read found.</summary>
    public Account[]? Accounts { get; init; }
}

/// <summary>A missing key and a failed condition are no success.</summary>
internal readonly record struct Reply(bool IsSuccess, long Revision = 0, Account[]? Accounts = null);

/// <summary>A sequence of requests. Each store gets a new instance, and so the same keys.</summary>
/// <param name="Next">The next request of the connection with this number.</param>
/// <param name="Existing">How many keys must be written beforehand.</param>
/// <param name="Observe">Is given each reply.</param>
internal sealed record Workload(Func<int, Request> Next, int Existing = 0, Action<Request, Reply>? Observe = null)
{
    public const int Keys = 1_000;
    public const int ValueBytes = 1024;

    /// <summary>YCSB's default.</summary>
    private const double ZipfExponent = 0.99;

    /// <summary>Printable, so that it fits every protocol and log.</summary>
    public static readonly byte[] Value = [.. Enumerable.Range(0, ValueBytes).Select(static i => (byte)('!' + (i * 31 % 90)))];

    /// <summary>Writes the keys that must exist.</summary>
    public Operation Fill { get; init; } = Operation.Put;

    /// <summary>Runs after the last round, and throws if the store holds wrong values.</summary>
    public Func<Peer, Task> CheckAsync { get; init; } = static _ => Task.CompletedTask;

    public static Workload NewKeys(Operation operation)
    {
        var key = 0;
        return new(_ => new(operation, key++));
    }

    public static Workload Uniform(Operation operation, int keys = Keys, int seed = 1)
    {
        var random = new Random(seed);
        return new(_ => new(operation, random.Next(keys)), keys);
    }

    /// <summary>Each connection has keys of its own, and sends the revision of the last answer. Without one, it reads first.</summary>
    public static Workload CompareAndSet(int connections)
    {
        var (random, revisions) = (new Random(1), new long[Keys]);
        return new(NextOf, Keys, (request, reply) => revisions[request.Key] = reply.IsSuccess ? reply.Revision : 0);

        Request NextOf(int connection)
        {
            var key = connection + (connections * random.Next((Keys - connection + connections - 1) / connections));
            return revisions[key] == 0
                ? new(Operation.Read, key, Then: Operation.CompareAndSet)
                : new(Operation.CompareAndSet, key, revisions[key]);
        }
    }

    /// <summary>A mix of YCSB (Cooper et al., 2010), with Zipfian keys.</summary>
    public static Workload Ycsb(double reads, bool readsBeforeWrite = false)
    {
        var (random, sum) = (new Random(1), 0.0);
        var cumulative = Enumerable.Range(1, Keys).Select(rank => sum += Math.Pow(rank, -ZipfExponent)).ToArray();
        return new(_ => NextOf(), Keys);

        Request NextOf()
        {
            var found = Array.BinarySearch(cumulative, random.NextDouble() * sum);
            var key = found < 0 ? ~found : found;
            return random.NextDouble() < reads ? new(Operation.Read, key)
                : readsBeforeWrite ? new(Operation.Read, key, Then: Operation.Put)
                : new(Operation.Put, key);
        }
    }
}
