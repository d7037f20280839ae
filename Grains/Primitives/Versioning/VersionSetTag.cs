using System.Buffers.Binary;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;

namespace OrleansKv.Primitives.Versioning;

/// <summary>
/// The entity tag of a version set: a digest of the dots of its siblings. Two replicas, or two readings, with the same
/// surviving versions have the same tag; any other write gives another, and so does the expiry of one of several values.
/// </summary>
internal static class VersionSetTag
{
    private const int DigestBytes = 12;
    private const int StackBytes = 512;
    private const int FixedBytesPerDot = sizeof(ulong) + sizeof(ulong) + sizeof(int);

    /// <summary>To set up a hash costs more than to compute it.</summary>
    [ThreadStatic]
    private static IncrementalHash? _hash;

    /// <summary>The tag, 16 characters of base64url without quotes; null when no sibling is live.</summary>
    public static string? Of(VersionSet set, DateTimeOffset now)
    {
        var length = 0;
        var live = false;
        foreach (var version in set.Siblings)
        {
            length += FixedBytesPerDot + Encoding.UTF8.GetMaxByteCount(version.Dot.Actor.Node.Length);
            live |= version.Content.IsLive(now);
        }

        if (!live) return null;
        var buffer = length <= StackBytes ? stackalloc byte[StackBytes] : new byte[length];
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        var hash = _hash ??= IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(buffer[..WriteDots(set, now, buffer)]);
        hash.GetHashAndReset(digest);
        return Base64Url.EncodeToString(digest[..DigestBytes]);
    }

    /// <summary>
    /// The tag for a client that has seen one version and no other: that of the set where no other value is live, else one that the set does not have. So a condition on it never
    /// replaces what the client has not seen.
    /// </summary>
    public static string? Of(VersionSet set, Dot seen, DateTimeOffset now) =>
        set.Siblings is [var only] && only.Dot == seen ? Of(set, now) : Of(WithoutUnseen(set, seen, now), now);

    /// <summary>The tag that a key had while this version was its only one.</summary>
    internal static string OfSole(Dot dot) =>
        Of(VersionSet.Empty with { Siblings = [new(dot, default, new([], null, 0, false))] }, default)!;

    private static VersionSet WithoutUnseen(VersionSet set, Dot seen, DateTimeOffset now) =>
        set with { Siblings = [.. set.Siblings.Where(sibling => sibling.Dot == seen || !sibling.Content.IsLive(now))] };

    private static int WriteDots(VersionSet set, DateTimeOffset now, Span<byte> buffer)
    {
        var at = 0;
        foreach (var version in set.Siblings)
        {
            var dot = version.Dot;
            BinaryPrimitives.WriteUInt64LittleEndian(buffer[at..], dot.Actor.Epoch);
            BinaryPrimitives.WriteUInt64LittleEndian(buffer[(at + 8)..], dot.Counter);
            var nameLength = Encoding.UTF8.GetBytes(dot.Actor.Node, buffer[(at + FixedBytesPerDot)..]);
            // No length of a name is negative: so an expired version differs from itself while it lived.
            BinaryPrimitives.WriteInt32LittleEndian(buffer[(at + 16)..], version.Content.HasExpired(now) ? ~nameLength : nameLength);
            at += FixedBytesPerDot + nameLength;
        }

        return at;
    }
}
