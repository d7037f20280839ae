using System.Runtime.InteropServices;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Usage;
using OrleansKv.Pinning;
using OrleansKv.Redis;
using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Services.Keyspace;

/// <summary>Stores imported Redis keys. Each is one write, with its value and its expiry.</summary>
internal sealed class ImportGrain(
    IServiceProvider services, CoordinationOptions options, TimeProvider time, RequestRunner runner, Registers registers,
    CollectionPages pages, Peers peers)
    : WorkerGrain, IImportGrain, IOpenToClients
{
    private const int KeysAtOnce = 64;

    private readonly DatabaseNames _names = services.GetService<DatabaseNames>() ?? DatabaseNames.Default;

    private IKeyspaceGrain Keyspace => GrainFactory.GetGrain<IKeyspaceGrain>(0);

    public ValueTask<ImportLimits> DescribeAsync() => new(
        new ImportLimits(_names.BucketPrefix, _names.Count, options.MaxValueBytes, time.GetUtcNow().ToUnixTimeMilliseconds())
        {
            MaxCollectionBytes = CollectionPages.AreAllowed(peers, $"{_names.BucketPrefix}0") ? ImportLimits.LargestCollection : 0,
        });

    public ValueTask<ImportResult> StoreAsync(string bucket, ImportBatch batch) => runner.MeasureAsync(
        KvOperation.PutMany, this, (bucket, batch),
        Math.Min(batch.Keys.Sum(static key => (long)key.Value.Length), options.MaxRequestBytesInFlight),
        static (self, request) => self.RunAsync(request.bucket, request.batch), static (_, error) => Refused(error),
        static result => result.Error, CancellationToken.None);

    private static ImportResult Refused(RequestError error) => new(error.NotDone(), []);

    private async Task<ImportResult> RunAsync(string bucket, ImportBatch batch)
    {
        if (Check(bucket, batch) is { } invalid) return Refused(invalid);
        var found = await Keyspace.FindWritableAsync([bucket]);
        if (found.Error is not null) return Refused(found.Error);
        // A scan refuses a plain bucket as the creation would, and creates nothing.
        if (batch.Keys.IsEmpty) return new(found.Names.IsEmpty ? (await Keyspace.ScanAsync(bucket, 0, 1)).Error : null, []);
        if (found.Names.IsEmpty && await Keyspace.CreateAsync(bucket) is { } missing) return Refused(missing);
        var bytes = batch.Keys.Sum(static key => (long)Quotas.RecordBytes + key.Key.Length + key.Value.Length);
        var (refusal, target) = await runner.PrepareAsync(new(bucket, "*"), r: null, w: null, timeout: null, sloppy: null, adds: bytes);
        if (target is null) return Refused(refusal!);
        using var room = target.Room;

        // A key that began later could run into the deadline.
        var lastStart = target.Deadline - ((target.Deadline - time.GetUtcNow()) / 2);
        var (statuses, next, failure) = (new ImportStatus[batch.Keys.Length], 0, default(RequestError));
        await Task.WhenAll(Enumerable.Range(0, KeysAtOnce).Select(async _ =>
        {
            while (next++ is var i && i < statuses.Length && (i == 0 || time.GetUtcNow() <= lastStart))
            {
                var key = batch.Keys[i];
                var (status, error) = await StoreKeyAsync(target with { Key = new ObjectKey(bucket, key.Key) }, key, batch.IfAbsent);
                if (error is null) statuses[i] = status;
                else if (failure?.Outcome != FailureOutcome.Unknown) failure = error;
            }
        }));
        return statuses.All(static status => status == ImportStatus.Pending) ? new(failure, []) : new(null, [.. statuses]);
    }

    private RequestError? Check(string bucket, ImportBatch batch)
    {
        if (!_names.Contains(bucket)) return RequestRules.Invalid("The bucket is not that of a Redis database.");
        if (batch.Keys.Length > BulkLimits.MaxPuts) return RequestRules.Invalid($"There are more than {BulkLimits.MaxPuts} keys.");
        foreach (var key in batch.Keys)
        {
            var put = new PutRequest(new ObjectKey(bucket, key.Key), IsLarge(bucket, key) ? [] : key.Value, null, null, null, null, null);
            if ((RequestRules.Check(put.Key) ?? RequestRules.CheckContent(put, options)) is { } invalid) return invalid;
            if (key.ExpiresAt <= 0) return RequestRules.Invalid("An expiry must be a positive number of Unix milliseconds.");
            if (key.ContentType is not null && CollectionFormat.TypeOf(key.ContentType) == KeyType.String)
                return RequestRules.Invalid("A media type must be that of a Redis collection.");
        }

        return null;
    }

    private async Task<(ImportStatus Status, RequestError? Error)> StoreKeyAsync(DataTarget target, ImportedKey key, bool ifAbsent)
    {
        if (IsLarge(target.Key.Bucket, key))
        {
            var (failure, head) = await StorePagesAsync(target.Key, key);
            if (failure is not null) return (ImportStatus.Pending, failure);
            key = new(key.Key, [.. head!.Write()], key.ContentType, key.ExpiresAt);
            target = target.Within(options.RequestTimeout, time);
        }

        var put = new RegisterOperation(RegisterAction.Put) { Content = ValueChecksum.Create(key.Value, key.ContentType, key.ExpiresAt) };
        var created = await registers.RunAsync(target, put with { Condition = BulkPut.Absent });
        if (created.Error?.Code != KvErrorCode.PreconditionFailed) return (ImportStatus.Written, created.Error);
        var (error, read, _) = await registers.RunAsync(target, RegisterOperation.Read);
        if (error is not null) return (ImportStatus.Pending, error);
        if (read!.Content is { } held && (held.ContentType, held.ExpiresAt) == (key.ContentType, key.ExpiresAt)
            && held.Value.AsSpan().SequenceEqual(key.Value.AsSpan()))
            return (ImportStatus.Unchanged, null);
        return ifAbsent ? (ImportStatus.Kept, null) : (ImportStatus.Written, (await registers.RunAsync(target, put)).Error);
    }

    private bool IsLarge(string bucket, ImportedKey key) => key.ContentType is not null && key.Value.Length > options.MaxValueBytes
        && key.Value.Length <= ImportLimits.LargestCollection && CollectionPages.AreAllowed(peers, bucket);

    /// <summary>Equal collections get equal heads, so a second import finds its key unchanged.</summary>
    private async Task<(RequestError? Error, PagedHead? Head)> StorePagesAsync(ObjectKey name, ImportedKey key)
    {
        PagedHead head;
        try
        {
            var type = CollectionFormat.TypeOf(key.ContentType);
            var entries = new FlatCollection(type, ImmutableCollectionsMarshal.AsArray(key.Value), new(key.Value.Length)).All();
            if (entries.Any(entry => Math.Max(entry.Name.Length, entry.Value.Length) > options.MaxValueBytes))
                return (RequestRules.Invalid($"An element of a collection has over {options.MaxValueBytes} bytes.").NotDone(), null);
            head = PagedHead.Read(PagedCollection.HeadOf(type, entries));
        }
        catch (CommandException)
        {
            return (RequestRules.Invalid("A collection is not in the stored format.").NotDone(), null);
        }

        return head.Spill() is var (rest, all) ? (await pages.StoreAsync(name, all), rest) : (null, head);
    }
}
