using System.Runtime.InteropServices;
using OrleansKv.Access;

namespace OrleansKv.Coordination;

/// <summary>
/// Runs client requests. A stateless worker, of any key, and always on the silo that took the request.
/// Refusals and failures are results, not exceptions; an exception means that the coordinator itself failed.
/// </summary>
[Alias("kv.ICoordinatorGrain")]
public interface ICoordinatorGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Reads a key from R replicas and repairs stale ones in the background. A value of a <see cref="BucketProperties.Type"/> comes as
    /// JSON: as one value of the media type <c>application/json</c>, with an entity tag and without a context.
    /// </summary>
    [Alias("Get"), AllowClients(AccessNeed.Read)]
    ValueTask<GetResult> GetAsync(GetRequest request, CancellationToken cancellationToken);

    /// <summary>
    /// Writes a key to W replicas; the rest finish in the background. Refused in a bucket whose values have a
    /// <see cref="BucketProperties.Type"/>.
    /// </summary>
    [Alias("Put"), AllowClients(AccessNeed.Write)]
    ValueTask<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken);

    /// <summary>
    /// Writes a tombstone to W replicas; the rest finish in the background. A value of a <see cref="BucketProperties.Type"/> is removed as
    /// by <see cref="IDataGrain.DeleteAsync"/>; a context or a condition is refused there.
    /// </summary>
    [Alias("Delete"), AllowClients(AccessNeed.Delete)]
    ValueTask<PutResult> DeleteAsync(DeleteRequest request, CancellationToken cancellationToken);

    /// <summary>Renews how long a value lives, where less is left. Its result has no entity tag when the key has no value.</summary>
    [Alias("Touch"), AllowClients(AccessNeed.ReadAndWrite)]
    ValueTask<PutResult> TouchAsync(TouchRequest request, CancellationToken cancellationToken);

    /// <summary>Returns a bucket's properties; the defaults for a bucket that has none of its own.</summary>
    [Alias("GetBucket"), AllowClients(AccessNeed.Bucket)]
    ValueTask<BucketResult> GetBucketAsync(string bucket, CancellationToken cancellationToken);

    /// <summary>Replaces a bucket's properties; in force on every reachable node when it returns.</summary>
    [Alias("PutBucket"), AllowClients(AccessNeed.AdministerBucket)]
    ValueTask<BucketResult> PutBucketAsync(string bucket, BucketProperties properties, CancellationToken cancellationToken);
}

/// <summary>A read.</summary>
/// <param name="Key">The object.</param>
/// <param name="R">Replicas to wait for; null: the bucket's.</param>
/// <param name="Timeout">How long the request may take; null: the configured default.</param>
/// <param name="Sloppy">Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is strong.</param>
/// <param name="Sibling">The one version that the client is to see: the answer's context and entity tag then cover that alone. Null: all.</param>
[GenerateSerializer, Immutable, Alias("kv.GetRequest")]
public sealed record GetRequest(
    [property: Id(0)] ObjectKey Key,
    [property: Id(1)] QuorumSize? R,
    [property: Id(2)] TimeSpan? Timeout,
    [property: Id(3)] bool? Sloppy = null,
    [property: Id(4)] Dot? Sibling = null);

/// <summary>The answer to a read.</summary>
/// <param name="Error">Why it failed; null when it did not.</param>
/// <param name="Siblings">The live values: none when the key is absent or deleted, several when writes were concurrent.</param>
/// <param name="Context">The context to send with the write that replaces what was read; null when the key is unknown.</param>
/// <param name="ETag">The entity tag of the version set, without quotes; null when there is no live value.</param>
[GenerateSerializer, Immutable, Alias("kv.GetResult")]
public sealed record GetResult(
    [property: Id(0)] RequestError? Error,
    [property: Id(1)] ImmutableArray<VersionedValue> Siblings,
    [property: Id(2)] string? Context,
    [property: Id(3)] string? ETag)
{
    /// <summary>The version of the ring that the coordinator goes by: a client that knows an older one is told so by it.</summary>
    [Id(4)]
    public long RingVersion { get; init; }

    /// <summary>When the values were read, by the coordinator's clock, by which they expire; null where none of them does.</summary>
    [Id(5)]
    public DateTimeOffset? ReadAt { get; init; }

    /// <summary>The revision that was read or written in a linearizable bucket; null if there is none.</summary>
    [Id(6)]
    public long? Revision { get; init; }
}

