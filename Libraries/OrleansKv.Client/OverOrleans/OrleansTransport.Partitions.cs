using OrleansKv.Coordination;
using OrleansKv.Deletions;
using OrleansKv.Listing;
using OrleansKv.Membership;
using OrleansKv.Partitions;
using OrleansKv.Replicas;

namespace OrleansKv.Client.OverOrleans;

internal sealed partial class OrleansTransport
{
    public async Task<KvAppendResult> AppendAsync(
        string address, ObjectKey partition, ReadOnlyMemory<byte>[] values, KvAppendOptions options, CancellationToken cancellationToken)
    {
        var request = new AppendRequest(partition.Bucket, partition.Key, [.. values.Select(ValueOf)])
        {
            Expect = options.Expect,
            IdempotencyKey = options.IdempotencyKey,
            Ttl = options.Ttl,
        };
        var result = await CallAsync(address, (IPartitionGrain grain) => grain.AppendAsync(request, cancellationToken), cancellationToken);
        if (result.Error is null) return new(result.Keys, result.Last);
        var failure = CoordinatorErrors.Of(result.Error, 0);
        if (result.Error.Code == KvErrorCode.PreconditionFailed) failure.LastNumber = result.Last;
        throw failure;

        AppendValue ValueOf(ReadOnlyMemory<byte> value) => new([.. value.Span], options.ContentType);
    }

    public async Task TrimAsync(string address, ObjectKey partition, string? to, CancellationToken cancellationToken)
    {
        var (bucket, name) = partition;
        var result = await CallAsync(
            address, (IPartitionGrain grain) => grain.TrimAsync(new(bucket, name, to), cancellationToken), cancellationToken);
        if (result.NeedsDeletion)
            DeletionsOf(await CallAsync(address, (IClusterGrain grain) => grain.StartTrimAsync(bucket, name, to), cancellationToken));
        else if (result.Error is { } error)
            throw CoordinatorErrors.Of(error, 0);
    }

    /// <summary>Makes the request for a page. If the options say so, it first waits until that has a key.</summary>
    private async ValueTask<KeyListRequest> AwaitPageAsync(
        string address, string bucket, KvListOptions options, string? after, CancellationToken cancellationToken)
    {
        var listing = new KeyListRequest(bucket, options.Prefix, after, options.PageSize)
        {
            From = options.From is "" ? null : options.From,
            To = options.To,
            Reverse = options.Reverse,
        };
        if (options.Wait == TimeSpan.Zero) return listing;
        var result = await WaitRequest.RunAsync(listing, options.Wait, TimeProvider.System, StepAsync, cancellationToken);
        return result.Error is { } error ? throw CoordinatorErrors.Of(error, 0) : listing;

        // It is silent on purpose, which says nothing of its gateway.
        ValueTask<WaitResult> StepAsync(WaitRequest step) =>
            new(CallAsync<IPartitionGrain, WaitResult>(address, (_, grain) => grain.WaitAsync(step, cancellationToken), cancellationToken));
    }
}
