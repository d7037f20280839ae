using OrleansKv.DataTypes;

namespace OrleansKv.Listing;

/// <summary>A replica's cells of one bucket that are neither removed nor long expired. Used in the replica's turns only.</summary>
internal sealed class PresentCells
{
    private static readonly Comparer<(long End, string Name)> ByEnd = Comparer<(long End, string Name)>.Create(
        static (left, right) => left.End != right.End ? left.End.CompareTo(right.End) : string.CompareOrdinal(left.Name, right.Name));

    private readonly Dictionary<string, long> _ends = new(StringComparer.Ordinal);
    private readonly SortedSet<(long End, string Name)> _expiring = new(ByEnd);
    private readonly Dictionary<string, Counts> _values = new(StringComparer.Ordinal);

    public SortedSet<string> Names { get; } = new(StringComparer.Ordinal);

    /// <summary>When a cell expires; 0 unless it is present and has an expiry.</summary>
    public long ExpiryOf(string name) => _ends.GetValueOrDefault(name);

    /// <summary>How many elements a value has. The shares of counters do not count.</summary>
    public int CountOf(ReadOnlySpan<char> value) => CountsOf(value).Elements;

    /// <summary>Whether a value has cells, and all of them expire.</summary>
    public bool Expires(ReadOnlySpan<char> value) => CountsOf(value) is { Lasting: 0, Expiring: > 0 };

    /// <summary>Notes a change of what <see cref="CellExpiry.EndOf"/> says of a cell.</summary>
    public void Change(string name, long before, long end)
    {
        if (before == end) return;
        if (before != 0) Count(name, before, -1);
        if (end != 0) Count(name, end, 1);
        if (_ends.Remove(name)) _expiring.Remove((before, name));
        if (end == 0) Names.Remove(name);
        else Names.Add(name);
        if (end is 0 or CellExpiry.Never) return;
        _ends.Add(name, end);
        _expiring.Add((end, name));
    }

    /// <summary>Drops the cells that have expired by a time.</summary>
    public void Expire(long now)
    {
        while (_expiring.Count > 0 && _expiring.Min is var (end, name) && end <= now) Change(name, end, 0);
    }

    private Counts CountsOf(ReadOnlySpan<char> value) =>
        _values.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(value, out var counts) ? counts : default;

    private void Count(string cell, long end, int change)
    {
        var values = _values.GetAlternateLookup<ReadOnlySpan<char>>();
        var value = CellNames.ValueOf(cell);
        var counts = CountsOf(value);
        if (!CellNames.IsShare(cell)) counts.Elements += change;
        if (end == CellExpiry.Never) counts.Lasting += change;
        else counts.Expiring += change;
        if (counts == default) values.Remove(value);
        else values[value] = counts;
    }

    private record struct Counts(int Elements, int Lasting, int Expiring);
}
