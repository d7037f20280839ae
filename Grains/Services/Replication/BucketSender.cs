// A link replicates a bucket to another cluster. The source follows the bucket's change feed and sends the records, which LinkReceiver
// merges at the target. A checkpoint is the source's watermark: the feed's cursor up to which the target has all. These invariants hold:
//
// 1. The cursor advances past a page only after the target has stored it, by a write quorum. Invalid records are counted and left out.
// 2. A batch may arrive twice, late or out of order, since merging is idempotent and commutative, and a register keeps the higher revision.
//    So two senders, or an old checkpoint, only repeat work.
// 3. A merge that changes nothing adds no entry to the target's feed. So no record circles between two clusters.
// 4. The cursor holds for one generation of the target's bucket. If that changes, or the cursor expires, everything is copied again.
// 5. A range deletion is sent before the records that were written after it, and no tombstone is reaped before an active link has sent it.
// 6. A linearizable copy takes writes from one link alone, and none from it after a promotion.

using OrleansKv.Coordination.Quorums;
using OrleansKv.Deletions;
using OrleansKv.Replication;
using OrleansKv.Services.Changes;
using OrleansKv.Services.Changes.Journals;

namespace OrleansKv.Services.Replication;

/// <summary>
/// Sends one bucket of one link, a page of its feed at a time. A failed page is read again and never kept: by the end of an outage, its
/// values may be deleted and forgotten. Runs in the replicator grain's turns.
/// </summary>
internal sealed class BucketSender(
    Peers peers, ReplicationTable table, FeedReader feed, LinkedBuckets buckets, NodeCatalog catalog, ILinkTransport transport,
    ReplicationSync sync, CopyCheck check, LinkRepair repair, LinkChannel channel, ReplicationOptions options,
    ILogger<ReplicatorGrain> logger)
{
    /// <summary>The pause between batches, in which changes gather.</summary>
    public static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(25);

    /// <summary>Then the next node tries: the trouble may be this node's own.</summary>
    private const int FailuresPerTurn = 4;

    private const int MaxHalvings = 6;
    private static readonly TimeSpan Poll = TimeSpan.FromSeconds(2);
    private static readonly Backoff Retry = Backoff.FromMilliseconds(50, 3_200);

    private int? _url;

    /// <summary>Batches shrink after failures, so that one fits into the timeout on a slow line.</summary>
    private int _halvings;

    /// <summary>How far a linearizable copy is compared, and for which generation and history. Another sender begins again.</summary>
    private (string? Subject, SlicePlace? Next) _compared;

    private DateTimeOffset Now => peers.Time.GetUtcNow();

    public async Task StepAsync(string linkId, string bucket, CancellationToken cancellationToken)
    {
        if (table.CheckpointOf(linkId, bucket) is not { } at || table.FindActive(at, Now) is not { } link) return;
        _halvings = Math.Clamp(Math.Max(_halvings - 1, at.Failures), 0, MaxHalvings);
        try
        {
            Save(await AdvanceAsync(link, at, cancellationToken) with { Failures = 0, Error = null });
            if (at.Failures >= FailuresPerTurn) logger.LinkRecovered(link.Name, bucket);
        }
        catch (Exception exception)
        {
            if (cancellationToken.IsCancellationRequested || table.FindActive(at, Now) is null) return;
            var failures = at.Failures + 1;
            ReplicationMetrics.Failures.Add(1);
            if (failures == FailuresPerTurn) logger.LinkFailed(link.Name, bucket, exception.Reason());
            var turn = at.Turn + (failures % FailuresPerTurn == 0 ? 1 : 0);
            Save(at with { Failures = failures, Error = exception.Reason(), Turn = turn });
            await Task.Delay(Retry.Pause(failures), peers.Time, cancellationToken).ConfigureAwait(Turns.InTurn);
        }
    }

    private static DateTimeOffset Later(DateTimeOffset left, DateTimeOffset right) => left > right ? left : right;

    private void Save(Checkpoint at) => table.Learn(new()
    {
        // Two ticks, because ShareMaxLag may have added one meanwhile.
        Checkpoints = [at with { Node = peers.Node, MadeAt = Later(Now, at.MadeAt.AddTicks(2)), MaxLag = table.MaxLagFor(at, Now) }],
    });

    private async Task<Checkpoint> AdvanceAsync(ClusterLink link, Checkpoint at, CancellationToken cancellationToken)
    {
        var began = Now;
        // A link that has changed may lead to another cluster. It asks for the target's state with nothing to send.
        if (at.LinkVersion != link.Version || at.Hold == LinkStates.Comparing || UnsentDeletions(at).Length > 0)
        {
            at = at with { LinkVersion = link.Version, Hold = at.Hold == LinkStates.Differs ? LinkStates.Comparing : at.Hold };
            return await SendAsync(at, at, null, [], cancellationToken);
        }

        if (at.Hold == LinkStates.Differs)
        {
            await Task.Delay(Poll, peers.Time, cancellationToken);
            return await SendAsync(at, at, catalog.FindWritten(at.Bucket), [], cancellationToken);
        }

        var (maxRecords, maxBytes) = (Math.Max(1, options.MaxBatchRecords >> _halvings), options.MaxBatchBytes >> _halvings);
        var query = new FeedQuery(at.Bucket, "", maxRecords, maxBytes, FeedDetail.Records);
        // The wait is short, and ends when the node stops.
        var page = await feed.ReadAsync(query, at.Cursor, at.IsFollowing ? Poll : default, CancellationToken.None);
        cancellationToken.ThrowIfCancellationRequested();
        switch (page.Error)
        {
            case { Code: KvErrorCode.CursorExpired }:
                return StartOver(link, at, "its position in the change feed has expired");
            case { Code: KvErrorCode.ChangesOff }:
                return await AwaitFeedAsync(link, at, began, cancellationToken);
            case { } error when error == FeedErrors.Stopping:
                // No failure: another node takes over.
                return at;
            case { } error:
                throw new LinkFailedException(error.Detail);
        }

        // The page may hold what was written after a new deletion, perhaps to a bucket of another type.
        if (UnsentDeletions(at).Length > 0) return at;
        var next = at with { Cursor = page.Next?.Write(at.Bucket), IsFollowing = at.IsFollowing || !page.More };
        var lag = TimeSpan.FromMicroseconds(Math.Max(0, (JournalEntry.NumberAt(Now) - page.Oldest) ?? 0));
        if (next.IsFollowing) next = next with { UpTo = Later(at.UpTo, Now - lag) };
        if (page.IsComplete) next = next with { CompleteAt = began };
        var stored = page.HasCells ? CellNames.BucketOf(at.Bucket) : at.Bucket;
        // Nothing is left of a key that was swept or reaped, or is damaged on all replicas.
        var records = page.Items.Where(static item => !item.Set.IsNothing)
            .Select(item => new KeyVersions((stored, item.Key), item.Set)).ToList();
        if (records.Count == 0 && at.Cursor is not null) return await IdleAsync(at, next, cancellationToken);
        var bucket = catalog.FindWritten(at.Bucket) ?? throw new LinkFailedException("The bucket's properties are not known yet.");
        return await SendAsync(at, next, bucket, records, cancellationToken);
    }

    /// <summary>With nothing to send, the link still asks now and then whether the target has lost anything.</summary>
    private async Task<Checkpoint> IdleAsync(Checkpoint at, Checkpoint next, CancellationToken cancellationToken) =>
        at.Hold is not null || at.Failures > 0 || at.AnsweredAt <= sync.ChecksAskedAt || Now - at.AnsweredAt > options.IdleCheck
            ? await SendAsync(at, next, null, [], cancellationToken)
            : next;

    /// <summary>A dropped bucket stays away until it is used again. Any other gets its feed back.</summary>
    private async Task<Checkpoint> AwaitFeedAsync(
        ClusterLink link, Checkpoint at, DateTimeOffset began, CancellationToken cancellationToken)
    {
        await Task.Delay(Poll, peers.Time, cancellationToken);
        if (UnsentDeletions(at).Length > 0 || await buckets.IsUnusedAsync(at.Bucket) is not { } isUnused) return at;
        var idle = at with { Cursor = null, IsFollowing = true, UpTo = Later(at.UpTo, Now), CompleteAt = began };
        if (isUnused) return await IdleAsync(at, idle, cancellationToken);
        return await buckets.SwitchFeedOnAsync(at.Bucket) is { } error
            ? throw new LinkFailedException(error.Detail)
            : StartOver(link, at, "its change feed was switched off");
    }

    private Checkpoint StartOver(ClusterLink link, Checkpoint at, string reason)
    {
        if (at.Cursor is not null) logger.CopiesAgain(link.Name, at.Bucket, reason);
        return at with { Cursor = null, IsFollowing = false, CompleteAt = null, Rejected = 0, Hold = null, Reason = null };
    }

    private Deletion[] UnsentDeletions(Checkpoint at) =>
    [
        .. peers.Deletions.All.Where(
            each => each.Bucket == at.Bucket && ReplicationTable.Sends(at, each) && !at.Deletions.Any(sent => sent.Id == each.Id)),
    ];

    /// <summary>Returns <paramref name="next"/> if the target has stored the batch.</summary>
    private async Task<Checkpoint> SendAsync(
        Checkpoint at, Checkpoint next, WrittenBucket? bucket, List<KeyVersions> records, CancellationToken cancellationToken)
    {
        // Again, because the link may have been paused during the read.
        if (table.FindActive(at, Now) is not { } link) return at;
        var ahead = await channel.SendPagesAsync(link, at, records);
        // The receipt for an empty batch says why the target has refused pages.
        (records, next) = ahead is null ? ([], at) : (ahead.Value.Records, next);
        var (deletions, began) = (UnsentDeletions(at), Now);
        var batch = buckets.DataOf(link, at, bucket).With(deletions).With(records);
        var receipt = await PostAsync(link.Target!, at, batch.Write(), cancellationToken);
        if (receipt.Fenced)
        {
            logger.LinkFenced(link.Name, at.Bucket);
            return at with { IsFenced = true };
        }

        if ((receipt.Report?.Generation ?? receipt.Generation) != at.Generation)
        {
            var renewed = LinkRules.ForGeneration(at, receipt, buckets.DeletionsOf(at.Bucket));
            if (renewed.Since != at.Since) logger.DeletionsWithheld(link.Name, at.Bucket);
            // The next step asks again, before it reads a page that the target may not take.
            return StartOver(link, renewed, "the target's bucket is new or restored") with
            {
                LinkVersion = 0,
                Hold = receipt.Report?.State >= CopyState.MayBeAhead ? LinkStates.Comparing : null,
            };
        }

        var isStored = LinkRules.IsStored(at, receipt);
        if (isStored) ahead?.OnStored();
        var count = isStored ? records.Count : 0;
        ReplicationMetrics.Records.Add(count, "sent");
        ReplicationMetrics.Records.Add(receipt.Rejected, "rejected");
        var remembered = at.Deletions.IntersectBy(peers.Deletions.All.Select(static each => each.Id), static sent => sent.Id);
        next = (isStored ? next : at) with
        {
            Sent = at.Sent + count,
            Rejected = at.Rejected + receipt.Rejected,
            Deletions = [.. remembered, .. deletions.Select(each => new SentDeletion(each.Id, Now))],
            TargetHistory = receipt.Report?.History,
            SharedUpTo = Math.Max(at.SharedUpTo, Math.Max(receipt.Report?.SharedUpTo ?? 0, receipt.Report?.ForgottenUpTo ?? 0)),
        };
        // A drop ends the feed.
        if (deletions.Any(static each => each.Scope == DeletionScope.Bucket)) next = next with { Cursor = null, IsFollowing = false };
        if (LinkRules.NeedsRefill(at, receipt)) return StartOver(link, next, "the target has deleted many keys") with { UpTo = at.UpTo };
        switch (receipt.Report?.State)
        {
            case null or CopyState.Follows:
                return next with { AnsweredAt = began, Hold = null, Reason = null };
            case CopyState.HasDeleted:
                if (!isStored) await Task.Delay(Poll / 2, peers.Time, cancellationToken);
                // The lag grows unless the target's deletions keep arriving here.
                var upTo = next.SharedUpTo > at.SharedUpTo ? next.UpTo : at.UpTo;
                return next with { UpTo = upTo, CompleteAt = at.CompleteAt, Hold = LinkStates.Retrying, Reason = LinkRules.HasDeleted };
            case CopyState.HasValues:
                return Stop(link, next, LinkRules.HasValues(at.Bucket));
            case { } state:
                return at.Hold == LinkStates.Differs ? next : await CompareAsync(link, next, state, batch.History, cancellationToken);
        }
    }

    /// <summary>Compares a page of a linearizable copy. After the last one, the target takes a full copy.</summary>
    private async Task<Checkpoint> CompareAsync(
        ClusterLink link, Checkpoint at, CopyState state, string? history, CancellationToken cancellationToken)
    {
        // The cursor is given up in a step of its own: the target may accept the comparison, and its answer get lost.
        if (at.Hold != LinkStates.Comparing || at.Cursor is not null || at.Reason is not null)
            return StartOver(link, at, "this cluster or its copy was restored") with { Hold = LinkStates.Comparing };
        var subject = $"{at.Generation}/{history}";
        var (conflicts, next) = await check.StepAsync(link, at.Bucket, state, _compared.Subject == subject ? _compared.Next : null);
        cancellationToken.ThrowIfCancellationRequested();
        // The copy still has the keys of a new deletion.
        if (UnsentDeletions(at).Length > 0) return at;
        if (conflicts.Count > 0 && state != CopyState.ToOverwrite) return Stop(link, at, LinkRules.Diverged(at.Bucket));
        if (!await repair.OverwriteAsync(link, at, conflicts)) throw new LinkFailedException(LinkRules.HasDeleted);
        if (next is null)
        {
            var last = buckets.DataOf(link, at, null) with { History = history, IsCompared = true };
            await PostAsync(link.Target!, at, last.Write(), cancellationToken);
        }

        _compared = (subject, next);
        return at;
    }

    private Checkpoint Stop(ClusterLink link, Checkpoint at, string reason)
    {
        if (at.Hold != LinkStates.Differs) logger.LinkDiffers(link.Name, at.Bucket, reason);
        return at with { Hold = LinkStates.Differs, Reason = reason, CompleteAt = null };
    }

    /// <summary>Stays with a URL while it works.</summary>
    private async Task<BatchReceipt> PostAsync(LinkTarget target, Checkpoint at, byte[] batch, CancellationToken cancellationToken)
    {
        var url = (_url ?? at.Failures) % target.Urls.Length;
        _url = url + 1;
        var receipt = await transport.SendAsync(target, target.Urls[url], at.Bucket, batch, cancellationToken);
        _url = url;
        ReplicationMetrics.Bytes.Add(batch.Length);
        return receipt;
    }
}
