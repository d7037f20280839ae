using System.Collections.Concurrent;

namespace OrleansKv.Tool.Drill;

/// <summary>Compares the replicas of all keys, again and again until all are equal. Without load, replicas that are equal stay so.</summary>
internal sealed class ReplicaComparison(IEnumerable<string> keys, Func<string, CancellationToken, Task<bool>> isEqual)
{
    private const int AtOnce = 16;

    private IReadOnlyCollection<string> _unequal = [.. keys];

    public int Total { get; } = keys.Count();

    /// <summary>How many keys were not seen equal yet.</summary>
    public int Unequal => _unequal.Count;

    /// <summary>Looks once more at each key that was not equal.</summary>
    public async Task CompareAsync(CancellationToken cancellationToken)
    {
        var unequal = new ConcurrentBag<string>();
        await Parallel.ForEachAsync(_unequal, new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = cancellationToken }, async (key, cancellation) =>
        {
            if (!await isEqual(key, cancellation)) unequal.Add(key);
        });
        _unequal = unequal;
    }
}

/// <summary>Reads every written key from all its replicas and compares it with what its writer knows.</summary>
internal sealed class ReadBack(KvConnection connection, StepFigures figures)
{
    private const int AtOnce = 16;

    private readonly ConcurrentDictionary<string, KeyVerdict> _wrong = new(StringComparer.Ordinal);
    private int _checked;

    /// <summary>How many keys were read.</summary>
    public int Checked => Volatile.Read(ref _checked);

    /// <summary>The keys that do not hold what they should.</summary>
    public IReadOnlyDictionary<string, KeyVerdict> Wrong => _wrong;

    /// <summary>Reads them. A key that cannot be read is an error in the figures, and has no verdict.</summary>
    public Task RunAsync(IEnumerable<KeyHistory> keys, CancellationToken cancellationToken) =>
        Parallel.ForEachAsync(keys, new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = cancellationToken }, async (key, cancellation) =>
        {
            var answer = await connection.GetAsync(key.Key, "all", cancellation);
            figures.Record(answer);
            if (answer.Error is not null) return;
            Interlocked.Increment(ref _checked);
            if (key.Judge(answer.Values) is var verdict && verdict != KeyVerdict.Kept) _wrong[key.Key] = verdict;
        });
}
