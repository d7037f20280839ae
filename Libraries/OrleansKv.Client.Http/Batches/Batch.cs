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
        await Parallel.ForAsync(0, outcomes.Length, limits, async (index, token) =>
        {
            // What is wrong with one entry is no reason to lose what became of the others.
            if (items[index] is not { } item || keyOf(item) is { Bucket: null } or { Key: null })
            {
                outcomes[index] = new KvOutcome<TResult>(null, KvErrors.Invalid("The entry has no key."));
                return;
            }
            try
            {
                outcomes[index] = new KvOutcome<TResult>(await request(item, token), null);
            }
            catch (KvException exception)
            {
                outcomes[index] = new KvOutcome<TResult>(null, exception);
            }
        });
        return ImmutableCollectionsMarshal.AsImmutableArray(outcomes);
    }
}
