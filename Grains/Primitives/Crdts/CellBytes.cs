using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;

namespace OrleansKv.Primitives.Crdts;

/// <summary>How cells write numbers and bytes, and read them: strictly, since what is stored must mean the same for ever.</summary>
internal static class CellBytes
{
    public static void Number(this ArrayBufferWriter<byte> to, ulong value) =>
        to.Advance(Varint.Write(value, to.GetSpan(Varint.MaxLength)));

    /// <summary>Numbers around 0 are short, whatever their sign.</summary>
    public static void Signed(this ArrayBufferWriter<byte> to, long value) => to.Number(unchecked((ulong)((value << 1) ^ (value >> 63))));

    public static void Fixed(this ArrayBufferWriter<byte> to, ulong value)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(to.GetSpan(sizeof(ulong)), value);
        to.Advance(sizeof(ulong));
    }

    public static void Bytes(this ArrayBufferWriter<byte> to, ReadOnlySpan<byte> value)
    {
        to.Number((ulong)value.Length);
        to.Write(value);
    }

    /// <exception cref="InvalidDataException">There is no number.</exception>
    public static ulong Number(ref ReadOnlySpan<byte> from) => Varint.TryRead(ref from, out var value) ? value : throw Damaged();

    /// <inheritdoc cref="Number(ref ReadOnlySpan{byte})"/>
    public static long Signed(ref ReadOnlySpan<byte> from)
    {
        var value = Number(ref from);
        return unchecked((long)(value >> 1) ^ -(long)(value & 1));
    }

    /// <inheritdoc cref="Number(ref ReadOnlySpan{byte})"/>
    public static ulong Fixed(ref ReadOnlySpan<byte> from) => BinaryPrimitives.ReadUInt64LittleEndian(Take(ref from, sizeof(ulong)));

    /// <inheritdoc cref="Number(ref ReadOnlySpan{byte})"/>
    public static byte Byte(ref ReadOnlySpan<byte> from) => Take(ref from, 1)[0];

    /// <summary>How many items follow, each of so many bytes at least: no more than there can be.</summary>
    /// <exception cref="InvalidDataException">There cannot be so many.</exception>
    public static int Count(ref ReadOnlySpan<byte> from, int leastBytes) =>
        Number(ref from) is var count && count <= (ulong)(from.Length / leastBytes) ? (int)count : throw Damaged();

    /// <exception cref="InvalidDataException">The bytes end early.</exception>
    public static ReadOnlySpan<byte> Bytes(ref ReadOnlySpan<byte> from) => Take(ref from, Count(ref from, 1));

    /// <exception cref="InvalidDataException">The bytes do not begin so.</exception>
    public static void Expect(ref ReadOnlySpan<byte> from, byte format)
    {
        if (Byte(ref from) != format) throw Damaged();
    }

    public static InvalidDataException Damaged() => new("The content of a cell is not readable.");

    private static ReadOnlySpan<byte> Take(ref ReadOnlySpan<byte> from, int length)
    {
        if (length > from.Length) throw Damaged();
        var taken = from[..length];
        from = from[length..];
        return taken;
    }
}

/// <summary>A cell as a replica tells of it to a reader.</summary>
/// <param name="Path">Its name, without what the reader has asked for.</param>
/// <param name="Digest">The digest of its version set: where those of two replicas are equal, so is what they show. 0 for one that the
/// replica cannot read.</param>
/// <param name="Shown">What readers see of it; nothing when it is not there.</param>
/// <param name="Lifetime">How long they see it.</param>
internal readonly record struct ShownCell(string Path, uint Digest, ReadOnlyMemory<byte> Shown, Lifetime Lifetime = default)
{
    /// <summary>Flags above the digest. Cells without expiry have none.</summary>
    private const ulong HasWindow = 1UL << 32, Temporary = 1UL << 33;

    /// <summary>What it takes in a message, roughly.</summary>
    public int Bytes => 8 + Path.Length + Shown.Length;

    public bool IsSameAs(ShownCell other) => Digest != 0 && Digest == other.Digest && Shown.Span.SequenceEqual(other.Shown.Span);

    /// <summary>Writes cells in one piece.</summary>
    public static ImmutableArray<byte> Pack(List<ShownCell> cells)
    {
        var packed = new ArrayBufferWriter<byte>(Math.Max(16, cells.Sum(static cell => cell.Bytes)));
        foreach (var cell in cells)
        {
            packed.Bytes(Encoding.UTF8.GetBytes(cell.Path));
            var (window, isTemporary) = cell.Lifetime;
            packed.Number(cell.Digest | (window > 0 ? HasWindow : 0) | (isTemporary ? Temporary : 0));
            if (window > 0) packed.Number((ulong)window);
            packed.Bytes(cell.Shown.Span);
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(packed.WrittenSpan.ToArray());
    }

    /// <summary>Reads what <see cref="Pack"/> has written.</summary>
    /// <exception cref="InvalidDataException">It is cut short.</exception>
    public static List<ShownCell> Unpack(ImmutableArray<byte> packed)
    {
        var cells = new List<ShownCell>();
        for (var rest = packed.AsSpan(); !rest.IsEmpty;)
        {
            var path = Encoding.UTF8.GetString(CellBytes.Bytes(ref rest));
            var digest = CellBytes.Number(ref rest);
            var lifetime = new Lifetime((digest & HasWindow) == 0 ? 0 : CellExpiry.ReadTime(ref rest), (digest & Temporary) != 0);
            var shown = CellBytes.Bytes(ref rest);
            var bytes = packed.AsMemory().Slice(packed.Length - rest.Length - shown.Length, shown.Length);
            cells.Add(new ShownCell(path, (uint)digest, bytes, lifetime));
        }

        return cells;
    }
}
