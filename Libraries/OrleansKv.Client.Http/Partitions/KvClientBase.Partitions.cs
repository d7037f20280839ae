using OrleansKv.Client.Requests;
using OrleansKv.Client.Transport;
using OrleansKv.Partitions;

namespace OrleansKv.Client;

public abstract partial class KvClientBase
{
    /// <inheritdoc/>
    public Task<KvAppendResult> AppendAsync(
        string bucket, string partition, ReadOnlyMemory<byte> value, KvAppendOptions? options = null,
        CancellationToken cancellationToken = default) => AppendManyAsync(bucket, partition, [value], options, cancellationToken);

    /// <inheritdoc/>
    public async Task<KvAppendResult> AppendManyAsync(
        string bucket, string partition, IEnumerable<ReadOnlyMemory<byte>> values, KvAppendOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(values);
        var (name, all) = (RequestCheck.Key(bucket, partition), values.Take(AppendLimits.MaxValues + 1).ToArray());
        if (all.Length is 0 or > AppendLimits.MaxValues)
            throw KvErrors.Invalid($"An append must have 1 to {AppendLimits.MaxValues} values.");
        if (options?.Expect < 0) throw KvErrors.Invalid("Expect must be a number that the partition has given, or 0.");
        foreach (var value in all) RequestCheck.Value(value, _options.MaxValueBytes);
        var sent = new KvAppendOptions
        {
            Expect = options?.Expect,
            IdempotencyKey = RequestCheck.Id(options?.IdempotencyKey),
            ContentType = RequestCheck.ContentType(options?.ContentType),
            Ttl = RequestCheck.Ttl(options?.Ttl),
        };
        var result = await _runner.RunAsync(
            new Call("append", name, null, IsWrite: true, MayRepeat: true),
            (address, token) => _transport.AppendAsync(address, name, all, sent, token), static _ => 0, cancellationToken);
        Buckets.NoteSeparator(bucket, result.Key[partition.Length..^PartitionNames.Digits]);
        return result;
    }

    /// <inheritdoc/>
    public async Task TrimAsync(string bucket, string partition, string before, CancellationToken cancellationToken = default) =>
        await TrimCoreAsync(bucket, partition, RequestCheck.Key(bucket, before).Key, cancellationToken);

    /// <inheritdoc/>
    public Task DeletePartitionAsync(string bucket, string partition, CancellationToken cancellationToken = default) =>
        TrimCoreAsync(bucket, partition, to: null, cancellationToken);

    private async Task TrimCoreAsync(string bucket, string partition, string? to, CancellationToken cancellationToken)
    {
        var name = RequestCheck.Key(bucket, partition);
        // Not repeated: the first attempt could arrive late, and delete what was written after the second.
        await _runner.RunAsync(new Call("trim", null, null, IsWrite: true, MayRepeat: false), TryAsync, static _ => 0, cancellationToken);

        async Task<bool> TryAsync(string address, CancellationToken token)
        {
            await _transport.TrimAsync(address, name, to, token);
            return true;
        }
    }
}
