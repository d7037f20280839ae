using OrleansKv.Coordination.Quorums;
using OrleansKv.Replication;

namespace OrleansKv.Services.Replication;

/// <summary>Shows the links to operators. An idle link does not know whether its target still has the data, so this asks it.</summary>
internal sealed class LinkViews(
    TimeProvider time, DeletionTable deletions, ReplicationTable table, ReplicationSync sync, LinkedBuckets buckets, LinkChannel channel)
{
    private const int BucketsAtOnce = 16;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private DateTimeOffset Now => time.GetUtcNow();

    public async Task<ReplicationView> ShowAsync(Synced synced, List<string> warnings)
    {
        var links = await Task.WhenAll(table.Links.OrderBy(static link => link.Name, StringComparer.Ordinal).Select(ShowAsync));
        var copies = table.State.Copies.Where(static copy => copy.LinkId is not null)
            .Select(static copy => new ReadOnlyView(copy.Bucket, copy.LinkName!));
        return new(synced.Clock, [.. links], [.. copies], [.. warnings]);

        async Task<LinkView> ShowAsync(ClusterLink link)
        {
            var checkpoints = table.State.Checkpoints.Where(at => at.LinkId == link.Id).ToList();
            warnings.AddRange(checkpoints.Where(HasWithheld).Select(at =>
                $"{link.Name}/{at.Bucket}: the target is new or restored, so it was not sent the deletions of many keys up to "
                + $"{at.Since:u}. It may have those keys: see 'kv replicate verify {link.Name}'."));
            if (synced.Error is null) checkpoints = await CheckAsync(link, checkpoints);
            return new(link.Name, link.Target!.Urls, [.. checkpoints.Select(at => ViewOf(link, at))]);
        }
    }

    private bool HasWithheld(Checkpoint at) =>
        at.HasWithheld && deletions.All.Any(each => each.Bucket == at.Bucket && !ReplicationTable.Sends(at, each));

    /// <summary>The checkpoints as the target's answers leave them. The senders look into what is not confirmed in time.</summary>
    private async Task<List<Checkpoint>> CheckAsync(ClusterLink link, List<Checkpoint> checkpoints)
    {
        var (began, shown) = (Now, checkpoints.ToList());
        var following = checkpoints.Index().Where(each => ViewOf(link, each.Item).State == LinkStates.Following).ToList();
        foreach (var some in following.Chunk(BucketsAtOnce).TakeWhile(_ => Now - began < Patience))
        {
            var calls = Task.WhenAll(some.Select(async each => shown[each.Index] = await AskAsync(link, each.Item)));
            if (await Waits.EndsWithinAsync(calls, Patience, time)) await calls;
        }

        if (following.Exists(each => shown[each.Index].AnsweredAt < began)) await sync.AskForChecksAsync();
        return [.. shown];
    }

    private async Task<Checkpoint> AskAsync(ClusterLink link, Checkpoint at)
    {
        var (began, doubted) = (Now, at with { UpTo = at.AnsweredAt != default && at.AnsweredAt < at.UpTo ? at.AnsweredAt : at.UpTo });
        try
        {
            var receipt = await channel.SendAsync(link, at.Bucket, buckets.DataOf(link, at, null));
            return receipt.Fenced ? at with { IsFenced = true }
                : receipt.Report?.State == CopyState.HasDeleted ? doubted with { Hold = LinkStates.Retrying, Reason = LinkRules.HasDeleted }
                : !LinkRules.IsStored(at, receipt) || LinkRules.NeedsRefill(at, receipt) ? doubted with { IsFollowing = false }
                : at with { AnsweredAt = began };
        }
        catch (LinkFailedException exception)
        {
            return doubted with { Error = exception.Message };
        }
    }

    private LinkBucketView ViewOf(ClusterLink link, Checkpoint at)
    {
        var hasExpired = table.HasExpired(table.CheckpointOf(link.Id, at.Bucket) ?? at, Now);
        var mayDiffer = buckets.History is not null && buckets.FindOwn(at.Bucket)?.Consistency == Consistency.Linearizable;
        var (state, error) =
            at.IsFenced ? (LinkStates.Fenced, "The copy was promoted, or follows another link. Writes here no longer reach it.")
            : hasExpired ? (LinkStates.Expired, "Deletes no longer wait for this link. See docs/operate/replication.md.")
            : link.IsPaused ? (LinkStates.Paused, link.IsRestored ? "The nodes run on copies of their stores. Resume or remove it." : null)
            : mayDiffer && LinkRules.IsUntried(link, at) ? (LinkStates.Comparing, null)
            : at.Error is not null ? (LinkStates.Retrying, at.Error)
            : LinkRules.HoldOf(link, at) is { } hold ? (hold, hold == at.Hold ? at.Reason : null)
            : (at.IsFollowing ? LinkStates.Following : LinkStates.Copying, null);
        var lag = Math.Round(ReplicationTable.LagOf(at, Now).TotalSeconds, 3);
        // The target may have lost it all since its last answer.
        var completeAt = at.CompleteAt > at.AnsweredAt ? at.AnsweredAt : at.CompleteAt;
        return new LinkBucketView(at.Bucket, state, lag, completeAt, at.Sent, at.Rejected, at.Node, error);
    }
}
