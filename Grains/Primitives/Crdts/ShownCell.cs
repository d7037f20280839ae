using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;

namespace OrleansKv.DataTypes;

/// <summary>A cell as a replica tells of it to a reader.</summary>
/// <param name="Path">Its name, without what the reader has asked for.</param>
/// <param name="Digest">The digest of its version set: where those of two replicas are equal, so is what they show. 0 for one that the
/// replica cannot read.</param>
/// <param name="Shown">What readers see of it; nothing when it is not there.</param>
internal readonly record struct ShownCell(string Path, uint Digest, ReadOnlyMemory<byte> Shown)
{
    /// <summary>What it takes in a message, roughly.</summary>
    public int Bytes => 8 + Path.Length + Shown.Length;

    /// <summary>True for two that are the same.</summary>
    public bool IsSameAs(ShownCell other) => Digest != 0 && Digest == other.Digest && Shown.Span.SequenceEqual(other.Shown.Span);

    /// <summary>Writes cells in one piece.</summary>
    public static ImmutableArray<byte> Pack(List<ShownCell> cells)
    {
        var packed = new ArrayBufferWriter<byte>(Math.Max(16, cells.Sum(static cell => cell.Bytes)));
        foreach (var cell in cells)
        {
            packed.Bytes(Encoding.UTF8.GetBytes(cell.Path));
            packed.Number(cell.Digest);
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
            var digest = (uint)CellBytes.Number(ref rest);
            var shown = CellBytes.Bytes(ref rest);
            cells.Add(new ShownCell(path, digest, packed.AsMemory().Slice(packed.Length - rest.Length - shown.Length, shown.Length)));
        }

        return cells;
    }
}
