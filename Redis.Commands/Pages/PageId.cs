using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;

namespace OrleansKv.Redis.Commands.Pages;

/// <summary>The first half of a page's SHA-256. So a page never changes, and any copy of it is right.</summary>
internal readonly record struct PageId(UInt128 Value)
{
    public const int Bytes = 16;

    public static PageId Of(ReadOnlySpan<byte> page)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(page, hash);
        return Read(hash);
    }

    public static PageId Read(ReadOnlySpan<byte> bytes) => new(BinaryPrimitives.ReadUInt128BigEndian(bytes));

    public static PageId? Parse(ReadOnlySpan<char> text) =>
        text.Length == 2 * Bytes && UInt128.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value)
            ? new(value)
            : null;

    /// <summary>Returns the rest of the target.</summary>
    public Span<byte> WriteTo(Span<byte> target)
    {
        BinaryPrimitives.WriteUInt128BigEndian(target, Value);
        return target[Bytes..];
    }

    public override string ToString() => Value.ToString("x32", CultureInfo.InvariantCulture);
}
