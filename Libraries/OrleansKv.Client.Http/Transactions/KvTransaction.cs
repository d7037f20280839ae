using System.Diagnostics.CodeAnalysis;
using OrleansKv.Client.Json.Values;
using OrleansKv.Client.Requests;
using OrleansKv.Client.Transactions;
using OrleansKv.Client.Transport;
using OrleansKv.Replicas;

namespace OrleansKv.Client;

/// <summary>
/// What the callback of <see cref="IKvClient.TransactAsync{T}"/> reads and writes with. Reads see one moment of the store, and the
/// transaction's own writes. Writes are sent when the callback returns. It is thread-safe, and valid only until then.
/// </summary>
[SuppressMessage("ApiDesign", "RS0026", Justification = Overloads)]
public sealed class KvTransaction
{
    internal const string Overloads = "The overloads differ in a required parameter.";

    private readonly KvClientBase _client;
    private readonly OptimisticAttempt _attempt;
    private readonly int _maxValueBytes;
    private readonly TransactionReads _reads = new();

    internal KvTransaction(KvClientBase client, OptimisticAttempt attempt, int maxValueBytes) =>
        (_client, _attempt, _maxValueBytes) = (client, attempt, maxValueBytes);

    /// <summary>Reads a value. Returns the type's default if the key has none.</summary>
    /// <exception cref="JsonException">The stored value is not of the type.</exception>
    public async Task<T?> GetAsync<T>(KvBucket<T> bucket, string key) => (await FindAsync(bucket, key)).Value;

    /// <summary>Reads a value, and tells a missing key from a default value such as 0.</summary>
    /// <exception cref="JsonException">The stored value is not of the type.</exception>
    public async Task<(bool IsFound, T? Value)> FindAsync<T>(KvBucket<T> bucket, string key) =>
        await GetAsync(NameOf(bucket), key) is { } value
            ? (true, _reads.Read(new(bucket.Name, key), value.Bytes.Span, bucket.Type))
            : default;

    /// <summary>Reads values in one request, and returns them in the order of the keys. A missing one is the type's default.</summary>
    /// <exception cref="JsonException">A stored value is not of the type.</exception>
    public async Task<ImmutableArray<T?>> GetManyAsync<T>(KvBucket<T> bucket, IEnumerable<string> keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        var name = NameOf(bucket);
        ObjectKey[] names = [.. keys.Select(key => new ObjectKey(name, key))];
        var values = await GetManyAsync(names);
        return [.. values.Select((value, i) => value is null ? default : _reads.Read(names[i], value.Bytes.Span, bucket.Type))];
    }

    /// <summary>Reads bytes. Returns null if the key has no value.</summary>
    public async Task<KvListedValue?> GetAsync(string bucket, string key) => (await GetManyAsync([new ObjectKey(bucket, key)]))[0];

    /// <summary>Reads keys of any buckets in one request, and returns their values in the same order. A missing one is null.</summary>
    public async Task<ImmutableArray<KvListedValue?>> GetManyAsync(IEnumerable<ObjectKey> keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return [.. await _attempt.ReadAsync([.. keys.Select(static key => RequestCheck.Key(key.Bucket, key.Key))])];
    }

    /// <summary>Replaces a key's value and its expiry. After a typed read of the key, stored fields that the type lacks stay.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value; not null. Later changes to the object are not stored.</param>
    /// <param name="ttl">How long it lives, at least 1 s. Zero: for ever. Null: as the bucket says.</param>
    /// <exception cref="InvalidOperationException">The value, or a field that its type lacks, would be lost.</exception>
    public void Set<T>(KvBucket<T> bucket, string key, T value, TimeSpan? ttl = null)
    {
        var name = RequestCheck.Key(NameOf(bucket), key);
        Write(name, _reads.Write(name, value ?? throw new ArgumentNullException(nameof(value)), bucket.Type), BufferedWrites.Json, ttl);
    }

    /// <summary>Replaces a key's bytes, media type and expiry.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The bytes, which are copied.</param>
    /// <param name="contentType">Their media type; null: none.</param>
    /// <param name="ttl">How long they live, at least 1 s. Zero: for ever. Null: as the bucket says.</param>
    public void Put(string bucket, string key, ReadOnlyMemory<byte> value, string? contentType = null, TimeSpan? ttl = null)
    {
        Write(RequestCheck.Key(bucket, key), value, contentType, ttl);
        _reads.Forget(new(bucket, key));
    }

    /// <inheritdoc cref="Delete(string, string)"/>
    public void Delete<T>(KvBucket<T> bucket, string key) => Delete(NameOf(bucket), key);

    /// <summary>Deletes a key. A missing key is no error.</summary>
    public void Delete(string bucket, string key)
    {
        _attempt.Write(new(StepAction.Delete, RequestCheck.Key(bucket, key)));
        _reads.Forget(new(bucket, key));
    }

    /// <inheritdoc cref="Increment(string, string, long, TimeSpan?)"/>
    public void Increment<T>(KvBucket<T> bucket, string key, long amount = 1, TimeSpan? ttl = null) =>
        Increment(NameOf(bucket), key, amount, ttl);

    /// <summary>Adds to a 64-bit integer. That causes no conflict, unless the transaction also reads the key.</summary>
    /// <remarks>To remove the expiry with one increment and set it with another counts as a read.</remarks>
    /// <param name="bucket">The bucket.</param>
    /// <param name="key">The key. A missing one counts as 0.</param>
    /// <param name="amount">What is added; it may be negative.</param>
    /// <param name="ttl">For a key that has no expiry yet. Zero removes the expiry. Null: as the bucket says.</param>
    public void Increment(string bucket, string key, long amount = 1, TimeSpan? ttl = null) =>
        _attempt.Write(new(StepAction.Increment, RequestCheck.Key(bucket, key)) { Amount = amount, Ttl = RequestCheck.Ttl(ttl) });

    internal static Func<KvTransaction, Task<bool>> WithResult(Func<KvTransaction, Task> body)
    {
        ArgumentNullException.ThrowIfNull(body);
        return async transaction =>
        {
            await body(transaction);
            return true;
        };
    }

    private void Write(ObjectKey key, ReadOnlyMemory<byte> value, string? contentType, TimeSpan? ttl)
    {
        RequestCheck.Value(value, _maxValueBytes);
        _attempt.Write(new(StepAction.Put, key)
        {
            Value = ImmutableArray.Create(value.Span),
            ContentType = RequestCheck.ContentType(contentType),
            Ttl = RequestCheck.Ttl(ttl),
        });
    }

    private string NameOf<T>(KvBucket<T> bucket)
    {
        ArgumentNullException.ThrowIfNull(bucket);
        return bucket.MayBelongTo(_client) ? bucket.Name : throw new ArgumentException(
            $"The bucket '{bucket.Name}' belongs to another client. Open it with the one that runs the transaction.", nameof(bucket));
    }
}
