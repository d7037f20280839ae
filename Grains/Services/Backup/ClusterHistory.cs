using OrleansKv.Backup;
using OrleansKv.Changes;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Backup;

/// <summary>Reads the histories of all nodes, and judges whether they name every changed key. For the turns of a grain.</summary>
internal sealed class ClusterHistory(
    Peers peers, ClusterCatalog catalog, BucketLookup buckets, ChangesOptions options, ILogger<ClusterHistory> logger)
{
    /// <summary>The lease on the histories for a single backup, which renews it while it runs.</summary>
    internal static readonly TimeSpan ShortLease = TimeSpan.FromMinutes(10);

    /// <summary>The number before all entries of a node that has joined. Its history has a gap unless it began outside the ring.</summary>
    private const long Joined = 1;

    /// <summary>A silent node is read from a time on, and its clock may be slow.</summary>
    private static readonly TimeSpan ClockError = TimeSpan.FromMinutes(1);

    private DateTimeOffset Deadline => peers.Time.GetUtcNow() + peers.Options.RequestTimeout;

    /// <summary>Takes or renews the lease under which all nodes keep their histories.</summary>
    public async Task<HistoryReply> KeepAsync(bool isRepository)
    {
        var lease = isRepository && options.BackupRetention > ShortLease ? options.BackupRetention : ShortLease;
        var until = (peers.Time.GetUtcNow() + lease).ToUnixTimeMilliseconds();
        // The lease always grows. So a node that has closed its history, as after a wrong clock, sees a change and opens it again.
        var error = await catalog.ChangeAsync(state => new(new() { HistoryUntil = Math.Max(until, state.HistoryUntil + 1) }), Deadline);
        return error is null ? new(HistoryStatus.Ok) : new(HistoryStatus.Void, error.Detail);
    }

    /// <summary>A cursor at the present end of each history. A silent node's position is a guess, which may prove to be a gap.</summary>
    public async Task<HistoryReply> StartAsync(bool isRepository)
    {
        var (ring, now) = (peers.Ring.Snapshot, JournalEntry.NumberAt(peers.Time.GetUtcNow() - ClockError));
        var ends = await AskAsync(ring.Nodes.ToDictionary(static node => node, static _ => (JournalPosition?)null));
        var nodes = ring.Nodes.Select(node => ends.TryGetValue(node, out var end) ? new(node, end.From.Run, end.UpTo) : Silent(node));
        var (cursor, silent) = (new HistoryCursor(ring.Version, [.. nodes], ring.Version), ring.Nodes.Except(ends.Keys).ToList());
        return silent.Count < LeastCopies(cursor, isRepository)
            ? new(HistoryStatus.Ok) { Cursor = cursor }
            : new(HistoryStatus.Uncovered, $"No answer from {string.Join(", ", silent)}.") { Cursor = cursor };

        NodePosition Silent(string node) => new(node, Run: 0, now);
    }

    public async Task<HistoryReply> ReadAsync(HistoryCursor cursor, BackupCut? cut, bool isRepository)
    {
        var ring = peers.Ring.Snapshot;
        if (ring.Version < cursor.RingVersion) return new(HistoryStatus.Void, $"Node {peers.Node} has not caught up with the ring.");
        var (nodes, lost) = (Follow(cursor, ring), cursor.Lost);
        var ends = cut?.Ends.DistinctBy(static end => end.Node).ToDictionary(static end => end.Node);
        var replies = await AskAsync(nodes.Values.Where(each => ends?.ContainsKey(each.Node) != false)
            .ToDictionary(static each => each.Node, static each => (JournalPosition?)new(each.Run, each.Number)));
        if (ends?.Values.Where(end => replies.GetValueOrDefault(end.Node)?.From.Run != end.Run).ToList() is [var missing, ..])
            return new(HistoryStatus.Void, $"Node {missing.Node} has stopped answering.");

        var (keys, hasMore) = (new HashSet<ObjectKey>(), false);
        foreach (var (node, reply) in replies)
        {
            var last = Math.Min(reply.UpTo, ends?[node].Number ?? long.MaxValue);
            var entries = JournalEntry.Unpack(reply.Entries!.Value.AsSpan(), reply.From.Number);
            keys.UnionWith(entries.TakeWhile(entry => entry.Number <= last).Select(static entry => entry.KeyInHistory()));
            nodes[node] = new(node, reply.From.Run, last);
            if (reply.Status == JournalStatus.Gap) lost++;
            if (ends is null ? !reply.IsEnd : last < ends[node].Number) hasMore = true;
            else if (ends is null && !ring.Nodes.Contains(node)) nodes.Remove(node);
        }

        // A node that has left is read for as long as it runs.
        if (ends is null) lost += nodes.Keys.Except(ring.Nodes).Except(replies.Keys).ToList().Count(nodes.Remove);
        // A bucket may be new to this node. Its keys would be left out, and its copies not counted, yet the cursor would pass them.
        if ((await catalog.SyncAsync(Deadline)).Error is { } error) return new(HistoryStatus.Void, error.Detail);
        var next = new HistoryCursor(ring.Version, [.. nodes.Values], cursor.CoveredAt, lost);
        return Judge(next, ring, absent: [.. nodes.Keys.Except(replies.Keys)], hasMore, LeastCopies(cursor, isRepository)) with
        {
            Keys = [.. keys.Where(key => isRepository || peers.Catalog.StateOf(key.Bucket) == BucketState.Linearizable)],
            Catalog = peers.Catalog.State.Version,
        };
    }

    /// <summary>
    /// Each acknowledged write is in the histories of as many nodes as it has copies. While no history is lost and no range has moved,
    /// those are the range's replicas, which the cut counts. Otherwise they may be any nodes.
    /// </summary>
    private static HistoryReply Judge(HistoryCursor cursor, RingSnapshot ring, List<string> absent, bool hasMore, int copies)
    {
        var lost = $"{cursor.Lost} of the nodes have lost or trimmed their history, or have left";
        if (cursor.Lost >= copies) return new(HistoryStatus.Lost, $"{lost}.") { Cursor = cursor };
        if (hasMore) return new(HistoryStatus.More) { Cursor = cursor };
        var hasMoved = ring.State.Ranges.Any(ranges => ranges.Version > cursor.CoveredAt);
        if ((cursor.Lost == 0 && !hasMoved) || cursor.Lost + absent.Count < copies)
            return new(HistoryStatus.Ok) { Cursor = cursor with { Lost = 0, CoveredAt = ring.Version } };
        var reason = $"{(cursor.Lost > 0 ? lost : "Key ranges have moved")}, and {string.Join(", ", absent)} did not answer.";
        return new(HistoryStatus.Uncovered, reason) { Cursor = cursor };
    }

    /// <summary>Adds the nodes that have joined, also those that have left again.</summary>
    private static SortedDictionary<string, NodePosition> Follow(HistoryCursor cursor, RingSnapshot ring)
    {
        var nodes = new SortedDictionary<string, NodePosition>(StringComparer.Ordinal);
        foreach (var position in cursor.Nodes) nodes[position.Node] = position;
        var passers = ring.State.Former.Where(former => former.Version > cursor.RingVersion).Select(static former => former.Node);
        foreach (var node in ring.Nodes.Union(passers)) nodes.TryAdd(node, new(node, Run: 0, Joined));
        return nodes;
    }

    /// <summary>The fewest nodes that a write since the cursor is on. A bucket whose N has risen meanwhile had fewer.</summary>
    private int LeastCopies(HistoryCursor cursor, bool isRepository) => peers.Catalog.State.Buckets.Values
        .Where(static entry => entry.Properties is not null)
        .Select(entry => entry.Raise is not null || entry.Raised?.RingVersion > cursor.CoveredAt
            ? entry.Properties! with { N = peers.Catalog.FirstNOf(entry.Name, entry.Properties.N) }
            : entry.Properties!)
        .Append(buckets.Defaults)
        .Where(bucket => isRepository || bucket.Consistency == Consistency.Linearizable)
        .Select(Redundancy.Of).Select(static each => each.IsLocal ? 1 : Math.Min(each.W, each.N))
        .Append(Math.Max(1, cursor.Nodes.Length)).Min();

    /// <summary>The histories that answer.</summary>
    private async Task<SortedDictionary<string, JournalReply>> AskAsync(Dictionary<string, JournalPosition?> positions)
    {
        var history = new WrittenBucket(JournalHead.History, buckets.Defaults, default);
        var replies = await peers.AskEachAsync(
            positions.Keys.Where(node => node == peers.Node || peers.StandingOf(node) < Standing.Silent),
            (IJournalGrain journal, string node) => journal.ReadAsync(new(history, positions[node], "", int.MaxValue)),
            2 * peers.Options.ReplicaTimeout, (node, exception) => logger.NotFollowedForBackup(node, exception.Reason()));
        return new(replies.Where(static each => each.Value.Entries is not null).ToDictionary(), StringComparer.Ordinal);
    }
}
