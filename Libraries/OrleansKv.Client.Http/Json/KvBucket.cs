using OrleansKv.Client.Buckets;
using OrleansKv.Client.Json;
using OrleansKv.Client.Json.Values;
using OrleansKv.Client.Requests;

namespace OrleansKv.Client;

/// <summary>
/// A bucket of JSON values of one type: <c>client.Bucket&lt;Cart&gt;("carts")</c>. It is thread-safe, and never changes the bucket's
/// properties. Calls throw <see cref="KvException"/> if a request is refused or fails, and <see cref="JsonException"/> if a stored value
/// is not of the type. A call throws <see cref="InvalidOperationException"/> if a value would not survive a read.
/// </summary>
/// <typeparam name="T">The type of the values.</typeparam>
public sealed partial class KvBucket<T>
{
    private readonly IKvClient _client;
    private readonly JsonTypeInfo<T> _type;
    private readonly Func<IReadOnlyList<T>, T>? _merge;
    private readonly RecentBuckets _recent;
    private readonly KeyQueues _queues;

    internal KvBucket(IKvClient client, string name, JsonTypeInfo<T> type, Func<IReadOnlyList<T>, T>? merge)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(type);
        RequestCheck.Bucket(name);
        (_client, Name, _type, _merge) = (client, name, type, merge);
        _recent = (client as KvClientBase)?.Recent ?? new RecentBuckets(client, client.Clock());
        _queues = KeyQueues.Of(client);
    }

    /// <summary>The bucket's name.</summary>
    public string Name { get; }

    internal JsonTypeInfo<T> Type => _type;

    /// <summary>
    /// Returns this bucket with a function that merges siblings, which writes on both sides of a partition leave. Without one, a read
    /// returns the latest sibling, and an update throws.
    /// </summary>
    /// <param name="merge">Gets two or more values, oldest first. Reads return its result, and the next update stores it.</param>
    public KvBucket<T> WithMerge(Func<IReadOnlyList<T>, T> merge) =>
        new(_client, Name, _type, merge ?? throw new ArgumentNullException(nameof(merge)));

    /// <summary>Reads a value. Returns the type's default if the key has none.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public async Task<T?> GetAsync(string key, CancellationToken cancellationToken = default) =>
        (await FindAsync(key, cancellationToken)).Value;

    /// <summary>Reads a value, and tells a missing key from a default value such as 0.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public async Task<(bool IsFound, T? Value)> FindAsync(string key, CancellationToken cancellationToken = default)
    {
        var read = await _client.GetAsync(Name, key, null, cancellationToken);
        if (read.IsFound) return (true, await MergeAsync(DistinctValues(read), cancellationToken));
        await CheckTypeAsync(cancellationToken);
        return default;
    }

    /// <summary>Lists keys with their values, each once, in order only within one partition. It reads one page at a time.</summary>
    /// <param name="options">The prefix, the page size and the token to resume with; null: all keys.</param>
    /// <param name="cancellationToken">Ends the listing.</param>
    public IAsyncEnumerable<KvEntry<T>> ListAsync(KvListOptions? options = null, CancellationToken cancellationToken = default) =>
        KvListExtensions.FollowAsync(RequestCheck.List(Name, options), ListPageAsync, cancellationToken);

    /// <summary>Reads one page of keys with their values, and the token of the next.</summary>
    /// <param name="options">The prefix, the page size and the token to resume with; null: the first page of all keys.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public async Task<KvPage<KvEntry<T>>> ListPageAsync(KvListOptions? options = null, CancellationToken cancellationToken = default)
    {
        await CheckTypeAsync(cancellationToken);
        var page = await _client.ListValuesPageAsync(Name, options, cancellationToken);
        var entries = new List<KvEntry<T>>(page.Items.Count);
        foreach (var listed in page.Items)
            if (await EntryOfAsync(listed, cancellationToken) is { } entry) entries.Add(entry);
        return new(entries, page.Next);
    }

    /// <summary>A wrapper does not tell which client it wraps.</summary>
    internal bool MayBelongTo(KvClientBase client) => _client == client || _client is not KvClientBase;

    private T Parse(ReadOnlyMemory<byte> json) => ValueReader.Read(json.Span, _type)!;

    /// <summary>Oldest first. A write that was retried can leave equal siblings, which are no conflict.</summary>
    private static List<ReadOnlyMemory<byte>> DistinctValues(KvGetResult read)
    {
        var values = new List<ReadOnlyMemory<byte>>(read.Siblings.Length);
        foreach (var sibling in read.Siblings.OrderBy(static sibling => sibling.WrittenAt ?? sibling.LastModified))
        {
            values.RemoveAll(value => value.Span.SequenceEqual(sibling.Bytes.Span));
            values.Add(sibling.Bytes);
        }
        return values;
    }

    /// <summary>Null for a key that was deleted meanwhile.</summary>
    private async ValueTask<KvEntry<T>?> EntryOfAsync(KvEntry listed, CancellationToken cancellationToken)
    {
        if (listed.Error is { } error) return new(listed.Key, default, error);
        try
        {
            if (listed.Siblings is [var only]) return new(listed.Key, await MergeAsync([only.Bytes], cancellationToken));
            // A listing does not tell which sibling is the latest.
            return await FindAsync(listed.Key, cancellationToken) is (true, var value) ? new(listed.Key, value) : null;
        }
        catch (Exception exception) when (exception is JsonException or LostStateException)
        {
            return new(listed.Key, default, exception);
        }
    }

    private ValueTask<T> MergeAsync(List<ReadOnlyMemory<byte>> values, CancellationToken cancellationToken) => ParseAsync(
        () => values.Count == 1 || _merge is null ? Parse(values[^1]) : _merge(values.ConvertAll(Parse)), cancellationToken);

    private async ValueTask<TResult> ParseAsync<TResult>(Func<TResult> parse, CancellationToken cancellationToken)
    {
        try
        {
            return parse();
        }
        catch (JsonException exception)
        {
            await CheckTypeAsync(cancellationToken);
            throw await BucketTypes.ExplainAsync(_client, Name, exception, cancellationToken);
        }
    }

    private Task CheckTypeAsync(CancellationToken cancellationToken) =>
        BucketTypes.CheckAsync(_client, Name, _type, typeof(T).Name, cancellationToken);
}
