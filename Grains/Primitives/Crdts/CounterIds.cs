using System.Buffers;

namespace OrleansKv.Primitives.Crdts;

/// <summary>The ids that the first cell of a counter has: in its shares, increments with one of them do not count.</summary>
internal sealed class CounterIds
{
    private readonly HashSet<ulong> _ids = [];

    public CounterIds(CounterCell first)
    {
        foreach (var part in first.Parts)
            foreach (var entry in part.Entries) _ids.Add(entry.Id);
        foreach (var past in first.Past) _ids.Add(past.Id);
        foreach (var id in _ids) Digest ^= KeyHash.Mix(id);
    }

    /// <summary>Of a counter whose first cell is not there.</summary>
    public static CounterIds None { get; } = new(CounterCell.Empty);

    /// <summary>
    /// A digest of all of them. A share is stored with its total and this: as long as the first cell has the same ids, the total is right.
    /// </summary>
    public ulong Digest { get; }

    public bool Has(ulong id) => _ids.Contains(id);
}

/// <summary>
/// The id of an operation whose effect is over, and since when, in Unix seconds: sent again, it does nothing. One that is to be kept for
/// longer has a later time.
/// </summary>
internal readonly record struct PastId(ulong Id, long At);

/// <summary>Lists of such ids, in their order.</summary>
internal static class PastIds
{
    private const int LeastBytes = sizeof(ulong) + 1;

    /// <summary>Both lists; an id is as young as the younger of the two.</summary>
    public static ImmutableArray<PastId> Union(ImmutableArray<PastId> left, ImmutableArray<PastId> right) =>
        SortedUnion.Of(
            left, right, static (one, other) => one.Id.CompareTo(other.Id), static (one, other) => one.At >= other.At ? one : other);

    /// <summary>A list of ids that are over since now.</summary>
    public static ImmutableArray<PastId> Of(IEnumerable<ulong> ids, long now) =>
        [.. ids.Distinct().Order().Select(id => new PastId(id, now))];

    public static bool Has(ImmutableArray<PastId> past, ulong id) => past.AsSpan().BinarySearch(new Place(id)) >= 0;

    public static void Write(ArrayBufferWriter<byte> to, ImmutableArray<PastId> past)
    {
        to.Number((ulong)past.Length);
        var at = 0L;
        foreach (var id in past)
        {
            to.Fixed(id.Id);
            to.Signed(id.At - at);
            at = id.At;
        }
    }

    /// <exception cref="InvalidDataException">It is no such list.</exception>
    public static ImmutableArray<PastId> Read(ref ReadOnlySpan<byte> from)
    {
        var past = ImmutableArray.CreateBuilder<PastId>(CellBytes.Count(ref from, LeastBytes));
        while (past.Count < past.Capacity)
        {
            var id = CellBytes.Fixed(ref from);
            var at = CellBytes.Signed(ref from) + (past.Count == 0 ? 0 : past[^1].At);
            if (past.Count > 0 && id <= past[^1].Id) throw CellBytes.Damaged();
            past.Add(new PastId(id, at));
        }

        return past.MoveToImmutable();
    }

    private readonly struct Place(ulong id) : IComparable<PastId>
    {
        public int CompareTo(PastId other) => id.CompareTo(other.Id);
    }
}
