using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;
using OrleansKv.Client.Buckets;
using OrleansKv.Client.Hosting;
using OrleansKv.Client.Json;
using OrleansKv.Coordination;

namespace OrleansKv.Providers.Tables;

/// <summary>A linearizable bucket of JSON documents. With a separator it also has partitions.</summary>
internal sealed class TableBucket(IKvClient client, string name, TimeSpan startTimeout, ILogger logger, string? separator = null)
{
    private static readonly Backoff StartPauses = Backoff.FromMilliseconds(100, 2_000);

    private readonly KeyQueues _queues = new(TimeProvider.System);
    private volatile bool _isPrepared;

    public IKvClient Client => client;

    public string Name => name;

    public static T Parse<T>(ReadOnlyMemory<byte> bytes, JsonTypeInfo<T> type) =>
        JsonSerializer.Deserialize(bytes.Span, type) ?? throw new JsonException("The value is null.");

    /// <summary>Waits until the check passes. A refusal ends the start at once, because Orleans would retry it for minutes.</summary>
    public async Task StartAsync(FeatureCheck check, CancellationToken cancellationToken)
    {
        var waited = Stopwatch.StartNew();
        for (var failures = 0; ; failures++)
        {
            try
            {
                await check.RunAsync(cancellationToken);
                return;
            }
            catch (KvException failure)
            {
                if (!failure.IsTransient || waited.Elapsed >= startTimeout)
                    throw failure.Restate($"{check.Name} cannot use the bucket '{name}'. {failure.Message}", isUndone: true);
                if (failures == 0) logger.WaitingForStore(name, startTimeout, failure.Message);
            }
            await Task.Delay(StartPauses.Pause(failures), cancellationToken);
        }
    }

    /// <summary>Creates the bucket if it is new, and tests that it can be read and written.</summary>
    public async Task ProbeAsync(bool deletes, CancellationToken cancellationToken)
    {
        await PrepareAsync(cancellationToken);
        await BucketProbe.RunAsync(client, name, deletes, cancellationToken);
    }

    public async Task<T?> ReadAsync<T>(string key, JsonTypeInfo<T> type, CancellationToken cancellationToken) where T : class =>
        (await client.GetAsync(name, key, null, cancellationToken)).Value is { } value ? Parse(value.Bytes, type) : null;

    /// <summary>Changes a document by compare-and-set, and returns whether it wrote.</summary>
    /// <remarks>
    /// The function may run several times. Null stands for no document. If it returns its argument, nothing is written.
    /// The client repeats a write under one idempotency key, so a failed condition is never caused by the write itself.
    /// An outcome that stays unknown is thrown.
    /// </remarks>
    public Task<bool> ChangeAsync<T>(string key, JsonTypeInfo<T> type, Func<T?, T?> change, CancellationToken cancellationToken)
        where T : class => _queues.RunAsync(name, key, () => CompareAndSetAsync(key, type, change, cancellationToken), cancellationToken);

    public async Task DeleteAsync(string key, CancellationToken cancellationToken)
    {
        await PrepareAsync(cancellationToken);
        await client.DeleteAsync(name, key, null, cancellationToken);
    }

    private async Task<bool> CompareAndSetAsync<T>(string key, JsonTypeInfo<T> type, Func<T?, T?> change, CancellationToken token)
        where T : class
    {
        await PrepareAsync(token);
        for (var conflicts = 0; ; conflicts++)
        {
            var read = await client.GetAsync(name, key, null, token);
            var found = read.Value is { } value ? Parse(value.Bytes, type) : null;
            var changed = change(found);
            if (ReferenceEquals(changed, found)) return false;

            var unchanged = KvCondition.Unchanged(read.ETag);
            // Zero overrides the bucket's time to live.
            var put = new KvPutOptions { Condition = unchanged, ContentType = "application/json", Ttl = TimeSpan.Zero };
            try
            {
                if (changed is null) await client.DeleteAsync(name, key, new KvDeleteOptions { Condition = unchanged }, token);
                else await client.PutAsync(name, key, JsonSerializer.SerializeToUtf8Bytes(changed, type), put, token);
                return true;
            }
            catch (KvException conflict) when (conflict.Code == KvCodes.PreconditionFailed)
            {
                await client.BackOffAsync(conflicts, token);
            }
        }
    }

    private async ValueTask PrepareAsync(CancellationToken cancellationToken)
    {
        if (_isPrepared) return;
        var found = BucketKinds.RequireKept(await client.GetBucketAsync(name, cancellationToken), name, "the tables of Orleans");
        if (found is { Consistency: Consistency.Eventual, Type: null } || (found.Consistency == Consistency.Linearizable && !Fits(found)))
            found = await CreateAsync(cancellationToken);
        if (!Fits(found))
        {
            var kind = separator is null ? "linearizable" : $"linearizable with partitionBy={separator}";
            throw new KvException(
                KvCodes.BucketInUse, $"The bucket is already in use, and is not {kind}. Set the option Bucket to another name.");
        }
        _isPrepared = true;
    }

    private bool Fits(BucketProperties found) =>
        found.Consistency == Consistency.Linearizable && (separator is null || found.PartitionBy == separator);

    private async Task<BucketProperties> CreateAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await client.UpdateBucketAsync(
                name, found => BucketKinds.AsLinearizable(found) with { PartitionBy = separator ?? found.PartitionBy }, cancellationToken);
        }
        catch (KvException refusal) when (refusal.Code == KvCodes.BucketInUse)
        {
            // The keys may be those of a silo that was faster.
            return await client.GetBucketAsync(name, cancellationToken);
        }
        catch (KvException refusal) when (refusal.Code == KvCodes.Forbidden)
        {
            var properties = separator is null ? "consistency=linearizable" : $"consistency=linearizable partitionBy={separator}";
            throw refusal.Restate($"{refusal.Message} An administrator can run: kv bucket {name} {properties}", isUndone: true);
        }
    }
}
