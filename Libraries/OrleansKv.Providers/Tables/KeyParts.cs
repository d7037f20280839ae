using System.Security.Cryptography;
using System.Text;

namespace OrleansKv.Providers.Tables;

/// <summary>Turns any text into a part of a key: short, and without a slash or the separator.</summary>
internal static class KeyParts
{
    /// <summary>Of the partitions of streams and journals. With a slash, all states of a service would lie in one partition.</summary>
    public const string Separator = "@";

    private const int MaxLength = 256;

    public static string Escape(string id) => Uri.EscapeDataString(id) is { Length: <= MaxLength } text ? text : $"#{Digest(id)}";

    public static string Digest(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 20);
}
