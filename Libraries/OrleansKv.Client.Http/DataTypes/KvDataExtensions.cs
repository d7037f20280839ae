using OrleansKv.Client.Buckets;
using OrleansKv.Client.Http.Documents;

namespace OrleansKv.Client;

/// <summary>
/// Counters, registers, sets and maps that merge by themselves, in buckets with a type:
/// <c>bucket with { Conflict = KvConflict.Merge, Type = KvDataType.Counter }</c>. Each operation counts once, also when the client has to
/// repeat it. Registers and maps are read with <see cref="KvJsonExtensions.GetJsonAsync"/>.
/// </summary>
public static class KvDataExtensions
{
    /// <summary>Raises a counter.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="amount">By how much; below 0 it falls.</param>
    /// <param name="options">How to do it; null: as the bucket says.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The operation was refused or failed.</exception>
    public static Task<KvUpdateResult> IncrementAsync(
        this IKvClient client, string bucket, string key, long amount = 1, KvUpdateOptions? options = null,
        CancellationToken cancellationToken = default) =>
        NotNull(client).UpdateAsync(bucket, key, KvOperation.Increment(amount), options, cancellationToken);

    /// <summary>Raises a counter and reads it, which takes about as long as both.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="amount">By how much; below 0 it falls.</param>
    /// <param name="options">How to do it; null: as the bucket says.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>
    /// What it is now. In a linearizable bucket the increment is atomic, and each caller gets its own number. In a bucket of counters, two
    /// callers may get the same one.
    /// </returns>
    /// <exception cref="KvException">The operation was refused or failed.</exception>
    public static async Task<long> IncrementAndGetAsync(
        this IKvClient client, string bucket, string key, long amount = 1, KvUpdateOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        var counting = (options ?? new KvUpdateOptions()) with { ReturnValue = true };
        var counted = await NotNull(client).UpdateAsync(bucket, key, KvOperation.Increment(amount), counting, cancellationToken);
        return counted.Read(ClientJson.Default.Int64);
    }

    /// <summary>Reads a counter; 0 when there is none.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="options">How to read; null: as the bucket says.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The read was refused or failed, or the key is missing in a bucket of another type.</exception>
    /// <exception cref="JsonException">The value is no counter.</exception>
    public static async Task<long> GetCounterAsync(
        this IKvClient client, string bucket, string key, KvGetOptions? options = null, CancellationToken cancellationToken = default) =>
        await BucketTypes.ReadAsync(client, bucket, key, KvDataType.Counter, ClientJson.Default.Int64, options, cancellationToken);

    /// <summary>Puts texts into a set.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="elements">The texts.</param>
    /// <param name="options">How to do it; null: as the bucket says.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The operation was refused or failed.</exception>
    public static Task<KvUpdateResult> AddAsync(
        this IKvClient client, string bucket, string key, IEnumerable<string> elements, KvUpdateOptions? options = null,
        CancellationToken cancellationToken = default) =>
        NotNull(client).UpdateAsync(bucket, key, KvOperation.Add(elements), options, cancellationToken);

    /// <summary>Takes texts out of a set. What others add at the same moment stays.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="elements">The texts.</param>
    /// <param name="options">How to do it; null: as the bucket says.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The operation was refused or failed.</exception>
    public static Task<KvUpdateResult> RemoveAsync(
        this IKvClient client, string bucket, string key, IEnumerable<string> elements, KvUpdateOptions? options = null,
        CancellationToken cancellationToken = default) =>
        NotNull(client).UpdateAsync(bucket, key, KvOperation.Remove(elements), options, cancellationToken);

    /// <summary>Reads a set; an empty one when there is none.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="options">How to read; null: as the bucket says.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The read was refused or failed, or the key is missing in a bucket of another type.</exception>
    /// <exception cref="JsonException">The value is no set.</exception>
    public static async Task<IReadOnlySet<string>> GetSetAsync(
        this IKvClient client, string bucket, string key, KvGetOptions? options = null, CancellationToken cancellationToken = default) =>
        new HashSet<string>(
            await BucketTypes.ReadAsync(client, bucket, key, KvDataType.Set, ClientJson.Default.StringArray, options, cancellationToken)
                ?? [],
            StringComparer.Ordinal);

    /// <summary>Gives a register a text.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="text">The text.</param>
    /// <param name="options">How to do it; null: as the bucket says.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The operation was refused or failed.</exception>
    public static Task<KvUpdateResult> AssignAsync(
        this IKvClient client, string bucket, string key, string text, KvUpdateOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.AssignAsync(bucket, key, text, ClientJson.Default.String, options, cancellationToken);

    /// <summary>Gives a register a value.</summary>
    /// <typeparam name="T">What it is.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="type">How it is written as JSON.</param>
    /// <param name="options">How to do it; null: as the bucket says.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The operation was refused or failed.</exception>
    public static Task<KvUpdateResult> AssignAsync<T>(
        this IKvClient client, string bucket, string key, T value, JsonTypeInfo<T> type, KvUpdateOptions? options = null,
        CancellationToken cancellationToken = default) =>
        NotNull(client).UpdateAsync(bucket, key, KvOperation.Assign(value, type), options, cancellationToken);

    /// <summary>Changes fields of a map.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="change">Says what to do with each: <c>map => map.Increment("visits").Add("tags", "new")</c>.</param>
    /// <param name="options">How to do it; null: as the bucket says.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The operation was refused or failed.</exception>
    public static Task<KvUpdateResult> UpdateMapAsync(
        this IKvClient client, string bucket, string key, Action<KvMapUpdate> change, KvUpdateOptions? options = null,
        CancellationToken cancellationToken = default) =>
        NotNull(client).UpdateAsync(bucket, key, KvOperation.UpdateMap(change), options, cancellationToken);

    private static IKvClient NotNull(IKvClient client) => client ?? throw new ArgumentNullException(nameof(client));
}
