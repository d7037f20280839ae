using OrleansKv.Client.Buckets;
using OrleansKv.Client.Json;
using OrleansKv.Client.Json.Values;
using OrleansKv.Client.Transport;
using OrleansKv.Coordination;

namespace OrleansKv.Client;

/// <summary>Read-modify-write in a linearizable bucket.</summary>
public static class KvUpdateExtensions
{
    /// <summary>
    /// Replaces a value by a function of it, with compare-and-set. If another writer was faster, it reads again and calls the function
    /// again. At most one result is written.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">A linearizable bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="change">Gets null for a missing key, and returns null to delete it. If it throws, nothing is written.</param>
    /// <param name="options">The media type and time to live, if they are to change. No context, condition or idempotency key.</param>
    /// <param name="cancellationToken">Ends the wait and the retries.</param>
    /// <exception cref="KvException">The update was refused or failed: see <see cref="KvException.Outcome"/>.</exception>
    public static async Task<KvWriteResult> UpdateAsync(
        this IKvClient client, string bucket, string key, Func<byte[]?, byte[]?> change, KvPutOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(change);
        options ??= new KvPutOptions();
        if (options is not { Context: null, Condition: null, IdempotencyKey: null })
            throw KvErrors.Invalid("An update makes its own conditions and idempotency keys, and takes no context.");
        using var turn = KeyQueues.Of(client).Begin();
        for (var conflicts = 0; ; conflicts++)
        {
            await turn.BeforeUpdateAsync([new(bucket, key)], cancellationToken);
            var read = await ReadAsync(client, bucket, key, options.Timeout, cancellationToken);
            var changed = change(read.Value?.Bytes.ToArray());
            if (changed is null && !read.IsFound) return new KvWriteResult(null, null);
            var put = options with
            {
                Condition = KvCondition.Unchanged(read.ETag),
                ContentType = options.ContentType ?? read.Value?.ContentType,
                Ttl = options.Ttl ?? KeptTtl.Value,
            };
            try
            {
                return changed is null
                    ? await client.DeleteAsync(bucket, key, new() { Condition = put.Condition, Timeout = put.Timeout }, cancellationToken)
                    : await client.PutAsync(bucket, key, changed, put, cancellationToken);
            }
            catch (KvException conflict) when (conflict.Code == KvCodes.PreconditionFailed)
            {
                await client.BackOffAsync(conflicts, cancellationToken);
            }
        }
    }

    /// <summary>Does what <see cref="UpdateAsync"/> does for a JSON value, and returns the value that was written.</summary>
    /// <typeparam name="T">What the JSON stands for.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="bucket">A linearizable bucket.</param>
    /// <param name="key">The key.</param>
    /// <param name="change">Gets the type's default for a missing key, and returns null to delete it.</param>
    /// <param name="type">How the value is read and written.</param>
    /// <param name="options">The time to live, if it is to change.</param>
    /// <param name="cancellationToken">Ends the wait and the retries.</param>
    /// <exception cref="KvException">The update was refused or failed: see <see cref="KvException.Outcome"/>.</exception>
    /// <exception cref="JsonException">The stored value is not of the type.</exception>
    public static async Task<KvJsonResult<T>> UpdateJsonAsync<T>(
        this IKvClient client, string bucket, string key, Func<T?, T?> change, JsonTypeInfo<T> type, KvPutOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        var value = default(T);
        var json = (options ?? new KvPutOptions()) with { ContentType = "application/json" };
        var written = await client.UpdateAsync(bucket, key, Change, json, cancellationToken);
        return new KvJsonResult<T>(value is not null, value, null, written.ETag) { Revision = written.Revision };

        byte[]? Change(byte[]? old)
        {
            var read = old is null ? null : Original.Read(old, type);
            value = change(read is null ? default : (T?)read.Value);
            return value is null ? null : UpdateWriter.Write(value, type, read is null ? [] : [read]);
        }
    }

    internal static TimeProvider Clock(this IKvClient client) => (client as KvClientBase)?.Time ?? TimeProvider.System;

    /// <summary>Waits at random for up to 8 ms at first, and up to 256 ms later, so that rivals take turns.</summary>
    internal static Task BackOffAsync(this IKvClient client, int failures, CancellationToken cancellationToken)
    {
        var most = (int)Backoff.FromMilliseconds(8, 256).Pause(failures).TotalMilliseconds;
        return Task.Delay(TimeSpan.FromMilliseconds(Random.Shared.Next(1, most)), client.Clock(), cancellationToken);
    }

    private static async Task<KvGetResult> ReadAsync(
        IKvClient client, string bucket, string key, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        try
        {
            var read = await client.GetAsync(bucket, key, new KvGetOptions { Timeout = timeout }, cancellationToken);
            if (read.Revision is null) await BucketKinds.RequireLinearizableAsync(client, bucket, "An update", cancellationToken);
            return read;
        }
        catch (KvException failure) when (!failure.IsCertainlyUndone)
        {
            throw failure.Restate($"The update was not done, because its read failed with {failure.Code}.", isUndone: true);
        }
    }
}
