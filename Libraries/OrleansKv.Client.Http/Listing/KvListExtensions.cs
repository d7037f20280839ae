using System.Runtime.CompilerServices;

namespace OrleansKv.Client;

/// <summary>Listings that follow their pages to the end.</summary>
public static class KvListExtensions
{
    /// <summary>Lists keys with their values, each once, in order only within one partition. It reads one page at a time.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="options">The prefix, the page size and the token to resume with; null: all keys.</param>
    /// <param name="cancellationToken">Ends the listing.</param>
    /// <exception cref="KvException">The request was refused, or a page could not be read.</exception>
    public static IAsyncEnumerable<KvEntry> ListValuesAsync(
        this IKvClient client, string bucket, KvListOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return FollowAsync(options, (page, token) => client.ListValuesPageAsync(bucket, page, token), cancellationToken);
    }

    internal static async IAsyncEnumerable<T> FollowAsync<T>(
        KvListOptions? options, Func<KvListOptions, CancellationToken, Task<KvPage<T>>> read,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var position = options ?? new KvListOptions();
        do
        {
            var page = await read(position, cancellationToken);
            foreach (var item in page.Items)
                yield return item;
            position = position with { After = page.Next };
        }
        while (position.After is not null);
    }
}
