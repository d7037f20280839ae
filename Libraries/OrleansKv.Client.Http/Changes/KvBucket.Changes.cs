using System.Runtime.CompilerServices;

namespace OrleansKv.Client;

public sealed partial class KvBucket<T>
{
    /// <summary>Follows the bucket's changes with their values, like <see cref="IKvClient.WatchAsync"/>.</summary>
    /// <param name="options">Where to begin, and the prefix; null: all keys that exist, and then their changes.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    public async IAsyncEnumerable<KvChange<T>> WatchAsync(
        KvWatchOptions? options = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var change in _client.WatchAsync(Name, (options ?? new()) with { WithValues = true }, cancellationToken))
            yield return new(change, change.IsDeleted ? null : await ResolveAsync(change, cancellationToken));
    }

    /// <summary>Siblings take a read, which must outlast an outage as the watch does.</summary>
    private async ValueTask<KvEntry<T>?> ResolveAsync(KvChange change, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await EntryOfAsync(change.Entry, cancellationToken);
            }
            catch (KvException failure) when (failure.IsTransient)
            {
                if (failure.Status == 500) return new(change.Key, default, failure);
                await Task.Delay(failure.RetryAfter ?? TimeSpan.FromSeconds(1), _client.Clock(), cancellationToken);
            }
        }
    }
}
