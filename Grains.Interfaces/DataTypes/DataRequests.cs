using OrleansKv.Access;

namespace OrleansKv.DataTypes;

/// <summary>
/// Changes and reads values that merge by themselves: those of buckets with <see cref="BucketProperties.Type"/>. A stateless worker, of any
/// key, and always on the silo that took the request. Refusals and failures are results, not exceptions; an exception means that the
/// coordinator itself failed.
/// </summary>
[Alias("kv.IDataGrain")]
public interface IDataGrain : IGrainWithIntegerKey
{
    /// <summary>Carries out an operation on W replicas; the rest finish in the background.</summary>
    [Alias("Update"), AllowClients(AccessNeed.Write)]
    ValueTask<DataResult> UpdateAsync(DataUpdate request, CancellationToken cancellationToken);

    /// <summary>Removes all that R replicas know of a value. What others write to it at the same time stays.</summary>
    [Alias("Delete"), AllowClients(AccessNeed.Delete)]
    ValueTask<DataResult> DeleteAsync(DataDelete request, CancellationToken cancellationToken);

    /// <summary>Reads a value from R replicas.</summary>
    [Alias("Read"), AllowClients(AccessNeed.Read)]
    ValueTask<DataResult> ReadAsync(DataRead request, CancellationToken cancellationToken);
}

/// <summary>Asks for a change of a value. One that is not there is made.</summary>
/// <param name="Key">The object.</param>
/// <param name="Operation">What to do, of the bucket's type.</param>
/// <param name="Id">
/// The operation's id, 1 to 64 characters, which no other operation on the value has, of whatever client: one that is sent again under it
/// counts once, and another one is refused. Null: the coordinator makes one.
/// Whoever may send the request to a second coordinator must give one.
/// </param>
/// <param name="W">Replicas to wait for; null: the bucket's.</param>
/// <param name="Timeout">How long the request may take; null: the configured default.</param>
/// <param name="Sloppy">Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is
/// strong.</param>
/// <param name="WithValue">Whether the answer is to have the value as it is after the operation.</param>
[GenerateSerializer, Immutable, Alias("kv.DataUpdate")]
public sealed record DataUpdate(
    [property: Id(0)] ObjectKey Key,
    [property: Id(1)] DataOperation Operation,
    [property: Id(2)] string? Id = null,
    [property: Id(3)] QuorumSize? W = null,
    [property: Id(4)] TimeSpan? Timeout = null,
    [property: Id(5)] bool? Sloppy = null,
    [property: Id(6)] bool WithValue = false)
{
    /// <summary>A front door made the id. A linearizable bucket does not remember it.</summary>
    [Id(7)]
    internal bool IsIdGenerated { get; init; }

    /// <summary>A front door has sent it to another coordinator before.</summary>
    [Id(8)]
    internal bool IsRepeat { get; init; }

    /// <summary>
    /// The time to live, unless the value has an expiry; zero: for ever; null: the bucket's. See <see cref="DataCalls"/>.
    /// </summary>
    [Id(9)]
    internal TimeSpan? Ttl { get; init; }

    /// <summary>The client has just made the id, so nobody needs to look for an earlier attempt.</summary>
    [Id(10)]
    internal bool IsIdNew { get; init; }

    /// <summary>False if no earlier attempt can have had the id.</summary>
    internal bool MayBeRetry => IsRepeat || !(IsIdNew || IsIdGenerated);
}

/// <summary>Asks for the removal of a value. There is no error when there is none.</summary>
/// <param name="Key">The object.</param>
/// <param name="Id">
/// As in <see cref="DataUpdate"/>: sent again after it has succeeded, it leaves what others have added since.
/// </param>
/// <param name="W">Replicas to wait for; null: the bucket's.</param>
/// <param name="Timeout">How long the request may take; null: the configured default.</param>
/// <param name="Sloppy">Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is
/// strong.</param>
[GenerateSerializer, Immutable, Alias("kv.DataDelete")]
public sealed record DataDelete(
    [property: Id(0)] ObjectKey Key,
    [property: Id(1)] string? Id = null,
    [property: Id(2)] QuorumSize? W = null,
    [property: Id(3)] TimeSpan? Timeout = null,
    [property: Id(4)] bool? Sloppy = null);

/// <summary>Asks for a value.</summary>
/// <param name="Key">The object.</param>
/// <param name="R">Replicas to wait for; null: the bucket's.</param>
/// <param name="Timeout">How long the request may take; null: the configured default.</param>
/// <param name="Sloppy">Whether fallbacks may take the place of home replicas that cannot be reached; null: unless the bucket is
/// strong.</param>
[GenerateSerializer, Immutable, Alias("kv.DataRead")]
public sealed record DataRead(
    [property: Id(0)] ObjectKey Key,
    [property: Id(1)] QuorumSize? R = null,
    [property: Id(2)] TimeSpan? Timeout = null,
    [property: Id(3)] bool? Sloppy = null);

/// <summary>The answer to a change or a read of a value that merges by itself.</summary>
/// <param name="Error">
/// Why it was refused or failed; null when it was not. An operation that failed for want of a quorum or of time may count or not: sent
/// again under the same
/// <see cref="DataUpdate.Id"/>, it counts once.
/// </param>
/// <param name="Value">The value; null when there is none, on an error, and where it was not asked for.</param>
[GenerateSerializer, Immutable, Alias("kv.DataResult")]
public sealed record DataResult(
    [property: Id(0)] RequestError? Error,
    [property: Id(1)] DataValue? Value)
{
    /// <summary>The version of the ring that the coordinator goes by: a client that knows an older one is told so by it.</summary>
    [Id(2)]
    public long RingVersion { get; init; }

    /// <summary>The revision that was read or written in a linearizable bucket; null if there is none.</summary>
    [Id(3)]
    public long? Revision { get; init; }
}
