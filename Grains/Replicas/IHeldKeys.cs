using OrleansKv.AntiEntropy;

namespace OrleansKv.Replicas;

/// <summary>A replica's keys by their hashes. Both methods throw an <see cref="IOException"/> if the store cannot be read.</summary>
internal interface IHeldKeys
{
    /// <summary>Some keys of a bucket in the order of their hashes, from a hash on.</summary>
    ValueTask<ImmutableArray<KeyDigest>> PageAsync(string bucket, ulong from, int maxKeys);

    /// <summary>The hashes of those keys that the replica does not hold with the same digest.</summary>
    ValueTask<List<ulong>> FindDifferingAsync(ImmutableArray<KeyDigest> keys);
}
