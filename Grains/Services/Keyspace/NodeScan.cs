using System.Collections.Concurrent;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Transactions;
using OrleansKv.Redis;
using OrleansKv.Services.Listing;
using OrleansKv.Storage.Index;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Keyspace;

/// <summary>A node's side of scans. One message covers many ranges, so a small database takes one round trip. Safe on any thread.</summary>
internal sealed class NodeScan(
    Peers peers, RangeCompleteness completeness, NodeIndex index, AcknowledgedIntents intents, ILogger<NodeScan> logger)
{
    /// <summary>Bounds an answer with long names. A flush copies each name many times, and must work on a full node.</summary>
    private const int MaxChars = 48 * 1024;

    private readonly ConcurrentDictionary<int, ReplicaScan> _replicas = new();

    public void Add(int range, ReplicaScan replica) => _replicas[range] = replica;

    public async Task<LinkMessage> ServeAsync(ScanCall call)
    {
        var (began, first) = (peers.Time.GetTimestamp(), ScanPosition.RangeOf(call.From));
        var (ranges, left, chars, next) = (new List<ScannedRange>(), call.MaxKeys, MaxChars, call.From);
        var (settling, metIntents) = (intents.Begin(call.Bucket), false);
        for (var range = first; range < first + call.Versions.Length; range++)
        {
            next = ScanPosition.Of(range + 1);
            if (!HasVote(range)) continue;
            try
            {
                await peers.OpenOwnAsync(range);
                var settled = await (settling.GetValueOrDefault(range) ?? intents.SettleAsync(call.Bucket, await index.GetAsync(range)));
                if (settled == Settling.Failed) continue;
                metIntents |= settled == Settling.Done;
                (var held, next) = await _replicas[range].ScanAsync(call, left, chars, IsLate);
                // Again: meanwhile the range may have moved, or damage been found.
                if (HasVote(range)) ranges.Add(held);
                chars -= held.Keys.Sum(static key => key.Name.Length);
                if ((left -= held.Keys.Length) <= 0 || chars <= 0 || IsLate()) break;
            }
            catch (IOException exception)
            {
                logger.KeysNotListed(new KeyRangeId(range, peers.Node), exception.Reason());
            }
        }
        return new ScanDone([.. ranges], next) { MetIntents = metIntents };

        bool IsLate() => peers.Time.GetElapsedTime(began) > peers.Options.ReplicaTimeout / 4;

        bool HasVote(int range)
        {
            var layout = peers.Ring.Snapshot.LayoutOf(range);
            var homes = Math.Min(call.N, layout.ReadList.Length);
            return layout.Version == call.Versions[range - first] && layout.ReadList.IndexOf(peers.Node, 0, homes) >= 0
                && !peers.Catalog.IsOutgrown(call.Bucket, call.N)
                && completeness.CompleteUpTo(range, layout.Version, RecordKinds.Votes) >= homes;
        }
    }
}
