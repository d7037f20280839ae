using OrleansKv.Replicas;
using OrleansKv.Services.Indexes;
using OrleansKv.Storage;
using OrleansKv.Versioning;

namespace OrleansKv.AntiEntropy;

/// <summary>Puts version sets into a store as they are, with no merge, and tells the indexes as a replica would.</summary>
internal static class ObservedStore
{
    public static async ValueTask<uint> WriteAsync(this IRangeStore store, ReplicaIndexes indexes, ObjectKey key, VersionSet set)
    {
        var digest = await store.WriteAsync(key, set);
        indexes.OnCommitted(new Commit(0, key, set, digest, null));
        return digest;
    }
}
