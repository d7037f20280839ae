using OrleansKv.Backup;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Services.Backup;

/// <summary>
/// Makes cuts. Each node notes its state and holds its votes, and is released only after the others have answered. So there is a moment
/// at which no vote after a noted state has left any node: the states are a consistent snapshot (Chandy and Lamport, 1985), also for
/// clients that tell each other of their writes. For the turns of a grain.
/// </summary>
internal sealed class ClusterCuts(
    Peers peers, ClusterCatalog catalog, NodeHistory history, BucketGroups groups, Random random, ILogger<ClusterCuts> logger)
{
    private DateTimeOffset Deadline => peers.Time.GetUtcNow() + peers.Options.RequestTimeout;

    public async Task<HistoryReply> CutAsync(HistoryRequest request, Func<CatalogState, DateTimeOffset, BackupSource> describe)
    {
        if ((await catalog.SyncAsync(Deadline)).Error is { } early) return new(HistoryStatus.Void, early.Detail);
        var (before, id, lease) = (peers.Catalog.State, NewId(), Waits.Whole(peers.Options.ReplicaTimeout / (request.IsPatient ? 2 : 5)));
        var nodes = peers.Ring.Snapshot.Nodes.Where(node => node == peers.Node || peers.StandingOf(node) < Standing.Silent).ToList();
        // A staging entry would make the cut void.
        if (peers.Level >= FeatureLevel.PeerProof)
            await AskAsync(nodes, static node => node.AnnounceAsync(), Waits.Whole(peers.Options.ReplicaTimeout / 2));
        var held = await AskAsync(nodes, node => node.HoldAsync(id, lease), Waits.Whole(lease / 2));
        var moment = peers.Time.GetUtcNow();
        // A node whose answer was late is released too, but takes no part.
        _ = AskAsync(nodes.Where(node => !held.GetValueOrDefault(node)), node => node.EndAsync(id), lease);
        var released = await AskAsync(nodes.Where(held.GetValueOrDefault), node => node.ReleaseAsync(id), peers.Options.ReplicaTimeout);
        var states = released.Values.OfType<CutState>().ToDictionary(static state => state.End.Node);
        var cut =
            new BackupCut(id, [.. states.Values.Select(static state => state.End).OrderBy(static end => end.Node, StringComparer.Ordinal)]);

        var reason = (await catalog.SyncAsync(Deadline)).Error?.Detail;
        var (after, own) = (peers.Catalog.State, history.Find(id));
        if (own is null || !states.ContainsKey(peers.Node)) reason ??= $"Node {peers.Node} did not hold its writes in time.";
        if (HasChanged(before, after)) reason ??= "Keys were deleted, or a bucket's n changed, at that moment.";
        if (reason is not null) return new(HistoryStatus.Void, reason) { Cut = cut };
        var gaps = Enumerable.Range(0, own!.Ring.KeyRanges).Select(range => CoverageOf(own, range, states)).SelectMany(coverage =>
            groups.All().Where(group => request.IsRepository || group.Redundancy.Consistency == Consistency.Linearizable)
                .Select(group => coverage.GapOf(group.Names, group.Redundancy)));
        return new(HistoryStatus.Ok) { Cut = cut, Source = describe(after, moment) with { Gaps = [.. gaps.OfType<string>().Distinct()] } };
    }

    /// <summary>A node that does not hear of the end forgets the cut by itself.</summary>
    public HistoryReply End(BackupCut cut)
    {
        _ = AskAsync(cut.Ends.Select(static end => end.Node), node => node.EndAsync(cut.Id), peers.Options.ReplicaTimeout);
        return new(HistoryStatus.Ok);
    }

    /// <summary>Of such a change, nobody can tell on which side of the cut it is.</summary>
    private static bool HasChanged(CatalogState before, CatalogState after) => after.Deletions.Keys.Except(before.Deletions.Keys).Any()
        || (after.Buckets != before.Buckets
            && before.Buckets.Values.Any(entry => entry.Properties is { N: var n } && after.EntryOf(entry.Name).Properties?.N > n));

    /// <summary>A replica with another version of the range does not count, as in a read.</summary>
    private static PageCoverage CoverageOf(NodeCut own, int range, Dictionary<string, CutState> states)
    {
        var layout = own.Ring.LayoutOf(range);
        var answers = layout.ReadList.Where(node => !own.Ring.IsRemoved(node)).ToDictionary(
            static node => node,
            node => states.GetValueOrDefault(node)?.Ranges[range] is { } replica && replica.Version == layout.Version
                ? new HeldRecords(ExchangeStatus.Ok, [], [], PlainUpTo: replica.PlainUpTo, VotesUpTo: replica.VotesUpTo)
                : null);
        return new PageCoverage(layout.ReadList, answers, node => own.Ring.MemberOf(node)?.Zone);
    }

    private Guid NewId()
    {
        Span<byte> bytes = stackalloc byte[16];
        random.NextBytes(bytes);
        return new Guid(bytes);
    }

    private Task<Dictionary<string, T>> AskAsync<T>(IEnumerable<string> nodes, Func<ICutGrain, ValueTask<T>> ask, TimeSpan within) =>
        peers.AskAllAsync(nodes, ask, within, (node, exception) => logger.NotFollowedForBackup(node, exception.Reason()));
}
