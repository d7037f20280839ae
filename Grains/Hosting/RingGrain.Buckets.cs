using OrleansKv.Access;
using OrleansKv.Coordination;
using OrleansKv.Versioning;

namespace OrleansKv.Ring;

/// <summary>The public calls about buckets and access keys from before the catalog. No node makes them.</summary>
internal sealed partial class RingGrain
{
    public ValueTask<KnownBuckets> FindBucketAsync(string bucket) => new(FromCatalog([bucket]));

    public ValueTask<KnownBuckets> ListBucketsAsync()
    {
        var state = peers.Catalog.State;
        return new(FromCatalog(state.Buckets.Keys) with { AccessKeys = state.Keys.IsEmpty ? null : [.. state.Keys.Values] });
    }

    public async ValueTask<bool> HasKeysAsync(string bucket) => await peers.HasOwnKeysAsync(store, bucket);

    public ValueTask<bool> KnowsAsync(BucketProperties properties) =>
        ValueTask.FromResult(Enum.IsDefined(properties.Conflict) && (properties.Type is not { } type || Enum.IsDefined(type)));

    public ValueTask<bool> ReserveBucketAsync(BucketReservation reservation) => throw Retired();

    public ValueTask ReleaseBucketAsync(BucketReservation reservation) => throw Retired();

    public ValueTask BucketChangedAsync(string bucket, BucketProperties properties, HybridTimestamp written) => throw Retired();

    public ValueTask AccessChangedAsync(ImmutableArray<AccessKey> keys) => throw Retired();

    private static InvalidOperationException Retired() =>
        new("The cluster is past feature level 1. Buckets and access keys change in the catalog.");

    private KnownBuckets FromCatalog(IEnumerable<string> names) =>
        new([.. names.Select(peers.Catalog.FindWritten).OfType<WrittenBucket>()], IsAll: peers.Catalog.State.Version > 0);
}
