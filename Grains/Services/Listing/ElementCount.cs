using System.Buffers;
using OrleansKv.Listing;
using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Listing;

/// <summary>Counts a page of a set's elements from a replica's index.</summary>
internal static class ElementCount
{
    /// <summary>
    /// One cell that stands for the page: the last path, a digest of all cells, and their number. The digest is 0 if one is damaged.
    /// </summary>
    public static async ValueTask<ShownCell> OfAsync(
        List<IndexedKey> page, HeldNamesRequest request, Func<ObjectKey, ValueTask<VersionSet?>> read)
    {
        var (count, hash) = (0UL, 0UL);
        var damaged = new ShownCell(page[^1].Key.Key[request.Prefix.Length..], 0, default);
        foreach (var cell in page)
        {
            hash ^= KeyHash.Mix(cell.Hash ^ cell.Digest);
            if (cell.CellEnd <= request.At) continue;
            if (cell.Is(KeyTraits.Damaged)) return damaged;
            // Siblings may cancel each other, which the index does not show.
            if (!cell.Is(KeyTraits.OneVersion))
            {
                if (await read(cell.Key) is not { } set) return damaged;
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
