using System.Buffers;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text.Unicode;

namespace OrleansKv.Caching;

/// <summary>
/// Names of entries in the store. A cache takes any text as a key; one that the store does not take, being too long for it or no valid
/// text, is named by its hash. No other key is named like that.
/// </summary>
internal sealed class EntryNames(string prefix)
{
    private const int MaxNameBytes = 1_024;
    private const string Hashed = "#sha256:";

    public string Of(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        var name = prefix + key;
        return IsTaken(name) && !key.StartsWith(Hashed, StringComparison.Ordinal)
            ? name
            : $"{prefix}{Hashed}{Convert.ToHexStringLower(SHA256.HashData(MemoryMarshal.AsBytes(key.AsSpan())))}";
    }

    /// <summary>HTTP carries no U+0000, and a lone surrogate has no UTF-8 form.</summary>
    private static bool IsTaken(string name) => name.Length > 0
        && !name.Contains('\0')
        && Utf8.FromUtf16(name, stackalloc byte[MaxNameBytes], out _, out _, replaceInvalidSequences: false) == OperationStatus.Done;
}
