namespace OrleansKv.Redis;

/// <summary>Asks a node for its keys of a linearizable bucket, in consecutive key ranges.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="N">Its number of home replicas.</param>
/// <param name="From">The first position.</param>
/// <param name="Versions">The version of each range, from that of the first position on.</param>
/// <param name="MaxKeys">After so many keys the node stops.</param>
/// <param name="Detail">Which keys it names.</param>
[GenerateSerializer, Immutable, Alias("kv.ScanCall")]
internal sealed record ScanCall(
    [property: Id(0)] string Bucket,
    [property: Id(1)] int N,
    [property: Id(2)] long From,
    [property: Id(3)] ImmutableArray<long> Versions,
    [property: Id(4)] int MaxKeys,
    [property: Id(5)] ScanDetail Detail) : LinkMessage;

[GenerateSerializer, Alias("kv.ScanDetail")]
internal enum ScanDetail
{
    NoKeys,
    WithoutTombstones,
    AllKeys,
}

/// <summary>The ranges in which the node has a vote, and the position before which it stopped.</summary>
[GenerateSerializer, Immutable, Alias("kv.ScanDone")]
internal sealed record ScanDone([property: Id(0)] ImmutableArray<ScannedRange> Ranges, [property: Id(1)] long Next) : LinkMessage
{
    /// <inheritdoc cref="Listing.HeldNames.MetIntents"/>
    [Id(2)]
    public bool MetIntents { get; init; }

    public override long Bytes() => Ranges.Sum(static range => range.Keys.Sum(static key => 16 + (3L * key.Name.Length)));
}

/// <summary>What a replica holds.</summary>
/// <param name="Range">Its key range.</param>
/// <param name="Keys">The keys that were asked for.</param>
/// <param name="Live">How many keys have values; null if the replica cannot tell.</param>
/// <param name="Checksum">Of all records that it went through, tombstones included.</param>
/// <param name="Expiring">How many of the values have an expiry.</param>
[GenerateSerializer, Immutable, Alias("kv.ScannedRange")]
internal sealed record ScannedRange(
    [property: Id(0)] int Range,
    [property: Id(1)] ImmutableArray<ScannedKey> Keys,
    [property: Id(2)] int? Live,
    [property: Id(3)] ulong Checksum,
    [property: Id(4)] int Expiring = 0);

[GenerateSerializer, Immutable, Alias("kv.ScannedKey")]
internal readonly record struct ScannedKey([property: Id(0)] string Name, [property: Id(1)] uint Digest, [property: Id(2)] Liveness State);

[GenerateSerializer, Alias("kv.Liveness")]
internal enum Liveness
{
    /// <summary>Only consensus can tell.</summary>
    Unsure,

    /// <summary>A value without an expiry.</summary>
    Live,

    /// <summary>No value shows, but that is not final: it has expired, a deletion covers it, or a transaction holds the key.</summary>
    Ended,
    Tombstone,

    /// <summary>A value whose expiry is still to come.</summary>
    Expiring,
}
