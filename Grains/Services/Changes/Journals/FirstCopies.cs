using System.Collections.Concurrent;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Changes.Journals;

/// <summary>
/// Knows when a replica is being filled with keys that the others have numbered already. To number those would replay the whole range.
/// </summary>
internal sealed class FirstCopies(CurrentRing ring, RangeCompleteness completeness, ILocalSiloDetails silo)
{
    /// <summary>By moving range, the lowest place of an old replica from which this node has copied it.</summary>
    private readonly ConcurrentDictionary<int, (long Version, int Place)> _copied = new();

    public void Exchanged(int range, long version, string peer)
    {
        if (ring.Snapshot.LayoutOf(range) is { Phase: MovePhase.Filling } layout && layout.Version == version)
            _copied[range] = (version, Math.Min(CopiedFrom(range, version), RangeLayout.PlaceIn(layout.From, peer)));
    }

    /// <summary>
    /// True on a node that is refilled after losing its disk, and on a new replica until it has one old replica's keys. What the next old
    /// replica adds was not on all of them, so a reader may have missed it.
    /// </summary>
    public bool IsUnderWay(int range, JournalHead journal)
    {
        var (layout, n) = (ring.Snapshot.LayoutOf(range), journal.N);
        if (layout.Phase == MovePhase.Filling && RangeLayout.PlaceIn(layout.From, silo.Name) >= n)
            return CopiedFrom(range, layout.Version) >= n;
        return (completeness.LostDisk ?? journal.Runs.Length == 1) && completeness.CompleteUpTo(range, layout.Version) < n;
    }

    private int CopiedFrom(int range, long version) =>
        _copied.TryGetValue(range, out var copied) && copied.Version == version ? copied.Place : int.MaxValue;
}
