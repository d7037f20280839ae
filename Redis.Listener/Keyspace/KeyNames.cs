using System.Buffers;
using System.Text;

namespace OrleansKv.Redis.Listener.Keyspace;

/// <summary>
/// Maps Redis keys, which are any bytes, to store keys, which are non-empty text. A byte that is not part of valid UTF-8 becomes a
/// private-use character. So does each byte of such a character itself, which keeps the mapping injective.
/// </summary>
internal static class KeyNames
{
    private const int EscapeBase = 0xF700;
    private const char Empty = '\uF77F', FirstEscape = '\uF780', LastEscape = '\uF7FF';

    public static string ToKey(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty) return Empty.ToString();
        if (Ascii.IsValid(bytes)) return Encoding.ASCII.GetString(bytes);
        var (key, length) = (new char[bytes.Length], 0);
        while (!bytes.IsEmpty)
        {
            if (Rune.DecodeFromUtf8(bytes, out var rune, out var used) == OperationStatus.Done && rune.Value is < Empty or > LastEscape)
                length += rune.EncodeToUtf16(key.AsSpan(length));
            else
                (key[length++], used) = ((char)(EscapeBase + bytes[0]), 1);
            bytes = bytes[used..];
        }
        return new string(key, 0, length);
    }

    public static bool Fits(byte[] name, int maxBytes) =>
        name.Length <= maxBytes && (Ascii.IsValid(name) || Encoding.UTF8.GetByteCount(ToKey(name)) <= maxBytes);

    /// <summary>Null for a key that no Redis key maps to. Only another protocol can have written it.</summary>
    public static byte[]? ToBytes(string key)
    {
        if (key is [Empty]) return [];
        if (!key.AsSpan().ContainsAnyInRange(Empty, LastEscape)) return Encoding.UTF8.GetBytes(key);
        var (bytes, length) = (new byte[Encoding.UTF8.GetByteCount(key)], 0);
        foreach (var rune in key.EnumerateRunes())
        {
            if (rune.Value is >= FirstEscape and <= LastEscape) bytes[length++] = (byte)(rune.Value - EscapeBase);
            else length += rune.EncodeToUtf8(bytes.AsSpan(length));
        }
        return ToKey(bytes.AsSpan(0, length)) == key ? bytes[..length] : null;
    }
}
