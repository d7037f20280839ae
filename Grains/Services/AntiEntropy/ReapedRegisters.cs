using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.AntiEntropy;

/// <summary>
/// A restored or damaged disk may hold a linearizable key that has since been deleted and reaped. Repair would bring it back. A rebuild
/// and a hand-over fetch each key that others lack, so this is where a replica without a vote finds such keys, and removes them.
/// </summary>
internal sealed class ReapedRegisters(Replica replica, RangeCompleteness completeness, BucketLookup buckets, Peers peers, ILogger logger)
{
    private int Range => replica.Id.Range;

    public async ValueTask<FetchReply> RemoveFromAsync(FetchReply reply)
    {
        if (!reply.Versions.Any(static held => held.Set.IsRegister())) return reply;
        var isKept = await Task.WhenAll(reply.Versions.Select(KeepAsync));
        return isKept.Contains(null)
            ? new FetchReply(ExchangeStatus.StoreFailed, 0, [])
            : reply with { Versions = [.. reply.Versions.Where((_, i) => isKept[i] == true)] };
    }

    /// <summary>Null if it cannot be settled now. The exchange then fails, and is repeated.</summary>
    private async Task<bool?> KeepAsync(KeyVersions held)
    {
        var (key, ballot) = (held.Key, RegisterRecords.BallotOf(held.Set));
        if (ballot == 0 || RegisterRecords.IsSide(key.Bucket)) return true;
        var bucket = await buckets.FindAsync(key.Bucket, peers.Time.GetUtcNow() + peers.Options.ReplicaTimeout);
        if (bucket.Properties is not { N: var n }) return null;
        var ring = peers.Ring.Snapshot;
        var layout = ring.LayoutOf(Range);
        if (layout.PlaceOf(peers.Node) < n && completeness.CompleteUpTo(Range, layout.Version, RecordKinds.Votes) >= n) return true;

        var others = layout.ReadList.Take(n).Where(node => node != peers.Node && !ring.IsRemoved(node));
        var answers = await Task.WhenAll(others.Select(node => HasForgottenAsync(node, key, ballot, n, layout.Version)));
        // A chosen value is missing on a minority at most.
        var minority = n - QuorumArithmetic.Majority(n);
        if (answers.Count(static answer => answer != false) <= minority) return true;
        return answers.Count(static answer => answer == true) > minority && await replica.RemoveAsync(key, ballot) ? false : null;
    }

    /// <summary>Whether a replica lacks the key, and has reaped up to its ballot. Null if it does not say.</summary>
    private async Task<bool?> HasForgottenAsync(string node, ObjectKey key, long ballot, int n, long version)
    {
        if (!peers.IsReachable(node)) return null;
        var other = peers.Replicas.Fallback(Range, node);
        var floorKey = RegisterRecords.FloorOf(key.Bucket, Range);
        var reads = await Fallible.TryAsync(
            () => Task.WhenAll(other.ReadDigestAsync(key, version).AsTask(), other.ReadDigestAsync(floorKey, version).AsTask())
                .WaitAsync(peers.Options.ReplicaTimeout, peers.Time),
            reason => logger.ExchangePutOff(Range, node, reason));
        if (reads is null || reads.Any(static read => read.Status == ReadStatus.StaleRing)) return null;
        return reads is [{ Status: ReadStatus.Missing } missing, { Set: { } floor }]
            && missing.CompleteUpTo >= n && RegisterRecords.BallotOf(floor) >= ballot;
    }
}
