namespace OrleansKv.Coordination;

/// <summary>The answer to a read or a change of a bucket's properties.</summary>
/// <param name="Error">Why it failed; null when it did not.</param>
/// <param name="Properties">The properties now in force; null on an error.</param>
[GenerateSerializer, Immutable, Alias("kv.BucketResult")]
public sealed record BucketResult(
    [property: Id(0)] RequestError? Error,
    [property: Id(1)] BucketProperties? Properties)
{
    /// <summary>True in the answer to a read. Callers of release 0.3.0 use <see cref="IBucketGrain"/> only then.</summary>
    [Id(2)]
    internal bool HasBucketGrain { get; init; }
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
