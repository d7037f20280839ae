using OrleansKv.Redis.Commands.Pages;

namespace OrleansKv.Coordination.Consensus;

/// <summary>What a proposer knows, during one term, of the pages that a sweep of one key may and may not remove. No I/O.</summary>
internal sealed class PageGarbage(Term term)
{
    /// <summary>Pages that were sent ahead of their head are kept for so long after the last of them.</summary>
    public static readonly TimeSpan AheadFor = TimeSpan.FromMinutes(1);

    /// <summary>By id, whether the page is chosen.</summary>
    private readonly Dictionary<PageId, bool> _ahead = [];

    /// <summary>The pages that have come into use since the running sweep began.</summary>
    private readonly HashSet<PageId> _spared = [];
    private TimeSpan _aheadUntil;

    public Term Term => term;

    /// <summary>There may be garbage that no sweep has looked for.</summary>
    public bool IsDue { get; set; }

    /// <summary>The heads whose pages are being checked. Nothing is removed meanwhile.</summary>
    public int Holds { get; set; }

    /// <summary>Ends with the sweep that runs, or else with the next.</summary>
    public TaskCompletionSource Swept { get; private set; } = new();

    /// <summary>Completes when the value is deleted. Its pages then need no grace, and count against a quota while they last.</summary>
    public TaskCompletionSource Deleted { get; private set; } = new();

    public bool IsExpecting(TimeSpan now)
    {
        if (now >= _aheadUntil) _ahead.Clear();
        return _ahead.Count > 0;
    }

    public void Expect(PageId id, TimeSpan now)
    {
        _ahead.TryAdd(id, false);
        (_aheadUntil, IsDue) = (now + AheadFor, true);
    }

    public void NoteReceived(PageId id)
    {
        if (_ahead.ContainsKey(id)) _ahead[id] = true;
    }

    public bool HasReceived(PageId id) => _ahead.GetValueOrDefault(id);

    /// <summary>The head has come. Pages that were sent for another may go now, and its sender then sends them again.</summary>
    public void NoteHead(HashSet<PageId> pages)
    {
        _spared.UnionWith(pages);
        _ahead.Clear();
        IsDue = true;
    }

    public void Spare(PageId id) => _spared.Add(id);

    public bool MayRemove(PageId id) => !_spared.Contains(id) && !_ahead.ContainsKey(id);

    public void BeginSweep()
    {
        _spared.Clear();
        IsDue = false;
        if (Deleted.Task.IsCompleted) Deleted = new();
    }

    /// <summary>A sweep that began before a delete is followed by another at once, and does not count.</summary>
    public void EndSweep(bool isLast)
    {
        if (Deleted.Task.IsCompleted && !isLast) return;
        Swept.SetResult();
        Swept = new();
    }
}
