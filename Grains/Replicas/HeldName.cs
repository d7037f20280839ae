using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;

namespace OrleansKv.Replicas;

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
