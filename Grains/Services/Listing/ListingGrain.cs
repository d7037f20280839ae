using OrleansKv.Listing;
using OrleansKv.Pinning;
using OrleansKv.Services.Access;

namespace OrleansKv.Services.Listing;

/// <summary>Takes the listings of other processes.</summary>
internal sealed class ListingGrain(KeyListing keys) : WorkerGrain, IListingGrain, IOpenToClients
{
    /// <inheritdoc/>
    public ValueTask<NamePage> ListBucketsAsync(string? after, int? limit, CancellationToken cancellationToken) =>
        GrainFactory.GetGrain<IClusterListingGrain>(0).ListBucketsAsync(after, limit, Caller.Key, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<NamePage> ListKeysAsync(KeyListRequest request, CancellationToken cancellationToken) =>
        new(keys.ListKeysAsync(request, cancellationToken));

    /// <inheritdoc/>
    public ValueTask<ValuePage> ListValuesAsync(KeyListRequest request, CancellationToken cancellationToken) =>
        new(keys.ListAsync(request, withValues: true, cancellationToken));
}

/// <summary>
/// Reads a page of one partition at once, like any read. Other listings involve all nodes, and wait for their turn. For the turns of a
/// grain.
/// </summary>
internal sealed class KeyListing(IGrainFactory grains, PartitionListing partitions)
{
    public async Task<NamePage> ListKeysAsync(KeyListRequest request, CancellationToken cancellationToken)
    {
        var page = await ListAsync(request, withValues: false, cancellationToken);
        return new NamePage(page.Error, [.. page.Keys.Select(static listed => listed.Key)], page.Next);
    }

    public async Task<ValuePage> ListAsync(KeyListRequest request, bool withValues, CancellationToken cancellationToken)
    {
        if (!await partitions.TakesAsync(request))
        {
            var page = await grains.GetGrain<IClusterListingGrain>(0).ListKeysAsync(request, withValues, cancellationToken);
            // The node may have learned the bucket only meanwhile. That page has neither the order nor the guarantees of a partition's.
            if (!partitions.IsKnownAsPartition(request)) return page;
        }

        return await partitions.ListAsync(request, withValues, cancellationToken);
    }
}
