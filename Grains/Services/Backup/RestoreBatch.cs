using OrleansKv.Backup;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Services.Transfer;

namespace OrleansKv.Services.Backup;

/// <summary>Writes those keys of one request of a restore that fit this cluster's buckets. For the turns of a grain.</summary>
internal sealed class RestoreBatch(Peers peers, BucketLookup buckets, Registers registers)
{
    public async Task<RestoreReceipt> StoreAsync(List<KeyVersions> records)
    {
        var merges = new List<(KeyVersions, BucketProperties)>();
        var proposals = new List<(ObjectKey, int, RegisterOperation)>();
        var refused = ImmutableArray.CreateBuilder<RefusedRecords>();
        var writer = new RecordWriter(peers, registers, RecordOrigin.Backup, RestoreGrain.CallTimeout);
        // This cluster removes unused pages by itself, and the head that it ends up with may still need one.
        records.RemoveAll(static each => PartitionNames.IsPage(each.Key.Key) && each.Set.Siblings is [{ Content.IsTombstone: true }, ..]);
        foreach (var bucket in records.GroupBy(static each => CellNames.OwnerOf(each.Key.Bucket)))
        {
            var (error, properties) = await buckets.FindAsync(bucket.Key, peers.Time.GetUtcNow() + RestoreGrain.CallTimeout);
            if (properties is null) return new() { Error = error };
            var link = peers.Replication.CopyOf(bucket.Key) is { LinkId: not null } copy ? copy.LinkName : null;
            var fitting = bucket.Where(each => link is null && Fits(each, properties)).ToList();
            if (fitting.Count < bucket.Count()) refused.Add(new(bucket.Key, $"Keys of '{bucket.Key}' were left out: {ReasonOf(link)}"));
            if (properties.Consistency == Consistency.Linearizable)
                proposals.AddRange(fitting.Select(each => (each.Key, properties.N, RestoreOf(each.Set))));
            else
                merges.AddRange(fitting.Select(each => (each with { Set = peers.Deletions.Revive(each.Key, each.Set) }, properties)));
        }

        await Task.WhenAll(writer.MergeAsync(merges), writer.ProposeAsync(proposals));
        return new()
        {
            Error = writer.Error,
            Superseded = writer.Superseded,
            Refused = [.. refused],
            Notes = [.. writer.Skipped.Select(static node => $"Node {node} was down. The others hand it its keys when it returns.")],
        };
    }

    private static RegisterOperation RestoreOf(VersionSet set) =>
        new(RegisterAction.Restore) { Restored = RegisterRecords.ProposalOf(set) };

    private static string ReasonOf(string? link) => link is null
        ? "it is linearizable, or has a type, in only one of the backup and this cluster. Restore it under an unused name, with --as."
        : $"it is a read-only copy, which the link '{link}' fills. To restore it instead, promote it first.";

    /// <summary>A bucket that has its type from the defaults may hold plain values that were written before it had one.</summary>
    private bool Fits(KeyVersions record, BucketProperties bucket) =>
        (!PartitionNames.IsHead(record.Key.Key) || PartitionHead.Fits(record, bucket))
        && (!PartitionNames.IsPage(record.Key.Key)
            || (record.Set.IsRegister() && PageNames.IsSound(record.Key, record.Set.Siblings[0].Content)))
        && record.Set.IsRegister() == (bucket.Consistency == Consistency.Linearizable) && (CellNames.IsBucket(record.Key.Bucket)
            ? bucket.Type is not null
            : bucket.Type is null || !(peers.Catalog.Find(record.Key.Bucket)?.KindSince > 0));
}
