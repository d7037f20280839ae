using System.Buffers;

namespace OrleansKv.Primitives.Crdts;

/// <summary>How long the content of one or more cells lives. The default is for ever.</summary>
/// <param name="Window">The latest expiry among the changes that have one, in Unix milliseconds; 0 if none has.</param>
/// <param name="IsTemporary">Whether all changes expire.</param>
internal readonly record struct Lifetime(long Window, bool IsTemporary)
{
    /// <summary>The lifetime of no cells.</summary>
    public static Lifetime OfNothing { get; } = new(0, IsTemporary: true);

    /// <summary>When nothing is left; null if something stays, or nothing is there.</summary>
    public long? ExpiresAt => IsTemporary && Window > 0 ? Window : null;

    public Lifetime With(Lifetime other) => new(Math.Max(Window, other.Window), IsTemporary && other.IsTemporary);
}

/// <summary>
/// The header of a cell with changes that expire. It saves parsing the cell. Other cells have none.
/// </summary>
/// <param name="First">The earliest expiry in the cell, in Unix milliseconds. Until then the cell reads as it was written.</param>
/// <param name="Window">See <see cref="Lifetime.Window"/>.</param>
internal readonly record struct CellExpiry(long First, long Window)
{
    /// <summary>The expiry of a change that has none.</summary>
    public const long Never = long.MaxValue;

    /// <summary>A time by which every expiry has passed.</summary>
    public const long EndOfTime = Never - 1;

    private const byte Marker = 0xE1;

    /// <summary>From when on a cell surely shows nothing: 0 if it was removed, <see cref="Never"/> if it does not expire.</summary>
    public static long EndOf(VersionSet cell)
    {
        if (!cell.Siblings.IsEmpty && !cell.MayEnd()) return Never;
        var end = 0L;
        foreach (var sibling in cell.Siblings)
        {
            var bytes = sibling.Content.Value.AsSpan();
            try
            {
                end = Math.Max(end, Read(ref bytes).Window);
            }
            catch (InvalidDataException)
            {
                // It counts as present, so that readers report the damage and can remove it.
                return EndOfTime;
            }
        }

        return end;
    }

    public static bool IsIn(ValueContent content) => content.Value is [Marker, ..];

    /// <summary>Takes the header off a cell's bytes, if they have one.</summary>
    /// <exception cref="InvalidDataException">It is not readable.</exception>
    public static CellExpiry Read(ref ReadOnlySpan<byte> from)
    {
        if (from is not [Marker, ..]) return new CellExpiry(Never, 0);
        from = from[1..];
        return new CellExpiry(ReadTime(ref from), ReadTime(ref from));
    }

    /// <exception cref="InvalidDataException">It is neither a date nor <see cref="Never"/>.</exception>
    public static long ReadTime(ref ReadOnlySpan<byte> from) =>
        CellBytes.Number(ref from) is var time && (time == Never || time <= (ulong)DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
            ? (long)time
            : throw CellBytes.Damaged();

    public void Write(ArrayBufferWriter<byte> to)
    {
        to.Write([Marker]);
        to.Number((ulong)First);
        to.Number((ulong)Window);
    }
}
