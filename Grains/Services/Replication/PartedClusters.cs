using OrleansKv.Deletions;
using OrleansKv.Reaping;
using OrleansKv.Replication;

namespace OrleansKv.Services.Replication;

/// <summary>
/// Remembers that a bucket's link has ended. Once its last delivery is longer ago than the grace of tombstones, either cluster may have
/// reaped a delete that the other never got. A new link between the two would then bring the value back.
/// </summary>
internal sealed class PartedClusters(
    NodeCatalog catalog, TimeProvider time, ReplicationTable table, ReplicationSync sync, LinkedBuckets buckets, ReapingOptions reaping)
{
    /// <summary>Stores how far a link has come with the buckets that it is about to lose. Linearizable ones are compared instead.</summary>
    public async Task<RequestError?> NoteAsync(IEnumerable<Checkpoint> ending)
    {
        // Release 0.3.0 would drop the field Parted from its catalog.
        if (catalog.State.Level < FeatureLevel.PeerProof) return null;
        var copies = ending.Where(at => at.TargetHistory is not null && buckets.FindOwn(at.Bucket)?.Consistency != Consistency.Linearizable)
            .Select(at => (table.CopyOf(at.Bucket) ?? new(at.Bucket, 0, sync.NewId())) with
            {
                Parted = new(at.TargetHistory!, at.CompleteAt ?? at.Since),
            }).ToList();
        return copies.Count == 0 ? null : await sync.StoreAsync(copies);
    }

    /// <summary>Called when a new link between the two clusters was accepted.</summary>
    public async Task<RequestError?> ForgetAsync(string bucket, string? other) =>
        Find(bucket, other) is null ? null : await sync.StoreAsync(table.CopyOf(bucket)! with { Parted = null });

    /// <summary>Adds this cluster's side to the answer to a new link's check.</summary>
    public TargetReport Report(string bucket, string? source, TargetReport report) =>
        report with { PartedAt = LongPartedAt(bucket, source), EmptiedAt = EmptiedAt(bucket) };

    /// <summary>Null unless the clusters parted too long ago, and neither has emptied the bucket since.</summary>
    public RequestError? Refuse(string bucket, TargetReport? target)
    {
        if (new[] { LongPartedAt(bucket, target?.History), target?.PartedAt }.Min() is not { } parted) return null;
        return EmptiedAt(bucket) > parted || target?.EmptiedAt > parted ? null : LinkRules.Refused(
            $"The clusters last shared the bucket '{bucket}' on {parted.UtcDateTime:u}. Each may still hold values that the other has "
            + "deleted and forgotten since, and a link would bring those back. Empty the bucket on the stale side first, or give "
            + "--allow-revive (allowRevive) to link them as they are.");
    }

    /// <summary>A source's history may have its copy's branch after the cluster's.</summary>
    private Parting? Find(string bucket, string? other) =>
        table.CopyOf(bucket)?.Parted is { } parted && other?.StartsWith(parted.History, StringComparison.Ordinal) == true ? parted : null;

    private DateTimeOffset? LongPartedAt(string bucket, string? other) =>
        Find(bucket, other)?.At is { } at && time.GetUtcNow() - at > reaping.Grace ? at : null;

    private DateTimeOffset? EmptiedAt(string bucket) => buckets.DeletionsOf(bucket).Where(static each => each.Scope != DeletionScope.Prefix)
        .Max(static each => (DateTimeOffset?)DateTimeOffset.FromUnixTimeMilliseconds(each.Cutoff));
}
