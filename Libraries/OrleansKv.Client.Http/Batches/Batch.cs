using System.Runtime.InteropServices;
using OrleansKv.Client.Transport;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Batches;

/// <summary>Runs many requests, some at once, and keeps what became of each.</summary>
internal static class Batch
{
    public static async Task<ImmutableArray<KvOutcome<TResult>>> RunAsync<TItem, TResult>(
        IReadOnlyList<TItem> items, Func<TItem, ObjectKey> keyOf, int concurrency, Func<TItem, CancellationToken, Task<TResult>> request, CancellationToken cancellationToken)
        where TResult : class
    {
        ArgumentNullException.ThrowIfNull(items);
        var outcomes = new KvOutcome<TResult>[items.Count];
        var limits = new ParallelOptions { MaxDegreeOfParallelism = concurrency, CancellationToken = cancellationToken };
        await Parallel.ForAsync(
            0, outcomes.Length, limits, async (index, token) => outcomes[index] = await RunOneAsync(items[index], keyOf, request, token));
        return ImmutableCollectionsMarshal.AsImmutableArray(outcomes);
    }

    /// <summary>What is wrong with one entry is no reason to lose what became of the others.</summary>
    public static async ValueTask<KvOutcome<TResult>> RunOneAsync<TItem, TResult>(
        TItem item, Func<TItem, ObjectKey> keyOf, Func<TItem, CancellationToken, Task<TResult>> request, CancellationToken token)
        where TResult : class
    {
        if (item is null || keyOf(item) is { Bucket: null } or { Key: null }) return new(null, KvErrors.Invalid("The entry has no key."));
        try
        {
            return new(await request(item, token), null);
        }
        catch (KvException exception)
        {
            return new(null, exception);
        }
    }
}
