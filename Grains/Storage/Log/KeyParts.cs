using OrleansKv.AntiEntropy;
using OrleansKv.Replicas;

namespace OrleansKv.Storage.Log;

/// <summary>
/// The keys of a range, in small tables for intervals of their hashes. So a scan or a resize takes the time and the memory of one table,
/// however large the range is. Tables split and never merge, so the start of one remains a valid cursor. Not thread-safe.
/// </summary>
internal sealed class KeyParts
{
    /// <summary>A table of this size stays off the large object heap.</summary>
    internal const int MaxKeys = 1_024;

    private readonly List<ulong> _starts = [0];
    private readonly List<KeyPlaces> _parts = [new()];

    public int Count { get; private set; }

    public bool TryFind(ObjectKey key, out RecordPlace place) => _parts[IndexOf(KeyHash.Of(key))].TryFind(key, out place);

    public ObjectKey? NameOf(ulong hash) => _parts[IndexOf(hash)].NameOf(hash);

    /// <summary>The table with a hash, and the first hash of the next one; null after the last.</summary>
    public (KeyPlaces Keys, ulong? Next) PartAt(ulong hash)
    {
        var index = IndexOf(hash);
        return (_parts[index], index + 1 < _starts.Count ? _starts[index + 1] : null);
    }

    /// <inheritdoc cref="KeyPlaces.FindOrAdd(ObjectKey, out bool)"/>
    public ref RecordPlace FindOrAdd(ObjectKey key, out bool isKnown)
    {
        var hash = KeyHash.Of(key);
        var index = IndexOf(hash);
        if (_parts[index].Count == MaxKeys)
        {
            Split(index);
            index = IndexOf(hash);
        }

        ref var place = ref _parts[index].FindOrAdd(key, out isKnown);
        if (!isKnown) Count++;
        return ref place;
    }

    public void Remove(ObjectKey key)
    {
        if (_parts[IndexOf(KeyHash.Of(key))].Remove(key)) Count--;
    }

    private int IndexOf(ulong hash) => _starts.BinarySearch(hash) is var found && found >= 0 ? found : ~found - 1;

    private void Split(int index)
    {
        var part = _parts[index];
        var median = part.All.Select(static entry => entry.Key.Hash).Order().ElementAt(MaxKeys / 2);
        // Only keys that were made to collide get here.
        if (median == _starts[index]) return;
        var (lower, upper) = (part.Copy(MaxKeys / 2, key => key.Hash < median), part.Copy(MaxKeys / 2, key => key.Hash >= median));
        _starts.Insert(index + 1, median);
        _parts.Insert(index + 1, upper);
        _parts[index] = lower;
    }
}
