using System.Diagnostics.CodeAnalysis;
using OrleansKv.Client.Json.Values;
using OrleansKv.Client.Requests;
using OrleansKv.Client.Transport;
using OrleansKv.Coordination;

namespace OrleansKv.Client;

[SuppressMessage("ApiDesign", "RS0026", Justification = "The overloads differ in a required parameter.")]
public sealed partial class KvBucket<T>
{
    /// <summary>Replaces the key's value, or all of its siblings. The value gets the bucket's time to live.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value; not null.</param>
    /// <param name="cancellationToken">Ends the wait and the retries.</param>
    public Task SetAsync(string key, T value, CancellationToken cancellationToken = default) =>
        SetCoreAsync(key, value, null, cancellationToken);

    /// <summary>Replaces the key's value, or all of its siblings, by one that expires.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value; not null.</param>
    /// <param name="ttl">How long it lives, at least 1 s. Zero: for ever.</param>
    /// <param name="cancellationToken">Ends the wait and the retries.</param>
    public Task SetAsync(string key, T value, TimeSpan ttl, CancellationToken cancellationToken = default) =>
        SetCoreAsync(key, value, ttl, cancellationToken);

    /// <summary>
    /// Replaces a value by a function of it, with compare-and-set, and returns the result. The value keeps its expiry, and the
    /// stored fields that the type lacks. While nodes fail, this is atomic only in a linearizable bucket.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="change">Gets the default for a missing key, and returns null to delete it. Runs again if another writer wins.</param>
    /// <param name="cancellationToken">Ends the wait and the retries.</param>
    /// <exception cref="InvalidOperationException">The key has siblings: see <see cref="WithMerge"/>.</exception>
    public Task<T?> UpdateAsync(string key, Func<T?, T?> change, CancellationToken cancellationToken = default) =>
        UpdateCoreAsync(key, change, null, cancellationToken);

    /// <summary>Replaces a value by a function of it, with compare-and-set and a new time to live, and returns the result.</summary>
    /// <param name="key">The key.</param>
    /// <param name="change">Gets the default for a missing key, and returns null to delete it. Runs again if another writer wins.</param>
    /// <param name="ttl">How long it lives from now on, at least 1 s. Zero: for ever.</param>
    /// <param name="cancellationToken">Ends the wait and the retries.</param>
    /// <exception cref="InvalidOperationException">The key has siblings: see <see cref="WithMerge"/>.</exception>
    public Task<T?> UpdateAsync(string key, Func<T?, T?> change, TimeSpan ttl, CancellationToken cancellationToken = default) =>
        UpdateCoreAsync(key, change, ttl, cancellationToken);

    /// <summary>Deletes a key with all of its siblings. A missing key is no error.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public Task DeleteAsync(string key, CancellationToken cancellationToken = default) =>
        _client.DeleteAsync(Name, key, null, cancellationToken);

    private static TimeSpan? TtlToKeep(KvGetResult read) =>
        !read.IsFound ? null : read.Siblings.Any(static value => value.ExpiresAt is null) ? TimeSpan.Zero : KeptTtl.Value;

    private async Task SetCoreAsync(string key, T value, TimeSpan? ttl, CancellationToken cancellationToken)
    {
        if (value is null) throw new ArgumentNullException(nameof(value));
        RequestCheck.Key(Name, key);
        ttl = RequestCheck.Ttl(ttl);
        var json = RoundTrip.Write(value, _type);
        switch (await _recent.FindAsync(Name, cancellationToken))
        {
            case { Type: KvDataType.Register }:
                // An operation cannot change the expiry of a value that exists.
                if (ttl is not null) throw KvErrors.Invalid($"The bucket '{Name}' has the type 'register'. Use AssignAsync for a TTL.");
                await _client.AssignAsync(Name, key, value, _type, null, cancellationToken);
                break;
            case { Conflict: KvConflict.LastWriteWins }:
                await _client.PutAsync(Name, key, json, new() { ContentType = KvJsonExtensions.Json, Ttl = ttl }, cancellationToken);
                break;
            default:
                // With only a context, writers that race would leave siblings in a healthy cluster.
                await ReplaceAsync(key, _ => new(new Replacement(value, json, ttl)), cancellationToken);
                break;
        }
    }

    private async Task<T?> UpdateCoreAsync(string key, Func<T?, T?> change, TimeSpan? ttl, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(change);
        ttl = RequestCheck.Ttl(ttl);
        return await ReplaceAsync(key, ChangeAsync, cancellationToken);

        async ValueTask<Replacement> ChangeAsync(KvGetResult read)
        {
            var values = DistinctValues(read);
            if (values.Count > 1 && _merge is null)
            {
                throw new InvalidOperationException(
                    $"The key has {values.Count} siblings, and an update of one would lose the others. Open the bucket with "
                    + "WithMerge(values => ...), or with WithMerge(values => values[^1]) to keep the latest. SetAsync replaces them all.");
            }
            var (old, replaced) = await ParseAsync(() => ReadForUpdate(values), cancellationToken);
            var value = change(old);
            return new(value, value is null ? null : UpdateWriter.Write(value, _type, replaced), ttl ?? TtlToKeep(read));
        }
    }

    private (T? Value, List<Original> Replaced) ReadForUpdate(List<ReadOnlyMemory<byte>> values)
    {
        var read = values.ConvertAll(json => Original.Read(json.Span, _type));
        if (read.Count > 1) return UpdateWriter.Merge(read, _merge!, _type);
        return (read is [var only] ? (T?)only.Value : default, read);
    }

    private Task<T?> ReplaceAsync(string key, Func<KvGetResult, ValueTask<Replacement>> next, CancellationToken cancellationToken) =>
        _queues.RunAsync(Name, key, () => CompareAndSetAsync(key, next, cancellationToken), cancellationToken);

    private async Task<T?> CompareAndSetAsync(
        string key, Func<KvGetResult, ValueTask<Replacement>> next, CancellationToken cancellationToken)
    {
        for (var conflicts = 0; ; conflicts++)
        {
            var read = await ReadForWriteAsync(key, cancellationToken);
            var (value, json, ttl) = await next(read);
            var unchanged = KvCondition.Unchanged(read.ETag);
            var put = new KvPutOptions { ContentType = KvJsonExtensions.Json, Condition = unchanged, Ttl = ttl };
            try
            {
                if (json is not null)
                    await _client.PutAsync(Name, key, json, put, cancellationToken);
                else if (read.IsFound)
                    await _client.DeleteAsync(Name, key, new() { Condition = unchanged }, cancellationToken);
                return value;
            }
            catch (KvException conflict) when (conflict.Code == KvCodes.PreconditionFailed)
            {
                await _client.BackOffAsync(conflicts, cancellationToken);
            }
        }
    }

    private async Task<KvGetResult> ReadForWriteAsync(string key, CancellationToken cancellationToken)
    {
        try
        {
            return await _client.GetAsync(Name, key, null, cancellationToken);
        }
        catch (KvException failure) when (!failure.IsCertainlyUndone)
        {
            throw failure.Restate($"The write was not done, because its read failed with {failure.Code}.", isUndone: true);
        }
    }

    /// <summary>Without JSON, the key is deleted.</summary>
    private readonly record struct Replacement(T? Value, byte[]? Json, TimeSpan? Ttl);
}
