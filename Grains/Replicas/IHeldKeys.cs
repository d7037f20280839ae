using OrleansKv.Storage.Index;

namespace OrleansKv.Replicas;

/// <summary>A replica's keys. All methods throw an <see cref="IOException"/> if the store or its index cannot be read.</summary>
internal interface IHeldKeys
{
    /// <summary>The range's part of the index, for one operation. It shows every commit.</summary>
    ValueTask<RangeKeys> GetKeysAsync();

    /// <summary>Some keys of a bucket in the order of their hashes, from a hash on.</summary>
    ValueTask<ImmutableArray<KeyDigest>> PageAsync(string bucket, ulong from, int maxKeys);

    /// <summary>The hashes of those keys of a page that the replica does not hold with the same digest. A write may overtake it.</summary>
    ValueTask<List<ulong>> FindDifferingAsync(ImmutableArray<KeyDigest> keys);
}
