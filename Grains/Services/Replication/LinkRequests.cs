using OrleansKv.Replication;

namespace OrleansKv.Services.Replication;

/// <summary>Adds and changes links, and promotes copies.</summary>
internal sealed class LinkRequests(
    TimeProvider time, ReplicationTable table, ReplicationSync sync, LinkedBuckets buckets, ILinkTransport transport, LinkViews views,
    CopyCheck copies, LinkChannel channel, PartedClusters parted, ILogger<ReplicatorGrain> logger)
{
    private const int BucketsAtOnce = 8;

    /// <summary>So long a request compares linearizable copies, to refuse at once. The senders compare them whole.</summary>
    private static readonly TimeSpan CompareTime = TimeSpan.FromSeconds(5);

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

        return new LinkReply(null, await views.ShowAsync(synced, warnings));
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
                new(request.Name, sync.NewId(), 0, request.Target, [.. request.Buckets.Distinct()]), request, synced, warnings);
        }

        return link is null ? LinkRules.NotFound : request.Action switch
        {
            LinkAction.Update => await ConnectAsync(Updated(link, request), request, synced, warnings),
            LinkAction.Pause => await StoreAsync(link with { IsPaused = true }, []),
            LinkAction.Resume => (link.IsRestored ? await CheckRestoredAsync(link, warnings) : null)
                ?? await StoreAsync(link with { IsPaused = false, IsRestored = false }, []),
            LinkAction.Remove => await StoreAsync(link with { Target = null, Buckets = [] }, []),
            _ => RequestRules.Invalid("This release does not know the action."),
        };
    }

    private async Task<RequestError?> CheckRestoredAsync(ClusterLink link, List<string> warnings)
    {
        var deadline = time.GetUtcNow() + CompareTime;
        try
        {
            foreach (var at in table.State.Checkpoints.Where(each => each.LinkId == link.Id))
            {
                if (buckets.FindOwn(at.Bucket)?.Consistency != Consistency.Linearizable) continue;
                var receipt = await channel.SendAsync(link, at.Bucket, buckets.DataOf(link, at, null));
                if (await CompareAsync(link, at.Bucket, receipt, deadline, warnings) is { } refusal) return refusal;
            }
        }
        catch (LinkFailedException exception)
        {
            warnings.Add($"The target's copies are compared when it answers. {exception.Message}");
        }

        return null;
    }

    private async Task<RequestError?> CompareAsync(
        ClusterLink link, string bucket, BatchReceipt receipt, DateTimeOffset deadline, List<string> warnings)
    {
        if (!MayDiffer(receipt)) return null;
        var hasConflict = await copies.HasConflictAsync(link, bucket, receipt.Report!.State, deadline);
        if (hasConflict is null)
            warnings.Add($"The target's copy of '{bucket}' is still being compared. 'kv replicate wait' tells the result.");
        return hasConflict == true ? LinkRules.Refused(LinkRules.Diverged(bucket)) : null;
    }

    private static bool MayDiffer(BatchReceipt receipt) =>
        receipt is { Fenced: false, Report.State: CopyState.MayBeAhead or CopyState.MayHaveDiverged };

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
        var ending = table.State.Checkpoints.Where(each => each.LinkId == link.Id && !link.Buckets.Contains(each.Bucket));
        if (await parted.NoteAsync(ending) is { } error) return error;
        var version = sync.VersionAfter(table.State.Links.FirstOrDefault(each => each.Name == link.Name)?.Version);
        var starts = table.State.Checkpoints.Concat(fresh).Where(each => each.LinkId == link.Id && link.Buckets.Contains(each.Bucket));
        var entry = new LinkEntry(link with { Version = version }, [.. starts.DistinctBy(static each => each.Bucket)]);
        return await sync.ChangeAsync(state => state.SetLink(link.Version, entry));
    }

    /// <summary>Checks all buckets before it changes any, here or at the target.</summary>
    private async Task<RequestError?> ConnectAsync(ClusterLink link, LinkRequest request, Synced synced, List<string> warnings)
    {
        if (LinkRules.Check(link.Name, link.Target!, link.Buckets) is { } invalid) return RequestRules.Invalid(invalid);
        var (checkpoints, overwrites) = (new List<Checkpoint>(), request.Overwrites);
        try
        {
            var (url, deadline) = (await FindUrlAsync(link, overwrites, synced, warnings), time.GetUtcNow() + CompareTime);
            foreach (var some in link.Buckets.Chunk(BucketsAtOnce))
                if (Array.Find(await Task.WhenAll(some.Select(CheckAsync)), static each => each is not null) is { } refusal) return refusal;
            foreach (var some in link.Buckets.Chunk(BucketsAtOnce))
                checkpoints.AddRange(await Task.WhenAll(some.Select(bucket => OpenAsync(link, url, bucket, overwrites, synced.Clock))));

            async Task<RequestError?> CheckAsync(string bucket)
            {
                var receipt = await SendAsync(BatchKind.Check, link, url, bucket, overwrites);
                var isNew = table.CheckpointOf(link.Id, bucket) is null;
                if (isNew && !request.AllowsRevive && parted.Refuse(bucket, receipt.Report) is { } stale) return stale;
                if (overwrites) return receipt.Report is null ? LinkRules.Refused(LinkRules.NeedsLevel) : null;
                // A difference in a bucket that is linked already must not hold up a new key or URL for the others.
                return isNew ? await CompareAsync(link, bucket, receipt, deadline, warnings) : null;
            }
        }
        catch (LinkFailedException exception)
        {
            return LinkRules.Refused(exception.Message);
        }

        return await StoreAsync(link, checkpoints);
    }

    /// <summary>Tries all URLs, and returns one that works. A node of the target may be down.</summary>
    private async Task<string> FindUrlAsync(ClusterLink link, bool overwrites, Synced synced, List<string> warnings)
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
                return (url, (await SendAsync(BatchKind.Check, link, url, link.Buckets[0], overwrites)).Instance);
            }
            catch (LinkFailedException exception)
            {
                warnings.Add(exception.Message);
                return (url, null);
            }
        }
    }

    private async Task<Checkpoint> OpenAsync(ClusterLink link, string url, string bucket, bool overwrites, DateTimeOffset clock)
    {
        var known = table.CheckpointOf(link.Id, bucket);
        if (known is not null && (known.IsFenced || table.HasExpired(known, clock) || buckets.FindOwn(bucket) is null)) return known;
        if (await buckets.SwitchFeedOnAsync(bucket) is { } error) throw new LinkFailedException(error.Detail);
        var receipt = await SendAsync(BatchKind.Open, link, url, bucket, overwrites);
        if (known is null && await parted.ForgetAsync(bucket, receipt.Report?.History) is { } unstored)
            throw new LinkFailedException(unstored.Detail);
        return known ?? new Checkpoint(link.Id, bucket, clock, receipt.Clock)
        {
            UpTo = clock,
            MadeAt = clock,
            TargetHistory = receipt.Report?.History,
            Hold = MayDiffer(receipt) ? LinkStates.Comparing : null,
        };
    }

    private async Task<BatchReceipt> SendAsync(BatchKind kind, ClusterLink link, string url, string bucket, bool overwrites)
    {
        var (error, properties) = await buckets.ReadAsync(bucket);
        if (error is not null) throw new LinkFailedException(error.Detail);
        var known = table.CheckpointOf(link.Id, bucket);
        // A linked bucket that was dropped here has no kind that the target must match.
        var batch = known is not null && buckets.FindOwn(bucket) is null
            ? buckets.BatchOf(BatchKind.Data, link, bucket, null)
            : buckets.BatchOf(kind, link, bucket, properties) with { IsLinked = known is not null, Overwrites = overwrites };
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
