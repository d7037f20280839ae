using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using OrleansKv.Storage;

namespace OrleansKv.Listing;

/// <summary>A key that a replica holds, as listings know it.</summary>
/// <param name="Name">The key.</param>
/// <param name="Digest">The digest of its version set.</param>
internal readonly record struct HeldName(string Name, uint Digest)
{
    private const int Head = sizeof(ushort) + sizeof(uint);

    /// <summary>What it takes in a message, at most.</summary>
    public int MaxBytes => Head + Encoding.UTF8.GetMaxByteCount(Name.Length);

    /// <summary>Writes keys in one piece: of each the length of its name, the digest, and the name in UTF-8.</summary>
    public static ImmutableArray<byte> Pack(List<HeldName> names)
    {
        var buffer = new byte[names.Sum(static held => Head + Encoding.UTF8.GetByteCount(held.Name))];
        var rest = buffer.AsSpan();
        foreach (var (name, digest) in names)
        {
            var length = Encoding.UTF8.GetBytes(name, rest[Head..]);
            BinaryPrimitives.WriteUInt16LittleEndian(rest, (ushort)length);
            BinaryPrimitives.WriteUInt32LittleEndian(rest[sizeof(ushort)..], digest);
            rest = rest[(Head + length)..];
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(buffer);
    }

    /// <summary>Reads what <see cref="Pack"/> has written.</summary>
    /// <exception cref="InvalidDataException">It is cut short.</exception>
    public static List<HeldName> Unpack(ReadOnlySpan<byte> packed)
    {
        var names = new List<HeldName>();
        while (!packed.IsEmpty)
        {
            if (packed.Length < Head || packed.Length - Head < BinaryPrimitives.ReadUInt16LittleEndian(packed))
                throw new InvalidDataException("A list of keys is cut short.");
            var length = BinaryPrimitives.ReadUInt16LittleEndian(packed);
            names.Add(new HeldName(Encoding.UTF8.GetString(packed.Slice(Head, length)),
                BinaryPrimitives.ReadUInt32LittleEndian(packed[sizeof(ushort)..])));
            packed = packed[(Head + length)..];
        }

        return names;
    }
}

/// <summary>A key that replicas have listed.</summary>
/// <param name="Name">The key.</param>
/// <param name="HasValue">True when the answers alone show that it has a value: all replicas that have the key hold the same, and that does
/// not end.</param>
/// <param name="IsSame">True when all replicas that have the key hold the same.</param>
internal readonly record struct FoundName(string Name, bool HasValue, bool IsSame);

/// <summary>Joins what replicas have listed of one key range, each in the order of the names.</summary>
internal static class NameMerge
{
    /// <summary>The keys up to the one after which an answer may lack some.</summary>
    /// <param name="answers">The answers.</param>
    /// <param name="max">The most keys.</param>
    /// <param name="isLast">True when there are no more.</param>
    public static List<FoundName> Of(IEnumerable<HeldNames> answers, int max, out bool isLast)
    {
        var lists = answers.Select(static answer => (answer.IsLast, Names: HeldName.Unpack(answer.Keys.AsSpan()))).ToList();
        var end = lists.Where(static list => !list.IsLast).Select(static list => list.Names[^1].Name).Min(StringComparer.Ordinal);
        var found = lists.SelectMany(static list => list.Names).Where(held => end is null || string.CompareOrdinal(held.Name, end) <= 0)
            .GroupBy(static held => held.Name, static held => held.Digest, StringComparer.Ordinal)
            .OrderBy(static digests => digests.Key, StringComparer.Ordinal).ToList();
        isLast = end is null && found.Count <= max;
        return [.. found.Take(max).Select(Found)];
    }

    private static FoundName Found(IGrouping<string, uint> digests)
    {
        var first = digests.First();
        var isSame = digests.All(digest => digest == first);
        return new FoundName(digests.Key, isSame && !RecordDigest.MayEnd(first), isSame);
    }
}
