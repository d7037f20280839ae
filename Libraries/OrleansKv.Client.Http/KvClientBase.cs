using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Client.Batches;
using OrleansKv.Client.Buckets;
using OrleansKv.Client.Json;
using OrleansKv.Client.Requests;
using OrleansKv.Client.Routing;
using OrleansKv.Client.Telemetry;
using OrleansKv.Client.Transport;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Client;

/// <summary>What the clients have in common, whichever way their requests go: <c>KvHttpClient</c> and, in the package OrleansKv.Client, <c>KvClient</c>.</summary>
public abstract partial class KvClientBase : IKvClient, IAsyncDisposable, IDisposable
{
    private readonly KvClientOptions _options;
    private readonly IKvTransport _transport;
    private readonly RequestRunner _runner;

    internal KvClientBase(KvClientOptions options, IKvTransport transport, ILogger? logger, TimeProvider? time, Func<double>? random = null)
    {
        // The caller may change its options after they were checked.
        options = options with { };
        (_options, _transport) = (options, transport);
        logger ??= NullLogger.Instance;
        if (options.Doubts is { } doubts) logger.DoubtfulDuration(doubts);
        Time = time ??= TimeProvider.System;
        var unreachable = new UnreachableAddresses(options.UnreachableFor, time);
        var http = transport as Http.HttpTransport;
        var slow = http is null ? null : new SlowAddresses(http.IsHealthyAsync, time, logger);
        var ring = new RingCache(transport, options, unreachable, slow, time, logger, DiscoveredNodes.For(http, options, time, logger));
        _runner = new RequestRunner(
            options, transport, ring, unreachable, slow, new RetryPauses(options, random ?? Random.Shared.NextDouble), time, logger);
        Bulk = new BulkPuts(this, http, _runner, options, time);
        Recent = new RecentBuckets(this, time);
        Queues = new KeyQueues(time);
    }

    internal TimeProvider Time { get; }

    internal BucketKinds Buckets => _runner.Buckets;

    internal RecentBuckets Recent { get; }

    internal KeyQueues Queues { get; }

    /// <inheritdoc/>
    public async Task<KvGetResult> GetAsync(string bucket, string key, KvGetOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new KvGetOptions();
        var name = RequestCheck.Key(bucket, key);
        if (options.IsPartial) RequestCheck.Part([.. options.Field ?? [], options.Element ?? options.After ?? ""]);
        var sent = options with { Timeout = RequestCheck.Timeout(options.Timeout) };
        var result = await _runner.RunAsync(
            new Call("get", name, sent.Timeout, IsWrite: false, MayRepeat: true) { IsTimed = true },
            (address, token) => _transport.GetAsync(address, name, sent, token), static result => result.RingVersion, cancellationToken);
        return result.HasSiblings && options.Resolver is { } resolver ? await ResolveAsync(name, result, resolver, options, cancellationToken) : result;
    }