/// <summary>A write.</summary>
/// <param name="Key">The object.</param>
/// <param name="Value">The bytes.</param>
/// <param name="ContentType">Their media type, or null.</param>
/// <param name="Context">The context of the read that this write replaces, as the read returned it; null: concurrent with all.</param>
/// <param name="Precondition">What must hold, or null.</param>
/// <param name="W">Replicas to wait for; null: the bucket's.</param>
/// <param name="Timeout">How long the request may take; null: the configured default.</param>
/// <param name="Sloppy">Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is strong.</param>
/// <param name="Ttl">How long the value lives, from when the request is coordinated; zero: for ever; null: as the bucket says.</param>
/// <param name="NotAfter">When its sender has another coordinator run it, so that this one may not any more; null: never.</param>
[GenerateSerializer(IncludePrimaryConstructorParameters = false), Immutable, Alias("kv.PutRequest")]
public sealed record PutRequest(
    [property: Id(0)] ObjectKey Key,
    ImmutableArray<byte> Value,
    [property: Id(2)] string? ContentType,
    [property: Id(3)] string? Context,
    [property: Id(4)] Precondition? Precondition,
    [property: Id(5)] QuorumSize? W,
    [property: Id(6)] TimeSpan? Timeout,
    [property: Id(7)] bool? Sloppy = null,
    [property: Id(8)] TimeSpan? Ttl = null,
    [property: Id(9)] DateTimeOffset? NotAfter = null)
{
    /// <summary>What is sent: Orleans writes an array of bytes in one piece, and an immutable one byte by byte.</summary>
    [Id(1)]
    private readonly byte[]? _bytes = ImmutableCollectionsMarshal.AsArray(Value);

    /// <summary>The bytes.</summary>
    public ImmutableArray<byte> Value
    {
        get => ImmutableCollectionsMarshal.AsImmutableArray(_bytes);
        init => _bytes = ImmutableCollectionsMarshal.AsArray(value);
    }

    /// <summary>A repeat with the same 1 to 64 characters changes nothing, and another request with them is refused.</summary>
    [Id(10)]
    public string? IdempotencyKey { get; init; }

    /// <summary>A front door has sent it to another coordinator before.</summary>
    [Id(11)]
    internal bool IsRepeat { get; init; }

    /// <summary>The client has just made the idempotency key, so nobody needs to look for an earlier attempt.</summary>
    [Id(12)]
    internal bool IsKeyNew { get; init; }

    /// <summary>A front door's key for its own retries, if the client gave none. Linearizable buckets do not remember it.</summary>
    [Id(13)]
    internal string? GeneratedKey { get; init; }

    internal string? KeyOfRetries => string.IsNullOrEmpty(IdempotencyKey) ? GeneratedKey : IdempotencyKey;

    /// <summary>False if no earlier attempt can have had the key.</summary>
    internal bool MayBeRetry => IsRepeat || !(IsKeyNew || string.IsNullOrEmpty(IdempotencyKey));
}

/// <summary>A delete: a write of a tombstone.</summary>
/// <param name="Key">The object.</param>
/// <param name="Context">
/// The context of the read whose versions are to go, as the read returned it; null: everything that a quorum of
/// replicas knows when the delete is coordinated.
/// </param>
/// <param name="Precondition">What must hold, or null.</param>
/// <param name="W">Replicas to wait for; null: the bucket's.</param>
/// <param name="Timeout">How long the request may take; null: the configured default.</param>
/// <param name="Sloppy">Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is strong.</param>
/// <param name="NotAfter">When its sender has another coordinator run it, so that this one may not any more; null: never.</param>
[GenerateSerializer, Immutable, Alias("kv.DeleteRequest")]
public sealed record DeleteRequest(
    [property: Id(0)] ObjectKey Key,
    [property: Id(1)] string? Context,
    [property: Id(2)] Precondition? Precondition,
    [property: Id(3)] QuorumSize? W,
    [property: Id(4)] TimeSpan? Timeout,
    [property: Id(5)] bool? Sloppy = null,
    [property: Id(6)] DateTimeOffset? NotAfter = null)
{
    /// <summary>A repeat with the same 1 to 64 characters changes nothing, and another request with them is refused.</summary>
    [Id(7)]
    public string? IdempotencyKey { get; init; }

    /// <summary>A front door has sent it to another coordinator before.</summary>
    [Id(8)]
    internal bool IsRepeat { get; init; }

    /// <inheritdoc cref="PutRequest.IsKeyNew"/>
    [Id(9)]
    internal bool IsKeyNew { get; init; }

    /// <inheritdoc cref="PutRequest.GeneratedKey"/>
    [Id(10)]
    internal string? GeneratedKey { get; init; }
}

/// <summary>
/// A touch: the value is written again as it is, to live longer. It replaces that version only, and never one that was written or deleted
/// since.
/// </summary>
/// <param name="Key">The object.</param>
/// <param name="Ttl">How long the value is to live, from when the request is coordinated; zero: for ever.</param>
/// <param name="W">Replicas to wait for; null: the bucket's.</param>
/// <param name="Timeout">How long the request may take; null: the configured default.</param>
/// <param name="Sloppy">Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is
/// strong.</param>
[GenerateSerializer, Immutable, Alias("kv.TouchRequest")]
public sealed record TouchRequest(
    [property: Id(0)] ObjectKey Key,
    [property: Id(1)] TimeSpan Ttl,
    [property: Id(2)] QuorumSize? W = null,
    [property: Id(3)] TimeSpan? Timeout = null,
    [property: Id(4)] bool? Sloppy = null)
{
    /// <summary>A repeat with the same 1 to 64 characters changes nothing, and another request with them is refused.</summary>
    [Id(5)]
    public string? IdempotencyKey { get; init; }

    /// <summary>A front door has sent it to another coordinator before.</summary>
    [Id(6)]
    internal bool IsRepeat { get; init; }
}

/// <summary>The answer to a write, a delete or a touch.</summary>
/// <param name="Error">Why it failed; null when it did not. A write that failed for want of a quorum may still exist on some replicas.</param>
/// <param name="Context">The writer's context together with the new version: what the writer may replace next.</param>
/// <param name="ETag">The entity tag of the key's version set after the write, without quotes; null after a delete.</param>
[GenerateSerializer, Immutable, Alias("kv.PutResult")]
public sealed record PutResult(
    [property: Id(0)] RequestError? Error,
    [property: Id(1)] string? Context,
    [property: Id(2)] string? ETag)
{
    /// <summary>The version of the ring that the coordinator goes by: a client that knows an older one is told so by it.</summary>
    [Id(3)]
    public long RingVersion { get; init; }

    /// <summary>The revision that was read or written in a linearizable bucket; null if there is none.</summary>
    [Id(4)]
    public long? Revision { get; init; }
}
