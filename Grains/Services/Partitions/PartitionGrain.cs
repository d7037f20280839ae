using OrleansKv.Pinning;

namespace OrleansKv.Services.Partitions;

/// <summary>Takes the appends, trims and waits of other processes.</summary>
internal sealed class PartitionGrain(PartitionRequests requests) : WorkerGrain, IPartitionGrain, IOpenToClients
{
    /// <inheritdoc/>
    public ValueTask<AppendResult> AppendAsync(AppendRequest request, CancellationToken cancellationToken) =>
        requests.AppendAsync(request, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<TrimResult> TrimAsync(TrimRequest request, CancellationToken cancellationToken) =>
        requests.TrimAsync(request, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<WaitResult> WaitAsync(WaitRequest request, CancellationToken cancellationToken) =>
        requests.WaitAsync(request, cancellationToken);
}
