using System.Runtime.InteropServices;
using OrleansKv.Client.Trips;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Batches;

/// <summary>
/// Reads many keys as ordinary calls, each with its own route and retries. Where calls share trips, it keeps so many under way that the
/// trips are full. It gets there step by step, and goes back when values turn out large, or calls are turned away.
/// </summary>
internal static class BulkReads
{
    /// <summary>A reader turns into this many when it finds that reads are cheap, and each of those may do so once more.</summary>
    private const int Growth = 4, Steps = 2;

    /// <remarks><paramref name="sharesReads"/>: whether reads of a bucket share trips now; null for a transport without trips.</remarks>
    public static async Task<ImmutableArray<KvOutcome<KvGetResult>>> RunAsync(
        Func<string, string, KvGetOptions?, CancellationToken, Task<KvGetResult>> get, Func<string, bool>? sharesReads,
        IReadOnlyList<ObjectKey> keys, KvGetOptions? options, int concurrency, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(keys);
        var areMany = sharesReads is not null && Math.Min(keys.Count, concurrency) > Line.FewCalls;
        if (!areMany) return await Batch.RunAsync(keys, static key => key, concurrency, GetAsync, cancellationToken);

        options = (options ?? new()) with { IsOneOfMany = true };
        var (outcomes, taken, surplus) = (new KvOutcome<KvGetResult>[keys.Count], -1, -concurrency);
        // Off the caller's scheduler, as other batches are. In one piece, so that the first reads gather.
        await Task.Run(
            () => IsCheap(keys[0]) ? StartAsync(concurrency * Growth, Steps - 1) : StartAsync(concurrency, Steps), cancellationToken);
        return ImmutableCollectionsMarshal.AsImmutableArray(outcomes);

        Task<KvGetResult> GetAsync(ObjectKey key, CancellationToken token) => get(key.Bucket, key.Key, options, token);

        // An application's resolver counts on no more concurrency than it has asked for.
        bool IsCheap(ObjectKey key) => options.Resolver is null && key.Bucket is not null && sharesReads!(key.Bucket);

        Task StartAsync(int readers, int steps, int replaced = 0)
        {
            Interlocked.Add(ref surplus, readers - replaced);
            return Task.WhenAll(Enumerable.Range(0, readers).Select(_ => ReadAsync(steps)));
        }

        bool TryQuit()
        {
            if (Interlocked.Decrement(ref surplus) >= 0) return true;
            Interlocked.Increment(ref surplus);
            return false;
        }

        async Task ReadAsync(int steps)
        {
            while (Interlocked.Increment(ref taken) is var index && index < outcomes.Length)
            {
                try
                {
                    outcomes[index] = await Batch.RunOneAsync(keys[index], static key => key, GetAsync, cancellationToken);
                }
                catch
                {
                    // The batch has failed, so the other readers take no further keys.
                    Volatile.Write(ref taken, outcomes.Length);
                    throw;
                }

                var isCheap = IsCheap(keys[index]);
                if (!isCheap && TryQuit()) return;
                // A reader that stays is one of the first, and may grow again as they did.
                if (!isCheap) steps = Steps;
                if (isCheap && steps > 0 && outcomes[index].Error is null) break;
            }

            if (Volatile.Read(ref taken) < outcomes.Length) await StartAsync(Growth, steps - 1, replaced: 1);
        }
    }
}
