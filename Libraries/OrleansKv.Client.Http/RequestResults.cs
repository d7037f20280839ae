using System.Text;
using OrleansKv.Client.Json.Values;

namespace OrleansKv.Client;

/// <summary>What a read found. Two are equal when they found the same; as text it has the sizes of the values, and no bytes.</summary>
/// <param name="Siblings">The values: none when the key is absent, deleted or expired; several when concurrent writes left several.</param>
/// <param name="Context">The context to send with the write that replaces what was read; null when nothing is known of the key.
/// A deleted key has one. Always null in a linearizable bucket: use a <see cref="KvCondition"/> there.</param>
/// <param name="ETag">The entity tag of the key's version set, without quotes; null when there is no value.</param>
public sealed record KvGetResult(ImmutableArray<KvValue> Siblings, string? Context, string? ETag)
{
    /// <summary>True when there is a value.</summary>
    public bool IsFound => !Siblings.IsEmpty;

    /// <summary>True when there are several values, which the application has to make one of.</summary>
    public bool HasSiblings => Siblings.Length > 1;

    /// <summary>The value; null when there is none.</summary>
    /// <exception cref="InvalidOperationException">There are several: see <see cref="Siblings"/>, or read with a <see cref="KvGetOptions.Resolver"/>.</exception>
    public KvValue? Value => Siblings.Length switch
    {
        0 => null,
        1 => Siblings[0],
        _ => throw new InvalidOperationException(
            $"The key has {Siblings.Length} siblings: a write without the Context of a read adds a value and replaces none. "
            + "To replace values, use client.Bucket<T>(name).SetAsync, or pass KvPutOptions.Context, or give the bucket conflict=lww. "
            + "To read these siblings, pass merge to GetJsonAsync, or use KvGetOptions.Resolver or KvGetResult.Siblings."),
    };

    /// <summary>
    /// When the cluster read a value that expires, by its own clock; null when none does. What
    /// <see cref="KvValue.ExpiresAt"/> is beyond it is how long the value still lives, whatever the time is here.
    /// </summary>
    public DateTimeOffset? ReadAt { get; init; }

    /// <summary>In a linearizable bucket, a number that rises with each write of the key. Null elsewhere, or for a missing key.</summary>
    public long? Revision { get; init; }

    /// <summary>The ring that the coordinator goes by; 0 when the answer does not tell.</summary>
    internal long RingVersion { get; init; }

    /// <inheritdoc/>
    public bool Equals(KvGetResult? other) => other is not null
        && Siblings.AsSpan().SequenceEqual(other.Siblings.AsSpan()) && (Context, ETag) == (other.Context, other.ETag);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Siblings.AsSpan().Length, Context, ETag);

    private bool PrintMembers(StringBuilder text)
    {
        text.Append("Siblings = [").AppendJoin(", ", Siblings.IsDefault ? [] : Siblings).Append("], ETag = ").Append(ETag);
        return true;
    }
}

/// <summary>A value that was read. Two are equal when their bytes are, and the rest; as text it has the number of its bytes, and none of them.</summary>
/// <param name="Bytes">The bytes.</param>
/// <param name="ContentType">Their media type; <c>application/octet-stream</c> when it was written without one.</param>
/// <param name="LastModified">When it was written, to the second, by the clock of the replica that made the version.</param>
/// <param name="ExpiresAt">From when on it reads as deleted, to the millisecond; null: never.</param>
public sealed record KvValue(ReadOnlyMemory<byte> Bytes, string ContentType, DateTimeOffset LastModified, DateTimeOffset? ExpiresAt)
{
    /// <summary>What a value without a media type is read with.</summary>
    internal const string DefaultContentType = "application/octet-stream";

    /// <summary><see cref="LastModified"/> to the millisecond. HTTP tells it only for siblings and for values that expire.</summary>
    internal DateTimeOffset? WrittenAt { get; init; }

    /// <summary>The time to live with which a write keeps this expiry. Zero is for ever, and the store takes at least a second.</summary>
    internal TimeSpan TtlAt(DateTimeOffset now) =>
        ExpiresAt - now is { } left ? TimeSpan.FromTicks(Math.Max(left.Ticks, TimeSpan.TicksPerSecond)) : TimeSpan.Zero;

    /// <inheritdoc/>
    public bool Equals(KvValue? other) => other is not null && Bytes.Span.SequenceEqual(other.Bytes.Span)
        && (ContentType, LastModified, ExpiresAt) == (other.ContentType, other.LastModified, other.ExpiresAt);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Bytes.Length, ContentType, LastModified, ExpiresAt);

    private bool PrintMembers(StringBuilder text)
    {
        text.Append(CultureInfo.InvariantCulture, $"Length = {Bytes.Length}, ContentType = {ContentType}, ")
            .Append(CultureInfo.InvariantCulture, $"LastModified = {LastModified:u}, ExpiresAt = {ExpiresAt:u}");
        return true;
    }
}

/// <summary>What a write, or a delete, led to.</summary>
/// <param name="Context">The writer's context together with the new version: what the writer may replace next; null when a delete found nothing to delete.</param>
/// <param name="ETag">The entity tag of the key's version set after the write, without quotes; null after a delete.</param>
public sealed record KvWriteResult(string? Context, string? ETag)
{
    /// <summary>In a linearizable bucket, a number that rises with each write of the key. Null elsewhere, or for a missing key.</summary>
    public long? Revision { get; init; }

    /// <summary>The ring that the coordinator goes by; 0 when the answer does not tell.</summary>
    internal long RingVersion { get; init; }

    /// <inheritdoc/>
    public bool Equals(KvWriteResult? other) => other is not null && (Context, ETag) == (other.Context, other.ETag);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Context, ETag);
}

/// <summary>What an operation led to.</summary>
/// <param name="json">The value as it is after the operation; null when it was not asked for, or there is none, as when a set has lost its
/// last element.</param>
public sealed class KvUpdateResult(ReadOnlyMemory<byte>? json = null)
{
    /// <summary>The value as it is after the operation, as JSON; null when it was not asked for, or there is none.</summary>
    public ReadOnlyMemory<byte>? Json { get; } = json;

    /// <summary>When the value expires. Null if it does not, if it was not asked for, and in a linearizable bucket.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>In a linearizable bucket, a number that rises with each write of the key. Null elsewhere, or for a missing key.</summary>
    public long? Revision { get; init; }

    /// <summary>The ring that the coordinator goes by; 0 when the answer does not tell.</summary>
    internal long RingVersion { get; init; }

    /// <summary>The value; the default when it was not asked for, or there is none.</summary>
    /// <typeparam name="T">What the JSON stands for.</typeparam>
    /// <param name="type">How it is read.</param>
    /// <exception cref="JsonException">The value is not of the type.</exception>
    public T? Read<T>(JsonTypeInfo<T> type) => Json is { } value ? ValueReader.Read(value.Span, type) : default;
}
