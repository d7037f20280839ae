using System.Globalization;
using System.Text.Json.Serialization;
using OrleansKv.Changes;
using OrleansKv.Storage;

namespace OrleansKv.Services.Changes.Journals;

/// <summary>One start of the node.</summary>
/// <param name="Id">Random, and not 0.</param>
/// <param name="After">The journal's last number at that start.</param>
/// <param name="FollowsDamage">Whether the store had lost synced records, which may have been the journal's end.</param>
internal sealed record JournalRun(uint Id, long After, bool FollowsDamage);

/// <summary>What a node stores about a journal beside its pages, as JSON.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Id">Tells its pages from those of the bucket's earlier journals.</param>
/// <param name="Written">The timestamp of the latest properties that have the feed on.</param>
/// <param name="N">The bucket's home replicas.</param>
/// <param name="Runs">The latest runs, oldest first.</param>
/// <param name="TrimmedUpTo">The last entry that was trimmed.</param>
/// <param name="ExpiredUpTo">All expiries up to this time are numbered, in Unix milliseconds.</param>
/// <param name="WasDamaged">Whether missing entries may be due to damage. Those of a torn write were numbered again.</param>
internal sealed record JournalHead(
    string Bucket, uint Id, long Written, int N, ImmutableArray<JournalRun> Runs, long TrimmedUpTo = 0, long ExpiredUpTo = 0,
    bool WasDamaged = false)
{
    public const string PageBucket = "$changes", KeyPrefix = "$changes/";
    public const int MaxRuns = 64;

    /// <summary>Stands for the bucket in the journal that backups read: the node's history.</summary>
    public const string History = "$backup";

    /// <summary>A release before 0.3.0 kept no history, and stored the head without this flag. So its absence shows a gap.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsHistory { get; init; }

    /// <summary>When the properties were written that opened the journal, as an entry's number.</summary>
    public long OpenedAt { get; init; } = JournalEntry.NumberAt(new HybridTimestamp(Written).Time);

    /// <summary>Among the node's states, so that it is always synced.</summary>
    public ObjectKey Key() => new(SyncedWrites.States, KeyPrefix + Bucket);

    public ObjectKey PageKey(long after) => new(PageBucket, string.Create(CultureInfo.InvariantCulture, $"{Id}/{after}"));

    public static (uint Id, long After) ParsePageKey(ObjectKey page)
    {
        var parts = page.Key.Split('/');
        return (uint.Parse(parts[0], CultureInfo.InvariantCulture), long.Parse(parts[1], CultureInfo.InvariantCulture));
    }

    /// <summary>
    /// The number from which a reader goes on in this run, and whether it has missed entries. A crash without syncs, or an old copy of the
    /// disk, takes back numbers that a reader may have seen. So a position counts only up to the end of its own run.
    /// </summary>
    public (long Number, bool IsGap) Resolve(JournalPosition position, long end)
    {
        var run = Runs.Length - 1;
        while (run >= 0 && Runs[run].Id != position.Run) run--;
        if (position.Run != 0 && run < Runs.Length - 1) end = Runs[run < 0 ? ^1 : run + 1].After;
        var number = Math.Min(position.Number, end);
        // A reader that began while this node was silent has only a time. The feed may have been off since.
        var isLost = position.Run == 0
            ? position.Number > 0 && position.Number < OpenedAt
            : run < 0 || position.Number > end || Runs.Skip(run + 1).Any(static later => later.FollowsDamage);
        return (Math.Max(number, TrimmedUpTo), isLost || number < TrimmedUpTo);
    }
}
