using OrleansKv.Backup;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Walks;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Backup;

/// <summary>
/// Finds the fallbacks that a backup's page must read. A node that had no key of a range after the pass began gets no earlier write of it:
/// under one ring, those move only to home replicas. So one answer serves many pages. Safe for any grain.
/// </summary>
internal sealed class BackupHolders(Peers peers)
{
    /// <summary>With more backups at once, the nodes are only asked more often.</summary>
    private const int MostPasses = 8;

    /// <summary>A node that did not answer is read for every page, so it gets another chance.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly List<(Guid Pass, long RingVersion, long At, Task<RangeHolders> Holders)> _known = [];

    /// <summary>The nodes that may hold keys of the cursor's range, beside those of its read list.</summary>
    public async Task<List<string>> FindFallbacksAsync(RingSnapshot ring, BackupCursor cursor)
    {
        var layout = ring.LayoutOf(cursor.Range);
        var others = ring.Nodes.Except(layout.ReadList).ToList();
        if (others.Count == 0 || cursor.Pass is not { } pass) return others;
        var holders = await HoldersOf(pass, ring);
        return others.FindAll(node => !holders.Answered.Contains(node) || holders.ByRange[cursor.Range].Contains(node)
            || layout.From.Contains(node) || layout.To.Contains(node));
    }

    private Task<RangeHolders> HoldersOf(Guid pass, RingSnapshot ring)
    {
        lock (_lock)
        {
            _known.RemoveAll(each => peers.Time.GetElapsedTime(each.At) > KeptFor);
            if (_known.Find(each => each.Pass == pass && each.RingVersion == ring.Version).Holders is { } known) return known;
            if (_known.Count == MostPasses) _known.RemoveAt(0);
            var nodes = ring.Nodes.Where(node => node == peers.Node || peers.StandingOf(node) < Standing.Silent);
            var holders = RangeHolders.AskAsync(peers, ring, nodes, bucket: null, peers.Options.RequestTimeout);
            _known.Add((pass, ring.Version, peers.Time.GetTimestamp(), holders));
            return holders;
        }
    }
}
