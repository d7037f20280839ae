using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Replication;
using OrleansKv.Services.Deletions;

namespace OrleansKv.Services.Replication;

/// <summary>The target's side of a link. Any node takes any batch, and a repeat does no harm.</summary>
internal sealed class LinkReceiver(
    Peers peers, ReplicationTable table, ReplicationSync sync, LinkedBuckets buckets, BucketLookup lookup, DeletionRequests deletions,
    RecordMerger merger, DigestAnswers digests, PartedClusters parted)
{
    private const int MaxCopies = 4_096;

    public async Task<ReceiveReply> ReceiveAsync(string bucket, LinkBatch batch)
    {
        if (buckets.History is null && (batch.Overwrites || batch.Replaces is not null)) return Refused(LinkRules.NeedsLevel);
        if (batch.Kind == BatchKind.Digests) return await AnswerAsync(bucket, batch);
        var clock = sync.Clock;
        // This node may have missed a change of the copy. Above all, it must not store records after a promotion.
        if (table.CopyOf(bucket) is not { Since: null } known || known.Generation != batch.Generation || HasExpired(bucket)
            || !sync.IsConfirmed)
        {
            (var error, clock, _) = await sync.RunAsync();
            if (error is not null) return new(error);
        }
        else if (batch.Records is [] && await sync.CatchUpAsync() is { } unsure)
        {
            // An empty batch asks whether anything was deleted here, and only the newest catalog can tell.
            return new(unsure);
        }

        if (HasExpired(bucket))
            return Refused($"The target's own link for the bucket '{bucket}' has expired, so these records could revive deleted keys.");
        if (batch.Kind == BatchKind.SendBack) return await AnswerAsync(bucket, batch);
        if (table.CopyOf(bucket) is null && table.State.Copies.Length >= MaxCopies)
            return Refused($"The target has taken {MaxCopies} buckets from other clusters, which is the limit.");
        return batch.Kind == BatchKind.Data ? await StoreAsync(bucket, batch) : await OpenAsync(bucket, batch, clock);
    }

    /// <summary>
    /// Whether the batch needs the right to read, because digests show names and guessable values. The comparison that a read-only copy
    /// requires is exempt, since a link's access key may lack that right. An overwrite is not: it could make any bucket such a copy.
    /// </summary>
    public bool RevealsKeys(string bucket, LinkBatch batch) => batch.Overwrites
        || (batch is { Kind: BatchKind.Digests, Query: not null } && !LinkRules.IsRequiredComparison(table.CopyOf(bucket), batch));

    private static ReceiveReply Refused(string reason) => new(LinkRules.Refused(reason));

    private static bool IsFenced(BucketCopy? copy, LinkBatch batch) => copy?.Since is not null && copy.LinkId != batch.LinkId;

    private bool HasExpired(string bucket) => table.CheckpointsOf(bucket).Any(each => table.HasExpired(each, peers.Time.GetUtcNow()));

    private BatchReceipt ReceiptOf(BucketCopy? copy, LinkBatch batch) => new(sync.Instance, sync.Clock, copy?.Generation)
    {
        Report = batch.History is not null && buckets.History is { } history
            ? new(history, copy?.Generation) { State = LinkRules.StateOf(copy, batch) }
            : null,
    };

    private async Task<ReceiveReply> AnswerAsync(string bucket, LinkBatch batch)
    {
        var receipt = ReceiptOf(table.CopyOf(bucket), batch);
        return receipt.Report is { } report
            ? new(null, receipt with { Report = await digests.AnswerAsync(bucket, batch, report) })
            : Refused(LinkRules.NeedsLevel);
    }

    private async Task<ReceiveReply> OpenAsync(string bucket, LinkBatch batch, DateTimeOffset clock)
    {
        if (batch.IsLinked && IsFenced(table.CopyOf(bucket), batch)) return new(null, ReceiptOf(null, batch) with { Fenced = true });
        var (error, planned) = await buckets.PlanAsync(bucket, batch.ReadProperties()!, batch.HasDefaultN);
        var claims = planned?.Consistency == Consistency.Linearizable && (batch.Overwrites || table.CopyOf(bucket)?.LinkId != batch.LinkId);
        if (claims) error = await CheckClaimAsync(bucket, batch);
        if (error is null && batch.Kind != BatchKind.Check)
        {
            // The generation changes first: once the bucket exists, nothing else says that it is new.
            var isNew = buckets.FindOwn(bucket) is null;
            if (isNew) error = await RenewAsync(bucket) ?? await buckets.WriteAsync(bucket, planned!);
            if (claims) error ??= await ClaimAsync(bucket, batch);
            if (batch is { Kind: BatchKind.Open, IsLinked: false }) error ??= await parted.ForgetAsync(bucket, batch.History);
        }

        var receipt = ReceiptOf(table.CopyOf(bucket), batch) with { Clock = clock };
        if (batch.Kind != BatchKind.Check || receipt.Report is not { } report) return new(error, receipt);
        return new(error, receipt with { Report = parted.Report(bucket, batch.History, report) });
    }

    /// <summary>Two histories of a linearizable key cannot be merged. A link that was added again may take its copy over.</summary>
    private async Task<RequestError?> CheckClaimAsync(string bucket, LinkBatch batch)
    {
        if (table.CopyOf(bucket) is { LinkId: not null } copy)
        {
            return copy.LinkName == batch.LinkName || batch.Overwrites
                ? null
                : Because($"is a copy of the link '{copy.LinkName}' at the target already, and may be ahead. --overwrite takes it over");
        }

        if (table.CheckpointsOf(bucket).Any()) return Because("goes one way only, and the target sends it itself. Remove that link first");
        if (batch.Overwrites) return null;
        if (await buckets.HasKeysAsync(bucket) is not { } hasKeys) return Because("may have values on nodes of the target that are down");
        return hasKeys ? LinkRules.Refused(LinkRules.HasValues(bucket)) : null;

        RequestError Because(string reason) => LinkRules.Refused($"The linearizable bucket '{bucket}' {reason}.");
    }

    private async Task<RequestError?> ClaimAsync(string bucket, LinkBatch batch)
    {
        var (error, clock, _) = await sync.RunAsync();
        return error ?? await sync.StoreAsync(
            LinkRules.Claim(NextCopy(bucket), buckets.History is null ? batch with { History = null } : batch, clock));
    }

    private Task<RequestError?> RenewAsync(string bucket) => sync.StoreAsync(NextCopy(bucket));

    private BucketCopy NextCopy(string bucket)
    {
        var copy = table.CopyOf(bucket);
        return (copy ?? new(bucket, 0, "")) with { Generation = LinkRules.GenerationAfter(copy?.Generation, sync.NewId()) };
    }

    private async Task<ReceiveReply> StoreAsync(string bucket, LinkBatch batch)
    {
        if (table.CopyOf(bucket) is null && await RenewAsync(bucket) is { } unstored) return new(unstored);
        var copy = table.CopyOf(bucket)!;
        var receipt = ReceiptOf(copy, batch);
        if (IsFenced(copy, batch)) return new(null, receipt with { Fenced = true });
        // A full copy follows. A deletion from before the link would drop its older records on arrival.
        if (copy.Generation != batch.Generation) return new(await deletions.ForgetAsync(bucket, batch.TargetSince), receipt);
        if (batch.Deletions is [_, ..] news && await deletions.AdoptAsync(bucket, news) is { } refusal) return new(refusal);
        if (receipt.Report is not { } report) return await MergeAsync(bucket, copy, batch, receipt);

        // The copy notes its source's history after a comparison, or if it was stored without one.
        if (copy.LinkId is not null && (report.State == CopyState.Follows ? copy.History is null : batch.IsCompared))
        {
            if (await sync.StoreAsync(copy with { History = batch.History, State = CopyState.Follows }) is { } error) return new(error);
            report = report with { State = CopyState.Follows };
        }

        var waits = report.State != CopyState.Follows && (report.State != CopyState.ToOverwrite || batch.Replaces is null);
        var unshared = await FindUnsharedAsync(bucket, batch);
        report = report with
        {
            State = report.State == CopyState.Follows && unshared.All.Count > 0 ? CopyState.HasDeleted : report.State,
            SharedUpTo = unshared.SharedUpTo,
            // After the deletions, and from the catalog, so that each is in one of the two.
            ForgottenUpTo = peers.Catalog.State.Copies.GetValueOrDefault(bucket)?.ForgottenUpTo ?? 0,
        };
        return waits || unshared.HitBatch
            ? new(null, receipt with { Generation = null, Report = report })
            : await MergeAsync(bucket, copy, batch, receipt with { Report = report });
    }

    /// <summary>Forgets them as soon as it may, so that the source's keys can come back. If that fails, the next batch tries.</summary>
    private async Task<UnsharedDeletions> FindUnsharedAsync(string bucket, LinkBatch batch)
    {
        var unshared = Find();
        var forgettable = unshared.All.Count == 0 ? 0 : deletions.Forgettable();
        var last = unshared.All.Select(static each => each.KnownSince()).Where(since => since <= forgettable).DefaultIfEmpty().Max();
        return last > 0 && await deletions.ForgetAsync(bucket, DateTimeOffset.FromUnixTimeMilliseconds(last)) is null ? Find() : unshared;

        UnsharedDeletions Find() => LinkRules.FindUnshared(buckets.DeletionsOf(bucket), batch, buckets.FindOwn(bucket) is not null);
    }

    private async Task<ReceiveReply> MergeAsync(string bucket, BucketCopy copy, LinkBatch batch, BatchReceipt receipt)
    {
        if (batch.ReadProperties() is not { } source) return new(null, receipt);
        var (error, own) = await lookup.FindAsync(bucket, peers.Time.GetUtcNow() + peers.Options.RequestTimeout);
        if (own is null) return new(error);
        if (buckets.FindOwn(bucket) is null || !LinkedBuckets.Match(own, source)
            || (own.Consistency == Consistency.Linearizable && copy.LinkId is null))
        {
            if (buckets.FindOwn(bucket) is null && peers.Deletions.IsDropped(bucket, new HybridTimestamp(batch.PropertiesWritten)))
                return Refused($"The bucket '{bucket}' was dropped at the target.");
            var opened = await OpenAsync(bucket, batch, sync.Clock);
            if (receipt.Report is { } report && opened.Error?.Detail == LinkRules.HasValues(bucket))
                return new(null, receipt with { Generation = null, Report = report with { State = CopyState.HasValues } });
            if (opened.Error is not null || opened.Receipt!.Generation != batch.Generation) return opened;
            own = buckets.FindOwn(bucket) ?? own;
        }

        if (batch.Replaces is not null && copy.LinkId is null) batch = await digests.CoverAsync(bucket, batch);
        (error, var rejected) = await merger.MergeAsync(bucket, own, batch);
        if (batch.Replaces is not null && copy.LinkId is not null && table.CheckpointsOf(bucket).Any())
            error = await sync.StoreAsync(table.CopyOf(bucket)! with { Branch = sync.NewId() }) ?? error;
        return new(error, receipt with { Rejected = rejected });
    }
}
