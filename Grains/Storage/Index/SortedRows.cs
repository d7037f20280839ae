using Row = System.Collections.Generic.KeyValuePair<byte[], byte[]?>;

namespace OrleansKv.Storage.Index;

/// <summary>A table's buffered rows in order. A change is sorted in by the next read. For one caller at a time.</summary>
internal sealed class SortedRows(IEnumerable<Row> rows)
{
    /// <summary>Beyond so many more changes than rows, it is cheaper to sort anew.</summary>
    private const int SpareChanges = 256;

    private static readonly Comparer<Row> ByKey =
        Comparer<Row>.Create(static (left, right) => left.Key.AsSpan().SequenceCompareTo(right.Key));

    private readonly List<Row> _changes = [];
    private ImmutableSortedSet<Row> _rows = rows.ToImmutableSortedSet(ByKey);

    /// <summary>False if reads have become too rare to keep the order.</summary>
    public bool TryNote(Row change)
    {
        _changes.Add(change);
        return _changes.Count <= _rows.Count + SpareChanges;
    }

    /// <summary>The rows from one key on and before another, as they are now. They may be enumerated on any thread.</summary>
    public IEnumerable<Row> Within(byte[] from, byte[] end, bool isReverse)
    {
        if (_changes.Count > 0)
        {
            var changed = _rows.ToBuilder();
            foreach (var change in _changes)
            {
                changed.Remove(change);
                changed.Add(change);
            }

            _rows = changed.ToImmutable();
            _changes.Clear();
        }

        var (all, first, behind) = (_rows, PlaceOf(from), PlaceOf(end));
        return Enumerable.Range(0, Math.Max(0, behind - first)).Select(i => all[isReverse ? behind - 1 - i : first + i]);
    }

    private int PlaceOf(byte[] key) => _rows.IndexOf(new(key, null)) is var place && place < 0 ? ~place : place;
}
