using OrleansKv.Coordination.Quorums;
using OrleansKv.Redis;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Services.Keyspace;

/// <summary>A key that may have a value.</summary>
internal readonly record struct FoundKey(long Position, string Name, Liveness State);

/// <summary>Scans a linearizable bucket at a majority of each range's replicas. Null means that some range had none in time.</summary>
/// <remarks>
/// A result ends at the lowest position at which a node stopped, and before the first range that lacks a majority. Only replicas that
/// vote under the caller's version of the ring answer. It is no <c>RangeWalk</c>: the order is by hash, and one message covers many ranges.
/// </remarks>
internal sealed class QuorumScan(Peers peers, NodeLinks links, string bucket, int n)
{
    /// <summary>The most keys of one answer.</summary>
    public const int MaxKeys = 1_024;

    private const int MaxRanges = 256;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    public string Bucket => bucket;

    public int N => n;

    /// <summary>The position after the last one.</summary>
    public long End => ScanPosition.Of(peers.Ring.Snapshot.KeyRanges);

    /// <summary>The next keys in their order, and the position after them. It stops at <paramref name="to"/>, a range's start.</summary>
    public async Task<(List<FoundKey> Keys, long Next)?> ListAsync(long from, long to, int maxKeys)
    {
        var found = await AskAsync(from, to, Math.Min(maxKeys, MaxKeys), ScanDetail.WithoutTombstones);
        if (found?.Ranges.Exists(static votes => votes.NeedsTombstones) == true)
            found = await AskAsync(from, to, MaxKeys, ScanDetail.AllKeys);
        if (found is not var (ranges, next)) return null;
        var keys = ranges.SelectMany(
            static votes => votes.Keys().Where(static key => key.State != Liveness.Tombstone),
            (votes, key) => new FoundKey(ScanPosition.Of(votes.Range, KeyHash.Of(bucket, key.Name)), key.Name, key.State));
        return ([.. keys.Where(key => key.Position < next).OrderBy(static key => key.Position)], next);
    }

    /// <summary>The answers for the next ranges, and the position up to which all are complete.</summary>
    public async Task<(List<RangeVotes> Ranges, long Next)?> AskAsync(long from, long to, int maxKeys, ScanDetail detail)
    {
        if (await AskOnceAsync(from, to, maxKeys, detail) is not var (ranges, next, metIntents)) return null;
        if (!metIntents) return (ranges, next);
        // Only as far as the intents were settled.
        if (await AskOnceAsync(from, to, maxKeys, detail) is not var (again, end, metMore)) return null;
        var settledUpTo = ScanPosition.RangeOf(next - 1) + 1;
        return metMore && end > ScanPosition.Of(settledUpTo)
            ? (again[..(settledUpTo - ScanPosition.RangeOf(from))], ScanPosition.Of(settledUpTo))
            : (again, end);
    }

    private async Task<(List<RangeVotes> Ranges, long Next, bool MetIntents)?> AskOnceAsync(
        long from, long to, int maxKeys, ScanDetail detail)
    {
        var (began, first) = (peers.Time.GetTimestamp(), ScanPosition.RangeOf(from));
        var sparesLate = true;
        do
        {
            var layouts = Enumerable.Range(first, Math.Min(MaxRanges, ScanPosition.RangeOf(to) - first))
                .Select(peers.Ring.Snapshot.LayoutOf).ToList();
            var call = new ScanCall(bucket, n, from, [.. layouts.Select(static layout => layout.Version)], maxKeys, detail);
            var nodes = layouts.SelectMany(layout => layout.ReadList.Take(n)).Distinct()
                .Where(node => !sparesLate || !peers.StandingOf(node).IsLate()).ToList();
            var (held, next) = (new Dictionary<(string Node, int Range), ScannedRange>(), ScanPosition.Of(first + layouts.Count));
            var metIntents = false;
            foreach (var (node, reply) in nodes.Zip(await Task.WhenAll(nodes.Select(node => CallAsync(node, call)))))
            {
                if (reply is not ScanDone done) continue;
                (next, metIntents) = (Math.Min(next, done.Next), metIntents || done.MetIntents);
                foreach (var range in done.Ranges) held[(node, range.Range)] = range;
            }

            var ranges = layouts.Take(ScanPosition.RangeOf(next - 1) - first + 1).Select((layout, i) => new RangeVotes(
                [.. layout.ReadList.Take(n).Select(node => held.GetValueOrDefault((node, first + i))).OfType<ScannedRange>()],
                Math.Min(n, layout.ReadList.Length), Learner.QuorumOf(n, layout.ReadList.Length))).ToList();
            var lacking = ranges.FindIndex(static votes => votes.Answers.Count < votes.Majority);
            if (lacking < 0) return (ranges, next, metIntents);
            if (lacking > 0) return (ranges[..lacking], ScanPosition.Of(first + lacking), metIntents);

            sparesLate = false;
            // The replicas may have another version of the ring.
            foreach (var node in layouts[0].ReadList.Take(n).Where(node => node != peers.Node && !held.ContainsKey((node, first))))
                if (peers.IsReachable(node)) _ = peers.Sync?.WithAsync(node);
            await Task.Delay(Pause, peers.Time);
        }
        while (peers.Time.GetElapsedTime(began) < peers.Options.RequestTimeout);
        return null;
    }

    private async Task<LinkMessage?> CallAsync(string node, ScanCall call) =>
        links.To(node).IsUp() ? await links.To(node).CallAsync(call, peers.Options.ReplicaTimeout) : null;
}
