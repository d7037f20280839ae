using System.Globalization;
using System.Text;

namespace OrleansKv.Client;

/// <summary>A value that was read. Two are equal when their bytes are, and the rest; as text it has the number of its bytes, and none of them.</summary>
/// <param name="Bytes">The bytes.</param>
/// <param name="ContentType">Their media type; <c>application/octet-stream</c> when it was written without one.</param>
/// <param name="LastModified">When it was written, to the second, by the clock of the replica that made the version.</param>
/// <param name="ExpiresAt">From when on it reads as deleted, to the millisecond; null: never.</param>
public sealed record KvValue(ReadOnlyMemory<byte> Bytes, string ContentType, DateTimeOffset LastModified, DateTimeOffset? ExpiresAt)
{
    /// <summary>What a value without a media type is read with.</summary>
    internal const string DefaultContentType = "application/octet-stream";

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
