using OrleansKv.Access;
using OrleansKv.Listing;
using OrleansKv.Services.Listing;

namespace OrleansKv.Services.Partitions;

/// <summary>Takes pages and appends from the node's own front door without a message, as <see cref="OwnCoordinators"/> does keys.</summary>
internal sealed class OwnPartitions(IGrainFactory grains, OwnCoordinators own, KeyListing keys, PartitionRequests requests)
    : IListingGrain, IPartitionGrain
{
    public ValueTask<NamePage> ListKeysAsync(KeyListRequest request, CancellationToken cancellationToken) =>
        own.RunInTurnAsync(AccessNeed.List, request, () => keys.ListKeysAsync(request, cancellationToken));

    public ValueTask<ValuePage> ListValuesAsync(KeyListRequest request, CancellationToken cancellationToken) =>
        own.RunInTurnAsync(AccessNeed.ReadAndList, request, () => keys.ListAsync(request, withValues: true, cancellationToken));

    public ValueTask<AppendResult> AppendAsync(AppendRequest request, CancellationToken cancellationToken) =>
        own.RunInTurnAsync(AccessNeed.Write, request, () => requests.AppendAsync(request, cancellationToken).AsTask());

    public ValueTask<NamePage> ListBucketsAsync(string? after, int? limit, CancellationToken cancellationToken) =>
        grains.GetGrain<IListingGrain>(0).ListBucketsAsync(after, limit, cancellationToken);

    public ValueTask<TrimResult> TrimAsync(TrimRequest request, CancellationToken cancellationToken) =>
        grains.GetGrain<IPartitionGrain>(0).TrimAsync(request, cancellationToken);

    public ValueTask<WaitResult> WaitAsync(WaitRequest request, CancellationToken cancellationToken) =>
        grains.GetGrain<IPartitionGrain>(0).WaitAsync(request, cancellationToken);
}
