using System.Buffers.Binary;
using System.Buffers.Text;
using System.Text;
using OrleansKv.Coordination.Walks;

namespace OrleansKv.Services.Listing;

/// <summary>A <see cref="WalkCursor"/> as clients of listings hold it.</summary>
/// <param name="Range">The key range; 0 in the list of buckets.</param>
/// <param name="After">The last name before; null: at the beginning.</param>
internal readonly record struct ListToken(int Range, string? After)
{
    private const byte Format = 1;
    private const int Head = 1 + sizeof(uint) + sizeof(int);

    public static RequestError Unknown { get; } =
        RequestRules.Invalid("after must be the token 'next' of the page before, of the same list with the same prefix and direction.");

    /// <summary>Encodes the token. A checksum binds it to the bucket and the prefix.</summary>
    public string Write(string bucket, string prefix)
    {
        var bytes = new byte[Head + (After is null ? 0 : Encoding.UTF8.GetByteCount(After))];
        bytes[0] = Format;
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(1), CheckOf(bucket, prefix));
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(1 + sizeof(uint)), Range);
        if (After is not null) Encoding.UTF8.GetBytes(After, bytes.AsSpan(Head));
        return Base64Url.EncodeToString(bytes);
    }

    /// <summary>Reads a token; null for one that this listing has not given out.</summary>
    public static ListToken? Read(string? text, string bucket, string prefix, int ranges)
    {
        if (text is null) return new ListToken(0, null);
        try
        {
            var bytes = Base64Url.DecodeFromChars(text);
            if (bytes.Length < Head) return null;
            var token = new ListToken(
                BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(1 + sizeof(uint))),
                bytes.Length == Head ? null : RequestRules.StrictUtf8.GetString(bytes, Head, bytes.Length - Head));
            return token.Range >= 0 && token.Range < ranges && token.Write(bucket, prefix) == text ? token : null;
        }
        catch (Exception exception) when (exception is FormatException or DecoderFallbackException)
        {
            return null;
        }
    }

    private uint CheckOf(string bucket, string prefix) => (uint)KeyHash.Of(new ObjectKey(bucket, $"{prefix}\0{Range}\0{After}"));
}