    /// <inheritdoc/>
    public async Task<KvWriteResult> PutAsync(string bucket, string key, ReadOnlyMemory<byte> value, KvPutOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new KvPutOptions();
        var name = RequestCheck.Key(bucket, key);
        RequestCheck.Value(value, _options.MaxValueBytes);
        var bytes = ImmutableArray.Create(value.Span);
        var sent = options with
        {
            ContentType = RequestCheck.ContentType(options.ContentType),
            Context = RequestCheck.Context(options.Context),
            Timeout = RequestCheck.Timeout(options.Timeout),
            Ttl = options.Ttl == KeptTtl.Value ? options.Ttl : RequestCheck.Ttl(options.Ttl),
            IdempotencyKey = RequestCheck.Id(options.IdempotencyKey),
        };

        // A put without a condition is not repeated: a busy key forgets the first try within moments, and an older cluster never knew it.
        var call = new Call("put", name, sent.Timeout, IsWrite: true, MayRepeat: options.Condition is { EndsWithWrite: true })
        {
            IsTimed = value.Length <= SlowAddresses.LargeBytes,
        };
        var attempts = options.IdempotencyKey is null || options.IsKeyNew ? 0 : 1;
        return await _runner.RunAsync(
            call, (address, token) => _transport.PutAsync(address, name, bytes, sent with { IsKeyNew = attempts++ == 0 }, token),
            static result => result.RingVersion, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<KvWriteResult> DeleteAsync(string bucket, string key, KvDeleteOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new KvDeleteOptions();
        var name = RequestCheck.Key(bucket, key);
        if (options.Condition == KvCondition.Absent)
            throw KvErrors.Invalid("A delete of a key that must have no value has no meaning.");
        var sent = options with
        {
            Context = RequestCheck.Context(options.Context),
            Timeout = RequestCheck.Timeout(options.Timeout),
            IdempotencyKey = RequestCheck.Id(options.IdempotencyKey),
        };

        // With a context the same versions go, however often it is tried; without one a second try would take along what was written meanwhile.
        var call = new Call("delete", name, sent.Timeout, IsWrite: true, MayRepeat: options.Condition?.EndsWithWrite ?? options.Context is not null)
        {
            IsTimed = true,
        };
        var attempts = options.IdempotencyKey is null || options.IsKeyNew ? 0 : 1;
        return await _runner.RunAsync(
            call, (address, token) => _transport.DeleteAsync(address, name, sent with { IsKeyNew = attempts++ == 0 }, token),
            static result => result.RingVersion, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<KvWriteResult?> TouchAsync(
        string bucket, string key, TimeSpan ttl, KvTouchOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new KvTouchOptions();
        var name = RequestCheck.Key(bucket, key);
        var life = RequestCheck.Ttl(ttl)!.Value;
        var sent = options with
        {
            Timeout = RequestCheck.Timeout(options.Timeout),
            IdempotencyKey = RequestCheck.Id(options.IdempotencyKey),
        };

        // The second time the value lives long enough already.
        var call = new Call("touch", name, sent.Timeout, IsWrite: true, MayRepeat: true) { IsTimed = true };
        return await _runner.RunAsync(
            call, (address, token) => _transport.TouchAsync(address, name, life, sent, token), static result => result?.RingVersion ?? 0, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<KvUpdateResult> UpdateAsync(
        string bucket, string key, KvOperation operation, KvUpdateOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(operation);
        options ??= new KvUpdateOptions();
        var name = RequestCheck.Key(bucket, key);
        RequestCheck.Operation(operation);
        var sent = options with
        {
            Id = RequestCheck.Id(options.Id),
            Ttl = RequestCheck.Ttl(options.Ttl),
            Timeout = RequestCheck.Timeout(options.Timeout),
        };

        // All tries have the same name: however many of them are carried out, one counts.
        var call = new Call("update", name, sent.Timeout, IsWrite: true, MayRepeat: true) { IsTimed = true };
        var attempts = options.Id is null || options.IsKeyNew ? 0 : 1;
        return await _runner.RunAsync(
            call, (address, token) => _transport.UpdateAsync(address, name, operation, sent with { IsKeyNew = attempts++ == 0 }, token),
            static result => result.RingVersion, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<BucketProperties> GetBucketAsync(string bucket, CancellationToken cancellationToken = default)
    {
        RequestCheck.Bucket(bucket);
        var properties = await _runner.RunAsync(
            new Call("get-bucket", null, null, IsWrite: false, MayRepeat: true),
            (address, token) => _transport.GetBucketAsync(address, bucket, token), static _ => 0, cancellationToken);
        Buckets.NoteSeparator(bucket, properties.PartitionBy);
        return properties;
    }

    /// <inheritdoc/>
    public async Task<BucketProperties> PutBucketAsync(string bucket, BucketProperties properties, CancellationToken cancellationToken = default)
    {
        RequestCheck.Bucket(bucket);
        ArgumentNullException.ThrowIfNull(properties);
        properties = properties with { Ttl = RequestCheck.Ttl(properties.Ttl) };

        // All properties are replaced: a second time they are the same.
        var inForce = await _runner.RunAsync(
            new Call("put-bucket", null, null, IsWrite: true, MayRepeat: true),
            (address, token) => _transport.PutBucketAsync(address, bucket, properties, token), static _ => 0, cancellationToken);
        return Recent.Note(bucket, inForce);
    }

    /// <inheritdoc/>
    public Task<ImmutableArray<KvOutcome<KvGetResult>>> GetManyAsync(
        IReadOnlyList<ObjectKey> keys, KvGetOptions? options = null, CancellationToken cancellationToken = default) =>
        BulkReads.RunAsync(
            GetAsync, _transport is Http.HttpTransport http ? http.SharesReads : null, keys, options, _options.BatchConcurrency,
            cancellationToken);

    /// <inheritdoc/>
    public Task<ImmutableArray<KvOutcome<KvWriteResult>>> PutManyAsync(IReadOnlyList<KvPut> puts, CancellationToken cancellationToken = default) =>
        Bulk.RunAsync(puts, cancellationToken);

    internal BulkPuts Bulk { get; }

    /// <inheritdoc/>
    public Task<ImmutableArray<KvOutcome<KvWriteResult>>> DeleteManyAsync(IReadOnlyList<KvDelete> deletes, CancellationToken cancellationToken = default) =>
        Batch.RunAsync(deletes, static delete => delete.Key, _options.BatchConcurrency, (delete, token) => DeleteAsync(delete.Key.Bucket, delete.Key.Key, delete.Options, token), cancellationToken);

    /// <summary>Closes the connections that the client has made itself; the application's Orleans client stays as it is.</summary>
    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        _runner.Close();
        return _transport.DisposeAsync();
    }

    /// <summary>Closes the same connections, and waits until that is done.</summary>
    public void Dispose()
    {
        GC.SuppressFinalize(this);
        _runner.Close();
        // On a thread of its own: the caller's may be the one that the work would go on with.
        Task.Run(async () => await _transport.DisposeAsync()).GetAwaiter().GetResult();
    }

    private async Task<KvGetResult> ResolveAsync(ObjectKey key, KvGetResult read, KvResolver resolver, KvGetOptions options, CancellationToken cancellationToken)
    {
        if (await resolver(key, read, cancellationToken) is not { } resolution)
            return read;
        var latest = read.Siblings.Max(static sibling => sibling.LastModified);
        // Who does not say how long it is to live wants no other time than the siblings had.
        var expires = resolution.Ttl is null && read.Siblings.All(static sibling => sibling.ExpiresAt is not null)
            ? read.Siblings.Max(static sibling => sibling.ExpiresAt)
            : null;
        var value = new KvValue(resolution.Bytes, resolution.ContentType ?? KvValue.DefaultContentType, latest, expires);
        if (!options.WriteBack)
            return read with { Siblings = [value] };
        var put = new KvPutOptions
        {
            ContentType = resolution.ContentType,
            Context = read.Context,
            Sloppy = options.Sloppy,
            Timeout = options.Timeout,
            Ttl = resolution.Ttl ?? value.TtlAt(read.ReadAt ?? Time.GetUtcNow()),
        };
        var written = await PutAsync(key.Bucket, key.Key, resolution.Bytes, put, cancellationToken);
        return new KvGetResult([value], written.Context, written.ETag);
    }
}
