using System.Buffers;
using OrleansKv.AntiEntropy;
using OrleansKv.Listing;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.DataTypes;

/// <summary>Counts a page of a set's elements from a replica's index.</summary>
internal static class ElementCount
{
    /// <summary>
    /// One cell that stands for the page: the last path, a digest of all cells, and their number. The digest is 0 if one is damaged.
    /// </summary>
    public static async ValueTask<ShownCell> OfAsync(
        List<HeldName> page, HeldNamesRequest request, OrderedNames order, Func<ObjectKey, ValueTask<VersionSet?>> read)
    {
        var (count, hash) = (0UL, 0UL);
        var damaged = new ShownCell(page[^1].Name[request.Prefix.Length..], 0, default);
        foreach (var (name, digest) in page)
        {
            var cell = new ObjectKey(request.Bucket, name);
            hash ^= KeyHash.Mix(KeyHash.Of(cell) ^ digest);
            if (!order.Holds(name, request.At)) continue;
            // Siblings may cancel each other, which the index does not show.
            if (!order.HasOneVersion(name))
            {
                if (await read(cell) is not { } set) return damaged;
                if (order.DigestOf(name) == digest) order.Note(name, digest, set);
                try
                {
                    if (!Cells.ReadHeld(set).At(request.At).IsThere) continue;
                }
                catch (InvalidDataException)
                {
                    return damaged;
                }
            }

            count++;
        }

        var number = new ArrayBufferWriter<byte>(Varint.MaxLength);
        number.Number(count);
        return damaged with { Digest = Math.Max(1, (uint)hash), Shown = number.WrittenMemory };
    }
}
