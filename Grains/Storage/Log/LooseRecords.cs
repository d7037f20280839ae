using System.Text;

namespace OrleansKv.Storage.Log;

/// <summary>
/// Records of version sets on their way from a backup to a cluster: as they are in a log, one behind the other, but for what ties them to
/// their place there. Instead of the store's id they have 0, and the position is the place among the others.
/// </summary>
internal static class LooseRecords
{
    public static void Write(IEnumerable<KeyVersions> sets, MemoryStream to)
    {
        var start = to.Length;
        foreach (var (key, set) in sets)
        {
            var (buffer, length) = RecordCodec.Set(range: 0, key, set.WithoutReceipts(), Array.MaxLength);
            RecordFormat.Place(buffer.AsSpan(0, length), storeId: 0, (ulong)(to.Length - start), allBeforeIsDurable: false);
            to.Write(buffer, 0, length);
            RecordBuffers.Return(buffer);
        }
    }

    /// <summary>Reads all of them; false when they are not whole, or something else is among them.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out List<KeyVersions> sets)
    {
        sets = [];
        try
        {
            for (var at = 0; at < bytes.Length;)
            {
                var rest = bytes[at..];
                if (!RecordFormat.TryRead(rest, storeId: 0, (ulong)at, out var head) || head.Kind != RecordKind.Set) return false;
                if (!RecordCodec.TryReadKey(head.KeyOf(rest), out _, out var key)) return false;
                if (!VersionSetCodec.TryRead(head.BodyOf(rest), out var set) || set.IsNothing) return false;
                sets.Add(new KeyVersions(key, set.WithoutReceipts()));
                at += head.Length;
            }
        }
        catch (DecoderFallbackException)
        {
            // A store's own keys are always text; those of a message need not be.
            return false;
        }

        return true;
    }
}
