using System.Collections.Concurrent;

namespace OrleansKv.Drill;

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
