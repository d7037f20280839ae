using OrleansKv.Coordination;
using OrleansKv.Deletions;
using OrleansKv.Versioning;

namespace OrleansKv.Replication;

/// <summary>The target's side of a link. Any node takes any batch, and a repeat does no harm.</summary>
internal sealed class LinkReceiver(
    Peers peers, ReplicationTable table, ReplicationSync sync, LinkedBuckets buckets, BucketLookup lookup, DeletionRequests deletions,
    RecordMerger merger)
{
    private const int MaxCopies = 4_096;

    public async Task<ReceiveReply> ReceiveAsync(string bucket, LinkBatch batch)
    {
        var clock = sync.Clock;
        // This node may have missed a change. Of a promotion it must know for sure.
        if (table.CopyOf(bucket) is not { Since: null } known || known.Generation != batch.Generation || HasExpired(bucket)
            || !sync.IsConfirmed)
        {
            (var error, clock, _) = await sync.RunAsync();
            if (error is not null) return new(error);
        }

        if (HasExpired(bucket))
            return Refused($"The target's own link for the bucket '{bucket}' has expired, so these records could revive deleted keys.");
        if (table.CopyOf(bucket) is null && table.State.Copies.Length >= MaxCopies)
            return Refused($"The target has taken {MaxCopies} buckets from other clusters, which is the limit.");
        return batch.Kind == BatchKind.Data ? await StoreAsync(bucket, batch) : await OpenAsync(bucket, batch, clock);
    }

    private static ReceiveReply Refused(string reason) => new(LinkRules.Refused(reason));

    private static bool IsFenced(BucketCopy? copy, LinkBatch batch) => copy?.Since is not null && copy.LinkId != batch.LinkId;

    private bool HasExpired(string bucket) => table.CheckpointsOf(bucket).Any(each => table.HasExpired(each, peers.Time.GetUtcNow()));

    private BatchReceipt ReceiptOf(string? generation) => new(sync.Instance, sync.Clock, generation);

    private async Task<ReceiveReply> OpenAsync(string bucket, LinkBatch batch, DateTimeOffset clock)
    {
        if (batch.IsLinked && IsFenced(table.CopyOf(bucket), batch)) return new(null, ReceiptOf(null) with { Fenced = true });
        var (error, planned) = await buckets.PlanAsync(bucket, batch.ReadProperties()!, batch.HasDefaultN);
        var claims = planned?.Consistency == Consistency.Linearizable && table.CopyOf(bucket)?.LinkId != batch.LinkId;
        if (claims) error = await CheckClaimAsync(bucket, batch);
        if (error is null && batch.Kind != BatchKind.Check)
        {
            // The generation changes first: once the bucket exists, nothing else says that it is new.
            var isNew = buckets.FindOwn(bucket) is null;
            if (isNew) error = await RenewAsync(bucket) ?? await buckets.WriteAsync(bucket, planned!);
            if (claims) error ??= await ClaimAsync(bucket, batch);
        }

        return new(error, ReceiptOf(table.CopyOf(bucket)?.Generation) with { Clock = clock });
    }

    /// <summary>Two histories of a linearizable key cannot be merged. A link that was added again may take its copy over.</summary>
    private async Task<RequestError?> CheckClaimAsync(string bucket, LinkBatch batch)
    {
        var reason = table.CopyOf(bucket) is { LinkId: not null } copy
            ? copy.LinkName == batch.LinkName ? null : $"is a copy of the link '{copy.LinkName}' at the target already"
            : table.CheckpointsOf(bucket).Any() ? "goes one way only, and the target sends it itself. Remove that link first"
            : await buckets.HasKeysAsync(bucket) is not { } hasKeys ? "may have values on nodes of the target that are down"
            : hasKeys ? "has values at the target. Empty it there first"
            : null;
        return reason is null ? null : LinkRules.Refused($"The linearizable bucket '{bucket}' {reason}.");
    }

    private async Task<RequestError?> ClaimAsync(string bucket, LinkBatch batch)
    {
        var (error, clock, _) = await sync.RunAsync();
        return error ?? await sync.StoreAsync(NextCopy(bucket) with { LinkId = batch.LinkId, LinkName = batch.LinkName, Since = clock });
    }

    private Task<RequestError?> RenewAsync(string bucket) => sync.StoreAsync(NextCopy(bucket));

    private BucketCopy NextCopy(string bucket) => (table.CopyOf(bucket) ?? new(bucket, 0, "")) with { Generation = sync.NewId() };

    private async Task<ReceiveReply> StoreAsync(string bucket, LinkBatch batch)
    {
        if (table.CopyOf(bucket) is null && await RenewAsync(bucket) is { } unstored) return new(unstored);
        var copy = table.CopyOf(bucket)!;
        var receipt = ReceiptOf(copy.Generation);
        if (IsFenced(copy, batch)) return new(null, receipt with { Fenced = true });
        // A full copy follows. A deletion from before the link would drop its older records on arrival.
        if (copy.Generation != batch.Generation) return new(await deletions.ForgetAsync(bucket, batch.TargetSince), receipt);
        if (batch.Deletions is [_, ..] news && await deletions.AdoptAsync(bucket, news) is { } refusal) return new(refusal);
        if (batch.ReadProperties() is not { } source) return new(null, receipt);

        var (error, own) = await lookup.FindAsync(bucket, peers.Time.GetUtcNow() + peers.Options.RequestTimeout);
        if (own is null) return new(error);
        if (buckets.FindOwn(bucket) is null || !LinkedBuckets.Match(own, source)
            || (own.Consistency == Consistency.Linearizable && copy.LinkId is null))
        {
            if (buckets.FindOwn(bucket) is null && peers.Deletions.IsDropped(bucket, new HybridTimestamp(batch.PropertiesWritten)))
                return Refused($"The bucket '{bucket}' was dropped at the target.");
            var opened = await OpenAsync(bucket, batch, sync.Clock);
            if (opened.Error is not null || opened.Receipt!.Generation != batch.Generation) return opened;
            own = buckets.FindOwn(bucket) ?? own;
        }

        (error, var rejected) = await merger.MergeAsync(bucket, own, batch);
        return new(error, receipt with { Rejected = rejected });
    }
}
