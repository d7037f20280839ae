using OrleansKv.Deletions;
using OrleansKv.Replication;

namespace OrleansKv.Services.Replication;

/// <summary>What the two sides make of each other's state. Pure.</summary>
internal static partial class LinkRules
{
    public const string NeedsLevel = "This needs feature level 2 in both clusters. Finish their upgrades.";

    public const string HasDeleted = "The target differs: it has deleted many keys that this cluster has not. Unless a link brings the "
        + "deletion here, they are copied again. That begins a minute after all the target's nodes and links have finished the deletion.";

    public static string Diverged(string bucket) =>
        $"The target's copy of the linearizable bucket '{bucket}' is ahead of this cluster, or has diverged from it. To keep what it has, "
        + "promote it there. To discard that, give --overwrite to 'kv replicate add', 'update' or 'resume'.";

    public static string HasValues(string bucket) =>
        $"The linearizable bucket '{bucket}' has values at the target, which may be ahead. Empty it there first, or give --overwrite to "
        + "'kv replicate add' or 'update'.";

    public static bool IsStored(Checkpoint at, BatchReceipt receipt) =>
        !receipt.Fenced && at.Generation is not null && receipt.Generation == at.Generation;

    /// <summary>Whether the target has forgotten a deletion that the source did not share.</summary>
    public static bool NeedsRefill(Checkpoint at, BatchReceipt receipt) => receipt.Report?.ForgottenUpTo > at.SharedUpTo;

    /// <summary>A change of the link may have ended a difference.</summary>
    public static string? HoldOf(ClusterLink link, Checkpoint at) =>
        at.Hold == LinkStates.Differs && at.LinkVersion != link.Version ? LinkStates.Comparing : at.Hold;

    /// <summary>Whether the target has yet to take a first page, or any batch since the link changed.</summary>
    public static bool IsUntried(ClusterLink link, Checkpoint at) => at.LinkVersion != link.Version
        ? at.Error is null || at.MadeAt.UtcTicks < link.Version
        : at is { Cursor: null, IsFollowing: false, Error: null, Hold: null };

    /// <summary>It keeps the id of the bucket's first generation. Below feature level 2, only that shows it is the same target.</summary>
    public static string GenerationAfter(string? generation, string id) => generation is null ? id : $"{FirstOf(generation)}.{id}";

    /// <summary>
    /// The checkpoint for a new generation. A rebuilt or restored target is not sent earlier deletions: the restore may have been meant to
    /// undo them. A read-only copy gets them, because it has nothing of its own.
    /// </summary>
    public static Checkpoint ForGeneration(Checkpoint at, BatchReceipt receipt, IEnumerable<Deletion> deletions)
    {
        var (report, generation) = (receipt.Report, receipt.Report?.Generation ?? receipt.Generation);
        var isReplaced = at.TargetHistory is null || report is null
            ? at.Generation is not null && FirstOf(at.Generation) != FirstOf(generation)
            : at.TargetHistory != report.History;
        var last = deletions.Where(each => ReplicationTable.Sends(at, each)).Max(static each => (long?)each.KnownSince());
        if (isReplaced && last is not null && report?.State != CopyState.MayBeAhead)
            at = at with { Since = DateTimeOffset.FromUnixTimeMilliseconds(last.Value), HasWithheld = true };
        return at with
        {
            Generation = generation,
            TargetHistory = report?.History,
            SharedUpTo = isReplaced ? 0 : at.SharedUpTo,
            Deletions = [],
        };
    }

    /// <summary>What the source of a batch must do before a read-only copy takes its records.</summary>
    public static CopyState StateOf(BucketCopy? copy, LinkBatch batch) =>
        copy?.LinkId is null || batch.History is null ? CopyState.Follows
        : copy.History is not null && copy.History != batch.History ? CopyState.MayHaveDiverged
        : copy.LinkId != batch.LinkId ? CopyState.MayBeAhead
        : copy.State;

    /// <summary>A bucket without values is overwritten too: its tombstones may have higher revisions than the source's values.</summary>
    public static BucketCopy Claim(BucketCopy copy, LinkBatch batch, DateTimeOffset now)
    {
        var (state, history) = batch.History is null ? (CopyState.Follows, null)
            : batch.Overwrites || copy.LinkId is null ? (CopyState.ToOverwrite, batch.History)
            : (CopyState.MayBeAhead, copy.History);
        return copy with { LinkId = batch.LinkId, LinkName = batch.LinkName, Since = now, State = state, History = history };
    }

    /// <summary>
    /// Whether a linearizable copy has a write that the source lacks. A lower revision proves nothing in another history: the source may
    /// have written the key since it lost that write. It has lost none up to <paramref name="sharedUpTo"/>, in Unix milliseconds.
    /// </summary>
    public static bool Conflicts(CopyState state, KeyPair key, long? sharedUpTo = null)
    {
        var isShared = state == CopyState.MayBeAhead
            || (state == CopyState.MayHaveDiverged && new HybridTimestamp(key.Target.Written).UnixMilliseconds <= sharedUpTo);
        return key.Differs && (key.Target.Version >= key.Source.Version || (!isShared && key.Target.Value != 0));
    }

    /// <summary>Whether the batch is part of the comparison that a read-only copy requires of its link.</summary>
    public static bool IsRequiredComparison(BucketCopy? copy, LinkBatch batch) =>
        batch.Query is { Keys: null, Sum: null } && copy?.LinkName == batch.LinkName && StateOf(copy, batch) != CopyState.Follows;

    /// <summary>Compares the target's deletions of a bucket with those that a batch names.</summary>
    public static UnsharedDeletions FindUnshared(IReadOnlyList<Deletion> deletions, LinkBatch batch, bool hasProperties)
    {
        var unknown = deletions.ExceptBy(batch.KnownDeletions ?? [], static each => each.Id).ToList();
        var hitting = unknown.FindAll(each => batch.Records!.Exists(record => Takes(each, record)) || TakesProperties(each));
        // The source has forgotten the earlier ones. They matter only if it has their keys again.
        var all = unknown.Where(each => each.KnownSince() > batch.SharedUpTo).Union(hitting).ToList();
        var first = all.Min(static each => (long?)each.KnownSince());
        var shared = deletions.Select(static each => each.KnownSince()).Where(since => !(since >= first)).Append(batch.SharedUpTo).Max();
        return new(all, hitting.Count > 0, shared);

        bool TakesProperties(Deletion deletion) => deletion.Scope == DeletionScope.Bucket && !hasProperties && batch.Properties is not null
            && new HybridTimestamp(batch.PropertiesWritten).UnixMilliseconds <= deletion.Cutoff;
    }

    private static string? FirstOf(string? generation) => generation?.Split('.')[0];

    private static bool Takes(Deletion deletion, KeyVersions record) => DeletionTable.Covers(deletion, record.Key)
        && record.Set.Siblings.Any(each => !each.Content.IsTombstone
            && (each.Written.UnixMilliseconds <= deletion.Cutoff || DeletedCounts.Trim(record.Key, each, deletion.Cutoff) is not null));
}

/// <summary>The target's deletions that a source lacks.</summary>
/// <param name="All">The deletions.</param>
/// <param name="HitBatch">Then the batch must wait. A record that was stored without some versions would never take them again.</param>
/// <param name="SharedUpTo">See <see cref="Checkpoint.SharedUpTo"/>.</param>
internal sealed record UnsharedDeletions(List<Deletion> All, bool HitBatch, long SharedUpTo);
