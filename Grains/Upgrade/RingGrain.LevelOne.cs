using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Access;
using OrleansKv.Catalog;
using OrleansKv.Coordination;
using OrleansKv.Upgrade;
using OrleansKv.Versioning;

namespace OrleansKv.Ring;

/// <summary>The calls by which nodes spread bucket properties and access keys at feature level 1.</summary>
internal sealed partial class RingGrain
{
    private LevelOne Old => field ??= ServiceProvider.GetRequiredService<LevelOne>();

    private BucketObjects Objects => ServiceProvider.GetRequiredService<BucketObjects>();

    private bool HasCatalog => peers.Catalog.State.Version > 0;

    private BucketCache Cache => HasCatalog
        ? throw new InvalidOperationException("The cluster is past feature level 1. Buckets and access keys change in the catalog.")
        : ServiceProvider.GetRequiredService<BucketCache>();

    public ValueTask<KnownBuckets> FindBucketAsync(string bucket) => new(HasCatalog ? FromCatalog([bucket]) : Cache.Tell(bucket));

    public ValueTask<KnownBuckets> ListBucketsAsync()
    {
        var state = peers.Catalog.State;
        var (known, keys) = HasCatalog
            ? (FromCatalog(state.Buckets.Keys), state.Keys.Values.ToImmutableArray())
            : (Cache.Tell(), Cache.Access.All);
        return new(known with { AccessKeys = keys.IsEmpty ? null : keys });
    }

    public async ValueTask<bool> HasKeysAsync(string bucket) => await peers.HasOwnKeysAsync(store, bucket);

    public ValueTask<bool> KnowsAsync(BucketProperties properties) =>
        ValueTask.FromResult(Enum.IsDefined(properties.Conflict) && (properties.Type is not { } type || Enum.IsDefined(type)));

    /// <exception cref="IOException">The store did not take the reservation.</exception>
    public async ValueTask<bool> ReserveBucketAsync(BucketReservation reservation)
    {
        if (!Old.IsInUse) throw new InvalidOperationException("The node does not run at feature level 1.");
        if (reservation.Attempt > 0)
        {
            Cache.Reserve(reservation);
            if (!await Old.KeepAsync()) throw new IOException("The store did not take the reservation.");
        }
        if (!await HasKeysAsync(reservation.Bucket)) return true;
        // The keys may be the first ones of a bucket that another caller has just made linearizable.
        if (Cache.StateOf(reservation.Bucket) == BucketState.Reserved)
            await Objects.ReadAsync(reservation.Bucket, peers.Time.GetUtcNow() + peers.Options.ReplicaTimeout);
        return Cache.StateOf(reservation.Bucket) == BucketState.Linearizable;
    }

    public async ValueTask ReleaseBucketAsync(BucketReservation reservation)
    {
        Cache.Release(reservation);
        await Old.KeepAsync();
    }

    public async ValueTask BucketChangedAsync(string bucket, BucketProperties properties, HybridTimestamp written)
    {
        Cache.Learn(bucket, properties, written);
        await Old.KeepAsync();
    }

    public async ValueTask AccessChangedAsync(ImmutableArray<AccessKey> keys)
    {
        Cache.Access.Join(keys, peers.Time.GetUtcNow());
        await Old.KeepAsync();
    }

    /// <summary>The last release asks for each feature by itself.</summary>
    private static NodeIntroduction WithLevelOneFlags(NodeIntroduction node) =>
        node with { KnowsConsensus = true, KnowsExpiry = true, AllKnowExpiry = true, KnowsChanges = true };

    /// <summary>A spare may have been away when a bucket became linearizable.</summary>
    private async Task CatchUpAsSpareAsync()
    {
        if (Old.IsInUse && await Objects.LearnFromOthersAsync()) await Old.KeepAsync();
    }

    private KnownBuckets FromCatalog(IEnumerable<string> names) =>
        new([.. names.Select(peers.Catalog.FindWritten).OfType<WrittenBucket>()], IsAll: true);
}
