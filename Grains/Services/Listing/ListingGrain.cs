using OrleansKv.Listing;
using OrleansKv.Pinning;
using OrleansKv.Services.Access;

namespace OrleansKv.Services.Listing;

/// <summary>Reads a page of one partition at once, like any read. Other listings involve all nodes, and wait for their turn.</summary>
internal sealed class ListingGrain(PartitionListing partitions) : WorkerGrain, IListingGrain, IOpenToClients
{
    private IClusterListingGrain Cluster => GrainFactory.GetGrain<IClusterListingGrain>(0);

    /// <inheritdoc/>
    public ValueTask<NamePage> ListBucketsAsync(string? after, int? limit, CancellationToken cancellationToken) =>
        Cluster.ListBucketsAsync(after, limit, Caller.Key, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<NamePage> ListKeysAsync(KeyListRequest request, CancellationToken cancellationToken)
    {
        var page = await ListAsync(request, withValues: false, cancellationToken);
        return new NamePage(page.Error, [.. page.Keys.Select(static listed => listed.Key)], page.Next);
    }

    /// <inheritdoc/>
    public ValueTask<ValuePage> ListValuesAsync(KeyListRequest request, CancellationToken cancellationToken) =>
        ListAsync(request, withValues: true, cancellationToken);

    private async ValueTask<ValuePage> ListAsync(KeyListRequest request, bool withValues, CancellationToken cancellationToken) =>
        await partitions.TakesAsync(request)
            ? await partitions.ListAsync(request, withValues, cancellationToken)
            : await Cluster.ListKeysAsync(request, withValues, cancellationToken);
}
