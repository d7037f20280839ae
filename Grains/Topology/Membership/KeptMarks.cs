using OrleansKv.Topology.Ring;

namespace OrleansKv.Topology.Membership;

/// <summary>What a node stores of marks: where its own runs ended, and how far the other nodes had come. Pure.</summary>
internal sealed record KeptMarks
{
    internal const int MaxRuns = 32;
    private const int MaxFormerIdentities = 8;

    /// <summary>The last runs. The present one is at the end.</summary>
    public ImmutableArray<StoreRun> Runs { get; init; } = [];

    /// <summary>Other data directories that the node is known to have had.</summary>
    public ImmutableArray<string> FormerIdentities { get; init; } = [];

    /// <inheritdoc cref="RangeCompleteness.IsOld"/>
    public bool IsOld { get; init; }

    public ImmutableSortedDictionary<string, StoreMark> Peers
    {
        get;
        init => field = value.WithComparers(StringComparer.Ordinal);
    } = ImmutableSortedDictionary.Create<string, StoreMark>(StringComparer.Ordinal);

    public KeptMarks Begin(long runId) =>
        this with { Runs = [.. Runs.TakeLast(MaxRuns - 1), new StoreRun(Runs.IsEmpty ? 1 : Runs[^1].Number + 1, runId, 0)] };

    public KeptMarks Advance() => this with { Runs = [.. Runs[..^1], Runs[^1] with { Position = Runs[^1].Position + 1 }] };

    public KeptMarks WithFormer(string identity) =>
        this with { FormerIdentities = [.. FormerIdentities.TakeLast(MaxFormerIdentities - 1), identity] };

    public StoreMark MarkOf(string identity) => new(identity, Runs[^1].Number, Runs[^1].Id, Runs[^1].Position);

    /// <summary>Whether the store has passed a mark of its own. One from before the runs that it remembers proves nothing.</summary>
    public bool HasPassed(StoreMark mark) =>
        mark.Run < Runs[0].Number || Runs.Any(run => run.Id == mark.RunId && run.Position >= mark.Position);

    /// <summary>Takes a peer's mark. The one of its last run may be the only proof of a loss, so that stays until it is checked.</summary>
    public KeptMarks Remember(MarkNote note)
    {
        if (note.Own is not { } mark) return this;
        var known = Peers.GetValueOrDefault(note.From);
        var isNews = known is null || (known.RunId == mark.RunId ? mark.Position > known.Position : known == note.Checked);
        return isNews ? this with { Peers = Peers.SetItem(note.From, mark) } : this;
    }
}

/// <summary>The time from a node's start to its next, with the last position that it has stored.</summary>
internal sealed record StoreRun(long Number, long Id, long Position);
