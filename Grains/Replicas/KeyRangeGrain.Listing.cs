using OrleansKv.AntiEntropy;
using OrleansKv.Listing;

namespace OrleansKv.Replicas;

/// <content>What listings ask of the replica.</content>
public sealed partial class KeyRangeGrain
{
    private const int ReadsAtOnce = 8;

    /// <inheritdoc/>
    public ValueTask<HeldNames> ListKeysAsync(HeldNamesRequest request) => _listing.ListAsync(request, withCells: false);

    /// <inheritdoc/>
    public ValueTask<HeldNames> ListCellsAsync(HeldNamesRequest request) => _listing.ListAsync(request, withCells: true);

    /// <inheritdoc/>
    public ValueTask<FetchReply> ReadKeysAsync(string bucket, ImmutableArray<string> keys, bool withValues, int maxBytes) =>
        ReadAllAsync(keys.Length, i => new ObjectKey(bucket, keys[i]), withValues, maxBytes, ReadsAtOnce);

    /// <inheritdoc/>
    public async ValueTask<ImmutableArray<string>> ListBucketsAsync() => [.. (await _range.GetAsync()).Buckets];
}
