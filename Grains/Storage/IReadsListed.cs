using OrleansKv.Storage.Index;

namespace OrleansKv.Storage;

/// <summary>A range's store that reads a page of its index at once, without lookups and without filling its cache.</summary>
internal interface IReadsListed
{
    /// <summary>Keys that were left out of the index because their records were damaged. They may have been repaired since.</summary>
    IReadOnlyCollection<ObjectKey> Unlisted => [];

    /// <summary>For each key, the listed version set or a later one. Null where it takes <see cref="IRangeStore.ReadAsync"/>.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    ValueTask<VersionSet?[]> ReadListedAsync(List<PlacedKey> keys);
}
