namespace OrleansKv.Redis;

/// <summary>
/// Works on all keys of a Redis database, in bounded steps. The first step has the cursor 0. A stateless worker that is closed to clients:
/// the node's listener calls it, and has checked the rights.
/// </summary>
[Alias("kv.IKeyspaceGrain")]
internal interface IKeyspaceGrain : IGrainWithIntegerKey
{
    /// <summary>Makes an unused bucket linearizable. Null if the bucket is linearizable afterwards.</summary>
    [Alias("Create")]
    ValueTask<RequestError?> CreateAsync(string bucket);

    /// <summary>Picks the linearizable ones of some buckets.</summary>
    [Alias("Find")]
    ValueTask<KeyspaceStep> FindAsync(ImmutableArray<string> names);

    /// <summary>The same, but it fails if one of those is a read-only copy.</summary>
    [Alias("FindWritable")]
    ValueTask<KeyspaceStep> FindWritableAsync(ImmutableArray<string> names);

    /// <summary>Lists about so many keys that have values. A null cursor is a random one.</summary>
    [Alias("Scan")]
    ValueTask<KeyspaceStep> ScanAsync(string bucket, long? cursor, int count);

    /// <summary>Counts keys that have values.</summary>
    [Alias("Count")]
    ValueTask<KeyspaceStep> CountAsync(string bucket, long cursor);

    /// <summary>Deletes keys, each by consensus.</summary>
    [Alias("Delete")]
    ValueTask<KeyspaceStep> DeleteAsync(string bucket, long cursor);
}

/// <summary>The result of a step.</summary>
/// <param name="Error">Why it failed; null if it did not.</param>
/// <param name="Names">What it listed.</param>
/// <param name="Next">The cursor of the next step; 0 after the last one.</param>
/// <param name="Count">How many keys it counted, or tried to delete.</param>
/// <param name="Expiring">How many of the counted keys have an expiry.</param>
[GenerateSerializer, Immutable, Alias("kv.KeyspaceStep")]
internal sealed record KeyspaceStep(
    [property: Id(0)] RequestError? Error,
    [property: Id(1)] ImmutableArray<string> Names,
    [property: Id(2)] long Next = 0,
    [property: Id(3)] long Count = 0,
    [property: Id(4)] long Expiring = 0);
