using OrleansKv.AntiEntropy;

namespace OrleansKv.DataTypes;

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
