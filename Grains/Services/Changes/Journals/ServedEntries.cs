using System.Runtime.InteropServices;
using OrleansKv.Changes;

namespace OrleansKv.Services.Changes.Journals;

/// <summary>
/// The last entry of each key that readers have lately asked for. It tells a reader that it has passed a write in this node's journal when
/// another journal names the same write. To forget an entry costs a duplicate. Used in the turns of the journal grain.
/// </summary>
internal sealed class ServedEntries
{
    /// <summary>Of each generation. Both take about 11 MB when full.</summary>
    private const int Capacity = 150_000;

    private Dictionary<ulong, (long Number, uint Stamp)> _young = [], _old = [];

    public void Add(Journal journal, JournalEntry entry)
    {
        if (_young.Count >= Capacity)
        {
            (_young, _old) = (_old, _young);
            _young.Clear();
        }

        var hash = HashOf(journal, entry.Key);
        ref var known = ref CollectionsMarshal.GetValueRefOrAddDefault(_young, hash, out var exists);
        if (!exists) known = _old.GetValueOrDefault(hash);
        if (entry.Number > known.Number) known = (entry.Number, entry.Stamp);
    }

    public (JournalPosition Entry, uint Stamp) Find(Journal journal, string key)
    {
        var hash = HashOf(journal, key);
        return (_young.TryGetValue(hash, out var known) || _old.TryGetValue(hash, out known)) && known.Number > journal.UnsureUpTo
            ? (new JournalPosition(journal.Run, known.Number), known.Stamp)
            : default;
    }

    private static ulong HashOf(Journal journal, string key) => KeyHash.Of(journal.Head.Bucket, key) + journal.Run;
}
