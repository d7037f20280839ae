using OrleansKv.Backup;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Changes.Journals;

/// <summary>
/// A node's history for backups: one journal with the names of all changed keys, kept while the catalog asks for it. It also has the
/// node's open cuts, because each commit must fall on one side of a cut for both. Safe for concurrent use.
/// </summary>
internal sealed class NodeHistory(
    NodeJournals journals, JournalStore store, NodeCatalog catalog, CurrentRing ring, RangeCompleteness completeness,
    DeletionTable deletions, ILocalSiloDetails silo, TimeProvider time) : ICommitHistory, ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>One for each backup that reads a cut right now.</summary>
    private const int MostCuts = 4;

    /// <summary>A cut that nobody has read for so long was left by a backup that died.</summary>
    private static readonly TimeSpan CutKeptFor = TimeSpan.FromSeconds(30);

    private volatile NodeCut[] _cuts = [];

    public bool IsKept => journals.History is not null;

    public bool HasCut => _cuts.Length > 0;

    public Task Released => _cuts is [_, ..] cuts ? Task.WhenAll(cuts.Select(static cut => cut.Released)) : Task.CompletedTask;

    public static CutRange RangeOf(RangeCompleteness of, int range, long version) =>
        new(version, of.CompleteUpTo(range, version, RecordKinds.Plain), of.CompleteUpTo(range, version, RecordKinds.Votes));

    /// <summary>After the journals and the catalog are loaded, and before the silo takes calls.</summary>
    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(NodeHistory), ServiceLifecycleStage.RuntimeServices + 3, _ =>
        {
            catalog.HistoryKept += Open;
            Open();
            return Task.CompletedTask;
        });

    public INumberedCommit? Begin(int range, ObjectKey key, VersionSet? held, VersionSet set, CommitCause cause)
    {
        if (journals.History is not { } journal) return null;
        lock (store.Lock)
        {
            if ((set.IsRegister() || set.IsNothing) && !RegisterRecords.IsSide(key.Bucket))
                foreach (var cut in _cuts) cut.Keep(key, held);
            // A removal leaves the key's state in the cluster as it is, unless it takes a deleted key before the sweep does.
            if (cause == CommitCause.Removal && deletions.FindUnfinished(key) is null) return null;
            if (cause == CommitCause.Exchange && held is { IsNothing: true } && IsBeingFilled(range)) return null;
            return JournalEntry.OfHistory(key) is { } entry ? journal.Append(entry, JournalEntry.NumberAt(time.GetUtcNow())) : null;
        }
    }

    /// <summary>Begins a cut, which holds the node's votes. Null if the node keeps no history, or has too many cuts.</summary>
    public NodeCut? Hold(Guid id)
    {
        lock (store.Lock)
        {
            if (journals.History is not { } journal || _cuts.Length == MostCuts) return null;
            var snapshot = ring.Snapshot;
            var ranges = Enumerable.Range(0, snapshot.KeyRanges).Select(range => RangeOf(completeness, range, snapshot.VersionOf(range)));
            var state = new CutState(new(silo.Name, journal.Run, journal.Last), [.. ranges]);
            var cut = new NodeCut(id, state, snapshot, catalog.State, journal) { UsedAt = time.GetTimestamp() };
            _cuts = [.. _cuts, cut];
            return cut;
        }
    }

    public NodeCut? Find(Guid id)
    {
        var cut = Array.Find(_cuts, each => each.Id == id);
        cut?.UsedAt = time.GetTimestamp();
        return cut;
    }

    /// <summary>What a replica held at a cut, given what it has read since. Null if that is not known.</summary>
    public VersionSet? StateAt(NodeCut cut, ObjectKey key, VersionSet read)
    {
        lock (store.Lock) return _cuts.Contains(cut) ? cut.StateOf(key, read) : null;
    }

    public void End(Guid id) => End(cut => cut.Id == id);

    /// <summary>Ends the cuts and the history that no backup needs any more.</summary>
    public void Maintain(bool knowsTime)
    {
        End(cut => time.GetElapsedTime(cut.UsedAt) > CutKeptFor);
        if (knowsTime && catalog.State.Version > 0 && !IsWanted()) journals.CloseHistory();
    }

    private void End(Func<NodeCut, bool> isOver)
    {
        NodeCut[] over;
        lock (store.Lock)
        {
            over = [.. _cuts.Where(isOver)];
            if (over.Length > 0) _cuts = [.. _cuts.Except(over)];
        }

        foreach (var cut in over) cut.Release();
    }

    private bool IsWanted() => catalog.State.HistoryUntil > time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>A node that is not in the ring yet has had no commits, so its history is whole from any time on.</summary>
    private void Open()
    {
        if (IsWanted()) journals.OpenHistory(isWhole: !ring.Snapshot.Contains(silo.Name));
    }

    private bool IsBeingFilled(int range) => ring.Snapshot.LayoutOf(range) is var layout
        && (layout.Phase == MovePhase.Filling || completeness.FilledUpTo(range, layout.Version, RecordKinds.All) < int.MaxValue);
}
