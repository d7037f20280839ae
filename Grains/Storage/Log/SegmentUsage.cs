using System.Runtime.InteropServices;
using OrleansKv.Storage.Index;

namespace OrleansKv.Storage.Log;

/// <summary>
/// How many bytes of each segment are live: those of the newest record of a key. All others are dead, the store's own records
/// included, as each segment begins with all that still matters of them. Removals are counted apart: the index does not know them.
/// </summary>
internal sealed class SegmentUsage
{
    private readonly Lock _lock = new();
    private readonly Dictionary<int, Use> _uses = [];
    private readonly HashSet<int> _unsaved = [];
    private long _allRemovalBytes;

    /// <summary>Bytes of all removals that were recovered or written since the store was opened.</summary>
    internal long AllRemovalBytes { get { lock (_lock) return _allRemovalBytes; } }

    /// <summary>Live bytes of all segments.</summary>
    internal long LiveBytes { get { lock (_lock) return _uses.Values.Sum(static use => use.LiveBytes); } }

    internal Use Of(int segment)
    {
        lock (_lock) return _uses.GetValueOrDefault(segment);
    }

    internal List<int> Segments { get { lock (_lock) return [.. _uses.Keys]; } }

    internal void Load(int segment, RowReader row)
    {
        _uses[segment] = new Use(row.Number(), (int)row.Number(), row.Number());
        _allRemovalBytes += _uses[segment].RemovalBytes;
    }

    internal void Save(BufferedIndex rows)
    {
        lock (_lock)
        {
            foreach (var segment in _unsaved)
            {
                var use = _uses[segment];
                var row = RowWriter.Value().Number(use.LiveBytes).Number(use.DamagedKeys).Number(use.RemovalBytes).ToArray();
                rows.Put(RowWriter.Key(RowKind.Segment, segment).ToArray(), use == default ? null : row);
                if (use == default) _uses.Remove(segment);
            }

            _unsaved.Clear();
        }
    }

    /// <summary>A segment is gone, or its removals have been copied.</summary>
    internal void ForgetRemovals(int segment) => AddRemovals(segment, -Of(segment).RemovalBytes);

    /// <summary>Enters a record that is its key's newest now, or takes out one that is no longer.</summary>
    internal void Count(RecordPlace place, int by)
    {
        lock (_lock)
        {
            ref var use = ref CollectionsMarshal.GetValueRefOrAddDefault(_uses, place.Segment, out _);
            use = new Use(use.LiveBytes + (by * place.Length), use.DamagedKeys + (place.IsDamaged ? by : 0), use.RemovalBytes);
            _unsaved.Add(place.Segment);
        }
    }

    internal void AddRemovals(int segment, long bytes)
    {
        lock (_lock)
        {
            ref var use = ref CollectionsMarshal.GetValueRefOrAddDefault(_uses, segment, out _);
            use = use with { RemovalBytes = use.RemovalBytes + bytes };
            _unsaved.Add(segment);
            _allRemovalBytes += Math.Max(0, bytes);
        }
    }

    /// <summary>What a segment holds that nothing later has replaced.</summary>
    /// <param name="LiveBytes">Bytes of whole records.</param>
    /// <param name="DamagedKeys">Keys that read as damaged because of the segment.</param>
    /// <param name="RemovalBytes">Bytes of removals, also of keys that were written again.</param>
    internal readonly record struct Use(long LiveBytes, int DamagedKeys, long RemovalBytes);
}
