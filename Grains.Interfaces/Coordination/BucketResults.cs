using OrleansKv.Access;
using OrleansKv.Deletions;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>The answer to a read or a change of a bucket's properties.</summary>
/// <param name="Error">Why it failed; null when it did not.</param>
/// <param name="Properties">The properties now in force; null on an error.</param>
[GenerateSerializer, Immutable, Alias("kv.BucketResult")]
public sealed record BucketResult(
    [property: Id(0)] RequestError? Error,
    [property: Id(1)] BucketProperties? Properties)
{
    /// <summary>In the answer to a read: the coordinator's release has <see cref="IBucketGrain"/>.</summary>
    [Id(2)]
    internal bool HasBucketGrain { get; init; }
}

/// <summary>What a node knows of the properties of buckets.</summary>
/// <param name="Buckets">Those that were asked for and that somebody has given properties.</param>
/// <param name="IsAll">True when the node knows of all that it has ever heard of; false when its store is new, and it has not asked others yet.</param>
[GenerateSerializer, Immutable, Alias("kv.KnownBuckets")]
internal sealed record KnownBuckets(
    [property: Id(0)] ImmutableArray<WrittenBucket> Buckets,
    [property: Id(1)] bool IsAll)
{
    /// <summary>The access keys that the node knows, where it was asked for all; null for none.</summary>
    [Id(2)]
    public ImmutableArray<AccessKey>? AccessKeys { get; init; }

    /// <summary>The buckets that may be about to become linearizable; null from earlier releases.</summary>
    [Id(3)]
    internal ImmutableArray<BucketReservation>? Reservations { get; init; }

    /// <summary>The unfinished deletions of all buckets; null from earlier releases.</summary>
    [Id(4)]
    internal ImmutableArray<Deletion>? Deletions { get; init; }
}

/// <summary>The properties that somebody has given a bucket.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Properties">Its properties.</param>
/// <param name="Written">When they were written: of two, the later ones hold.</param>
[GenerateSerializer, Immutable, Alias("kv.WrittenBucket")]
internal sealed record WrittenBucket(
    [property: Id(0)] string Bucket,
    [property: Id(1)] BucketProperties Properties,
    [property: Id(2)] HybridTimestamp Written);

/// <summary>A node takes no plain writes to a bucket until an attempt to make it linearizable is decided.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Attempt">Rises with each attempt.</param>
[GenerateSerializer, Immutable, Alias("kv.BucketReservation")]
internal sealed record BucketReservation([property: Id(0)] string Bucket, [property: Id(1)] long Attempt);
