using OrleansKv.AntiEntropy;
using OrleansKv.Catalog;
using OrleansKv.Changes;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Deletions;
using OrleansKv.Telemetry;

namespace OrleansKv.Replication;

/// <summary>
/// Sends one bucket of one link, a page of its feed at a time. A failed page is read again and never kept: by the end of an outage, its
/// values may be deleted and forgotten. Runs in the replicator grain's turns.
/// </summary>
internal sealed class BucketSender(
    Peers peers, ReplicationTable table, FeedReader feed, LinkedBuckets buckets, NodeCatalog catalog, ILinkTransport transport,
    ReplicationOptions options, ILogger<ReplicatorGrain> logger)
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

    private void Save(Checkpoint at) =>
        table.Learn(new() { Checkpoints = [at with { Node = peers.Node, MadeAt = Later(Now, at.MadeAt.AddTicks(1)) }] });

    private async Task<Checkpoint> AdvanceAsync(ClusterLink link, Checkpoint at, CancellationToken cancellationToken)
    {
        var began = Now;
        // A link that has changed, or was idle for long, may lead to another cluster. It asks for the generation with nothing to send.
        if (at.LinkVersion != link.Version || began - at.AnsweredAt > options.IdleCheck || UnsentDeletions(at).Length > 0)
            return await SendAsync(at, at with { LinkVersion = link.Version }, null, [], cancellationToken);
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
        if (records.Count == 0 && at.Cursor is not null) return next;
        var bucket = catalog.FindWritten(at.Bucket) ?? throw new LinkFailedException("The bucket's properties are not known yet.");
        return await SendAsync(at, next, bucket, records, cancellationToken);
    }

    /// <summary>A dropped bucket stays away until it is used again. Any other gets its feed back.</summary>
    private async Task<Checkpoint> AwaitFeedAsync(
        ClusterLink link, Checkpoint at, DateTimeOffset began, CancellationToken cancellationToken)
    {
        await Task.Delay(Poll, peers.Time, cancellationToken);
        if (UnsentDeletions(at).Length > 0 || await buckets.IsUnusedAsync(at.Bucket) is not { } isUnused) return at;
        if (isUnused) return at with { Cursor = null, IsFollowing = true, UpTo = Later(at.UpTo, Now), CompleteAt = began };
        return await buckets.SwitchFeedOnAsync(at.Bucket) is { } error
            ? throw new LinkFailedException(error.Detail)
            : StartOver(link, at, "its change feed was switched off");
    }

    private Checkpoint StartOver(ClusterLink link, Checkpoint at, string reason)
    {
        if (at.Cursor is not null) logger.CopiesAgain(link.Name, at.Bucket, reason);
        return at with { Cursor = null, IsFollowing = false, CompleteAt = null, Rejected = 0 };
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
        var deletions = UnsentDeletions(at);
        var batch = buckets.BatchOf(BatchKind.Data, link, bucket?.Properties) with
        {
            PropertiesWritten = bucket?.Written.Value ?? 0,
            Generation = at.Generation,
            TargetSince = at.TargetSince,
            Deletions = deletions,
            Records = records,
        };
        var receipt = await PostAsync(link.Target!, at, batch.Write(), cancellationToken);
        if (receipt.Fenced)
        {
            logger.LinkFenced(link.Name, at.Bucket);
            return at with { IsFenced = true };
        }

        if (receipt.Generation != at.Generation)
            return StartOver(link, at, "the target's bucket is new or restored") with { Generation = receipt.Generation, Deletions = [] };
        ReplicationMetrics.Records.Add(records.Count, "sent");
        ReplicationMetrics.Records.Add(receipt.Rejected, "rejected");
        // A drop ends the feed.
        if (deletions.Any(static each => each.Scope == DeletionScope.Bucket)) next = next with { Cursor = null, IsFollowing = false };
        var remembered = at.Deletions.IntersectBy(peers.Deletions.All.Select(static each => each.Id), static sent => sent.Id);
        return next with
        {
            AnsweredAt = Now,
            Sent = at.Sent + records.Count,
            Rejected = at.Rejected + receipt.Rejected,
            Deletions = [.. remembered, .. deletions.Select(each => new SentDeletion(each.Id, Now))],
        };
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
