using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Reaping;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Replication;

/// <summary>Picks the records of a link's batch that are valid and still needed, and writes them.</summary>
internal sealed class RecordMerger(
    Peers peers, Registers registers, ReplicationSync sync, ReapingOptions reaping,
    ILogger<ReplicatorGrain> logger)
{
    private static readonly long EndOfTime = new DateTimeOffset(4000, 1, 1, 0, 0, 0, default).ToUnixTimeMilliseconds();

    /// <summary>An invalid record is counted and left out, so that it does not hold up the others.</summary>
    public async Task<(RequestError? Error, int Rejected)> MergeAsync(string bucket, BucketProperties properties, LinkBatch batch)
    {
        var (valid, replaces) = (new List<KeyVersions>(), new Dictionary<ObjectKey, long>());
        foreach (var (i, record) in batch.Records!.Index())
        {
            if (batch.Replaces is not null) replaces[record.Key] = batch.Replaces[i];
            if (Check(bucket, properties, record) is { } reason) logger.RecordRejected(bucket, batch.LinkName, reason);
            else valid.Add(record);
        }

        var isLinearizable = properties.Consistency == Consistency.Linearizable;
        var kept = isLinearizable ? valid : await WithoutForgottenAsync(valid);
        var writer = new RecordWriter(peers, registers, RecordOrigin.Link, peers.Options.RequestTimeout);
        if (isLinearizable) await writer.ProposeAsync(CopiesOf(kept, replaces, properties.N));
        else await writer.MergeAsync(kept.Select(each => (each, properties)));
        if (writer.Error is null) ReplicationMetrics.Records.Add(valid.Count, "received");
        return (writer.Error, batch.Records!.Count - valid.Count);
    }

    /// <summary>Why a record cannot be stored; null if it can.</summary>
    internal static string? Check(string bucket, BucketProperties properties, KeyVersions record)
    {
        var (key, set) = record;
        var isCell = properties.Type is not null;
        if (key.Bucket != (isCell ? CellNames.BucketOf(bucket) : bucket)) return "It belongs to another bucket, or to another type.";
        if (!set.Verify()) return "A value does not match its checksum.";
        // A Redis command may set any expiry.
        var latest = properties.Consistency == Consistency.Linearizable ? long.MaxValue : EndOfTime - 1;
        if (!IsTime(set.Context.LatestWrite.UnixMilliseconds)
            || set.Siblings.Any(each => !IsTime(each.Written.UnixMilliseconds) || (ulong?)each.Content.ExpiresAt > (ulong)latest))
            return "It has an impossible time.";
        if (set.Siblings.Any(static each => each.Content.ContentType?.Any(char.IsControl) == true)) return "A media type is not valid.";
        var isSound = properties.Consistency == Consistency.Linearizable
            ? set.Siblings is [{ Dot.Counter: < long.MaxValue / 4 }]
            : !set.IsRegister() && set.Siblings.All(each => set.Context.Contains(each.Dot))
                && set.Siblings.Zip(set.Siblings.Skip(1)).All(static pair => pair.First.Dot.CompareTo(pair.Second.Dot) < 0);
        if (!isSound) return "Its versions do not fit its context or its bucket.";
        if (PartitionNames.IsPage(key.Key))
        {
            var isPage = properties.Consistency == Consistency.Linearizable && PageNames.IsSound(key, set.Siblings[0].Content);
            return isPage ? null : "It is no page of a collection.";
        }

        if (PartitionNames.IsHead(key.Key)) return PartitionHead.Fits(record, properties) ? null : "It is no head of the bucket.";
        if (!isCell) return RequestRules.Check(key)?.Detail;
        return RequestRules.StrictUtf8.GetByteCount(key.Key) > 2 * RequestRules.MaxKeyBytes
            ? "Its name is too long."
            : Cells.Check(key, set)?.Detail;
    }

    private static bool IsTime(long milliseconds) => milliseconds >= 0 && milliseconds < EndOfTime;

    /// <summary>
    /// Leaves out long-dead keys that replace nothing on any node. This cluster may have reaped them, and would send them back.
    /// </summary>
    private async Task<List<KeyVersions>> WithoutForgottenAsync(List<KeyVersions> records)
    {
        var now = peers.Time.GetUtcNow();
        ImmutableArray<ObjectKey> old = [.. records.Where(each => each.Set.EndsAt() < now - KeptFor(each)).Select(static each => each.Key)];
        if (old.IsEmpty || !peers.Ring.Snapshot.Nodes.All(peers.IsReachable)) return records;
        var held = await sync.AskAsync(node => node.FindHeldAsync(old), peers.Options.ReplicaTimeout);
        if (!peers.Ring.Snapshot.Nodes.All(held.ContainsKey)) return records;
        var forgotten = old.Except(held.Values.SelectMany(static keys => keys)).ToHashSet();
        return records.FindAll(each => !forgotten.Contains(each.Key));

        TimeSpan KeptFor(KeyVersions record) =>
            IndexedKey.Of(record.Key, RecordDigest.Of(0, mayEnd: true), record.Set).Is(KeyTraits.Deleted)
                ? reaping.Grace
                : reaping.ConfirmedFor;
    }

    /// <summary>A key without a revision was never written, or fell to a range deletion. Only an overwrite needs such a key.</summary>
    private static IEnumerable<(ObjectKey, int, RegisterOperation)> CopiesOf(
        List<KeyVersions> records, Dictionary<ObjectKey, long> replaces, int n) =>
        from record in records
        let version = record.Set.Siblings[0]
        where version.Dot.Counter > 0 || replaces.Count > 0
        select (record.Key, n, new RegisterOperation(RegisterAction.Copy)
        {
            Amount = replaces.GetValueOrDefault(record.Key),
            Restored = new Proposal((long)version.Dot.Counter, version.Written, version.Content, RegisterRecords.Nothing),
        });
}
