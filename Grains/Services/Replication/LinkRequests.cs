using OrleansKv.Catalog;
using OrleansKv.Coordination;

namespace OrleansKv.Replication;

/// <summary>Adds, changes and lists links, and promotes copies.</summary>
internal sealed class LinkRequests(
    Peers peers, ReplicationTable table, ReplicationSync sync, LinkedBuckets buckets, ILinkTransport transport,
    ILogger<ReplicatorGrain> logger)
{
    private const int BucketsAtOnce = 8;

    public async Task<LinkReply> RunAsync(LinkRequest request)
    {
        var (synced, warnings) = (await sync.RunAsync(), new List<string>());
        if (request.Action != LinkAction.List)
        {
            if ((synced.Error ?? await ChangeAsync(request, synced, warnings)) is { } error) return new LinkReply(error);
            logger.LinkChanged(request.Action, request.Name);
        }
        else if (synced.Error is not null)
        {
            warnings.Add("Most nodes did not answer, so this may be out of date.");
        }

        var links = table.Links.OrderBy(static link => link.Name, StringComparer.Ordinal).Select(link => new LinkView(
            link.Name, link.Target!.Urls, [.. table.State.Checkpoints.Where(at => at.LinkId == link.Id).Select(at => ViewOf(link, at))]));
        var copies = table.State.Copies.Where(static copy => copy.LinkId is not null)
            .Select(static copy => new ReadOnlyView(copy.Bucket, copy.LinkName!));
        return new LinkReply(null, new ReplicationView(synced.Clock, [.. links], [.. copies], [.. warnings]));
    }

    private LinkBucketView ViewOf(ClusterLink link, Checkpoint at)
    {
        var now = peers.Time.GetUtcNow();
        var (state, error) =
            at.IsFenced ? (LinkStates.Fenced, "The copy was promoted, or follows another link. Writes here no longer reach it.")
            : table.HasExpired(at, now) ? (LinkStates.Expired, "Deletes no longer wait for this link. See docs/operate/replication.md.")
            : link.IsPaused ? (LinkStates.Paused, link.IsRestored ? "The nodes run on copies of their stores. Resume or remove it." : null)
            : (at.Error is not null ? LinkStates.Retrying : at.IsFollowing ? LinkStates.Following : LinkStates.Copying, at.Error);
        var lag = Math.Round(ReplicationTable.LagOf(at, now).TotalSeconds, 3);
        return new LinkBucketView(at.Bucket, state, lag, at.CompleteAt, at.Sent, at.Rejected, at.Node, error);
    }

    private async Task<RequestError?> ChangeAsync(LinkRequest request, Synced synced, List<string> warnings)
    {
        if (request.Action == LinkAction.Promote) return await PromoteAsync(request.Name, synced.Clock);
        var link = table.Links.FirstOrDefault(each => each.Name == request.Name);
        if (request.Action == LinkAction.Add)
        {
            if (link is not null) return LinkRules.Refused($"There is a link '{link.Name}' already. Update or remove it.");
            if (table.Links.Count() >= LinkRules.MaxLinks) return LinkRules.Refused($"A cluster has at most {LinkRules.MaxLinks} links.");
            return await ConnectAsync(
                new(request.Name, sync.NewId(), 0, request.Target, [.. request.Buckets.Distinct()]), synced, warnings);
        }

        return link is null ? new RequestError(KvErrorCode.LinkNotFound, "There is no link of this name.") : request.Action switch
        {
            LinkAction.Update => await ConnectAsync(Updated(link, request), synced, warnings),
            LinkAction.Pause or LinkAction.Resume =>
                await StoreAsync(link with { IsPaused = request.Action == LinkAction.Pause, IsRestored = false }, []),
            LinkAction.Remove => await StoreAsync(link with { Target = null, Buckets = [] }, []),
            _ => RequestRules.Invalid("This release does not know the action."),
        };
    }

    /// <summary>The stored key is never sent to a new URL, since that would show it to whoever may update the link.</summary>
    private static ClusterLink Updated(ClusterLink link, LinkRequest request)
    {
        var (old, wanted) = (link.Target!, request.Target);
        var key = wanted.Key ?? (wanted.Urls.All(old.Urls.Contains) ? old.Key : null);
        return link with
        {
            Target = new(
                wanted.Urls.IsEmpty ? old.Urls : wanted.Urls, key, wanted.Authority ?? old.Authority, wanted.AllowsHttp || old.AllowsHttp),
            Buckets = request.Buckets.IsEmpty ? link.Buckets : [.. request.Buckets.Distinct()],
        };
    }

    private async Task<RequestError?> StoreAsync(ClusterLink link, IEnumerable<Checkpoint> fresh)
    {
        var version = sync.VersionAfter(table.State.Links.FirstOrDefault(each => each.Name == link.Name)?.Version);
        var starts = table.State.Checkpoints.Concat(fresh).Where(each => each.LinkId == link.Id && link.Buckets.Contains(each.Bucket));
        var entry = new LinkEntry(link with { Version = version }, [.. starts.DistinctBy(static each => each.Bucket)]);
        return await sync.ChangeAsync(state => state.SetLink(link.Version, entry));
    }

    /// <summary>Checks all buckets before it changes any, here or at the target.</summary>
    private async Task<RequestError?> ConnectAsync(ClusterLink link, Synced synced, List<string> warnings)
    {
        if (LinkRules.Check(link.Name, link.Target!, link.Buckets) is { } invalid) return RequestRules.Invalid(invalid);
        var checkpoints = new List<Checkpoint>();
        try
        {
            var url = await FindUrlAsync(link, synced, warnings);
            foreach (var some in link.Buckets.Skip(1).Chunk(BucketsAtOnce))
                await Task.WhenAll(some.Select(bucket => SendAsync(BatchKind.Check, link, url, bucket)));
            foreach (var some in link.Buckets.Chunk(BucketsAtOnce))
                checkpoints.AddRange(await Task.WhenAll(some.Select(bucket => OpenAsync(link, url, bucket, synced.Clock))));
        }
        catch (LinkFailedException exception)
        {
            return LinkRules.Refused(exception.Message);
        }

        return await StoreAsync(link, checkpoints);
    }

    /// <summary>Tries all URLs, and returns one that works. A node of the target may be down.</summary>
    private async Task<string> FindUrlAsync(ClusterLink link, Synced synced, List<string> warnings)
    {
        var answers = await Task.WhenAll(link.Target!.Urls.Select(TryAsync));
        if (answers.FirstOrDefault(answer => synced.Reports.Any(node => node.Instance == answer.Instance)).Url is { } own)
            throw new LinkFailedException($"{own} is this cluster itself.");
        return answers.FirstOrDefault(static answer => answer.Instance is not null).Url
            ?? throw new LinkFailedException(string.Join(' ', warnings));

        async Task<(string Url, string? Instance)> TryAsync(string url)
        {
            try
            {
                return (url, (await SendAsync(BatchKind.Check, link, url, link.Buckets[0])).Instance);
            }
            catch (LinkFailedException exception)
            {
                warnings.Add(exception.Message);
                return (url, null);
            }
        }
    }

    private async Task<Checkpoint> OpenAsync(ClusterLink link, string url, string bucket, DateTimeOffset clock)
    {
        var known = table.CheckpointOf(link.Id, bucket);
        if (known is not null && (known.IsFenced || table.HasExpired(known, clock))) return known;
        if (await buckets.SwitchFeedOnAsync(bucket) is { } error) throw new LinkFailedException(error.Detail);
        var receipt = await SendAsync(BatchKind.Open, link, url, bucket);
        return known ?? new Checkpoint(link.Id, bucket, clock, receipt.Clock) { UpTo = clock, MadeAt = clock };
    }

    private async Task<BatchReceipt> SendAsync(BatchKind kind, ClusterLink link, string url, string bucket)
    {
        var (error, properties) = await buckets.ReadAsync(bucket);
        if (error is not null) throw new LinkFailedException(error.Detail);
        var batch = buckets.BatchOf(kind, link, properties) with { IsLinked = table.CheckpointOf(link.Id, bucket) is not null };
        return await transport.SendAsync(link.Target!, url, bucket, batch.Write(), CancellationToken.None);
    }

    private async Task<RequestError?> PromoteAsync(string name, DateTimeOffset clock)
    {
        var all = table.State.Copies.RemoveAll(static copy => copy.Since is null);
        var named = all.Any(copy => copy.Bucket == name)
            ? all.RemoveAll(copy => copy.Bucket != name)
            : all.RemoveAll(copy => copy.LinkName != name);
        if (named.IsEmpty)
            return new RequestError(KvErrorCode.LinkNotFound, "No read-only copy has this name, or follows a link of this name.");
        return await sync.StoreAsync(
            named.Where(static copy => copy.LinkId is not null).Select(copy => copy with { LinkId = null, Since = clock }));
    }
}
