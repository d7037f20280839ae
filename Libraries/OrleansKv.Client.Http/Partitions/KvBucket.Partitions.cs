using System.Runtime.CompilerServices;
using OrleansKv.Client.Json.Values;
using OrleansKv.Client.Transport;

namespace OrleansKv.Client;

public sealed partial class KvBucket<T>
{
    private static readonly TimeSpan FollowWait = TimeSpan.FromSeconds(30);

    /// <summary>Stores a value under a partition's next number. The bucket must be linearizable and have partitions.</summary>
    /// <param name="partition">The partition, without the separator.</param>
    /// <param name="value">The value; not null.</param>
    /// <param name="options">A condition, an idempotency key and a time to live.</param>
    /// <param name="cancellationToken">Ends the wait and the retries.</param>
    public Task<KvAppendResult> AppendAsync(
        string partition, T value, KvAppendOptions? options = null, CancellationToken cancellationToken = default) =>
        AppendManyAsync(partition, [value], options, cancellationToken);

    /// <summary>Like <see cref="AppendAsync"/>, for up to 1,000 values: all or none, under consecutive numbers.</summary>
    /// <inheritdoc cref="AppendAsync"/>
    public async Task<KvAppendResult> AppendManyAsync(
        string partition, IEnumerable<T> values, KvAppendOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(values);
        var all = values.Select(ReadOnlyMemory<byte> (value) =>
            value is null ? throw new ArgumentNullException(nameof(values)) : RoundTrip.Write(value, _type));
        options = (options ?? new()) with { ContentType = options?.ContentType ?? KvJsonExtensions.Json };
        return await _client.AppendManyAsync(Name, partition, all, options, cancellationToken);
    }

    /// <inheritdoc cref="IKvClient.TrimAsync"/>
    public Task TrimAsync(string partition, string before, CancellationToken cancellationToken = default) =>
        _client.TrimAsync(Name, partition, before, cancellationToken);

    /// <inheritdoc cref="IKvClient.DeletePartitionAsync"/>
    public Task DeletePartitionAsync(string partition, CancellationToken cancellationToken = default) =>
        _client.DeletePartitionAsync(Name, partition, cancellationToken);

    /// <summary>
    /// Lists a partition in ascending order, and then waits for each higher key, without end. It has every appended entry once, unless that
    /// is deleted before it is read. The bucket must be linearizable.
    /// </summary>
    /// <param name="options">The prefix, which includes the partition and its separator, and the key to begin with.</param>
    /// <param name="cancellationToken">Ends the listing.</param>
    public async IAsyncEnumerable<KvEntry<T>> FollowAsync(
        KvListOptions options, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (options.Reverse) throw KvErrors.Invalid("A partition can be followed only in ascending order.");
        for (options = options with { Wait = FollowWait }; ;)
        {
            var page = await ListPageAsync(options, cancellationToken);
            foreach (var entry in page.Items) yield return entry;
            if (page.Items is [.., var last]) options = options with { From = last.Key + '\0', After = null };
        }
    }
}
