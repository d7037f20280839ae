using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace OrleansKv.Services.Backup;

/// <summary>What readers see of a record, without its history. A replacing restore compares and writes only that. Pure.</summary>
internal static class ShownContents
{
    /// <summary>The values of a plain or linearizable key, oldest first.</summary>
    public static ImmutableArray<ValueContent> OfKey(VersionSet set, ConflictPolicy conflict, DateTimeOffset now) =>
        [.. VersionSets.Reduce(set, conflict).Live(now).OrderBy(static each => each.Written.Value).Select(static each => each.Content)];

    /// <summary>The value of a register, or an empty one for an element of a set. Nothing if it is not there.</summary>
    /// <exception cref="InvalidDataException">The cell is not readable.</exception>
    public static ImmutableArray<ValueContent> OfCell(VersionSet set, DateTimeOffset now) =>
        Cells.ReadHeld(set).At(now.ToUnixTimeMilliseconds()) is { IsThere: true } held
            ? [ValueChecksum.Create(held.Value, null, held.Lifetime.ExpiresAt)]
            : [];

    /// <summary>The amounts that a counter consists of: one that stays, and one that expires. Most have only one of them.</summary>
    /// <param name="cells">Its first cell and its shares, with their names.</param>
    /// <param name="now">Increments that have expired by then do not count.</param>
    /// <exception cref="InvalidDataException">A cell is not readable.</exception>
    public static ImmutableArray<ValueContent> OfCounter(List<(string Name, VersionSet Set)> cells, DateTimeOffset now)
    {
        var first = cells.Exists(static cell => CellNames.IsShare(cell.Name))
            ? new CounterIds(Cells.ReadCounter(cells.Find(static cell => !CellNames.IsShare(cell.Name)).Set ?? VersionSet.Empty))
            : null;
        var (total, window) = SumAt(now.ToUnixTimeMilliseconds());
        if (total is null) return [];
        if (window == 0) return [Amount(total.Value, null)];
        return SumAt(CellExpiry.EndOfTime).Total is { } lasting
            ? [Amount(lasting, null), Amount(unchecked(total.Value - lasting), window)]
            : [Amount(total.Value, window)];

        (long? Total, long Window) SumAt(long time)
        {
            var (sum, latest) = (default(long?), 0L);
            foreach (var (name, set) in cells)
            {
                var (shown, lifetime) = Cells.Shown(name, set, CellNames.IsShare(name) ? first : null, time);
                if (!shown.IsEmpty) (sum, latest) = (unchecked((sum ?? 0) + NumberOf(shown.Span)), Math.Max(latest, lifetime.Window));
            }

            return (sum, latest);
        }
    }

    /// <exception cref="InvalidDataException">The bytes are not an amount of a counter.</exception>
    public static long NumberOf(ReadOnlySpan<byte> amount) => CellBytes.Signed(ref amount);

    /// <summary>Equal for the same values, media types and expiries in any order. It is 0 for no contents.</summary>
    public static UInt128 DigestOf(IEnumerable<ValueContent> contents)
    {
        var sum = UInt128.Zero;
        foreach (var content in contents)
        {
            var type = MemoryMarshal.AsBytes(content.ContentType.AsSpan());
            var bytes = new byte[SHA256.HashSizeInBytes + sizeof(long) + 1 + type.Length];
            SHA256.HashData(content.Value.AsSpan(), bytes);
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(SHA256.HashSizeInBytes), content.ExpiresAt ?? CellExpiry.Never);
            bytes[^(type.Length + 1)] = (byte)(content.ContentType is null ? 0 : 1);
            type.CopyTo(bytes.AsSpan(^type.Length));
            sum = unchecked(sum + BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(bytes)));
        }

        return sum;
    }

    private static ValueContent Amount(long number, long? expiresAt)
    {
        var bytes = new ArrayBufferWriter<byte>(Varint.MaxLength);
        bytes.Signed(number);
        return ValueChecksum.Create([.. bytes.WrittenSpan], null, expiresAt);
    }
}
