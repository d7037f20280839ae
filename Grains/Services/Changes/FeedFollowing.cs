using OrleansKv.Changes;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Changes;

/// <summary>Makes a page from the journals of all nodes. Used in the turns of the journal grain.</summary>
internal sealed class FeedFollowing(
    Peers peers, BucketLookup buckets, JournalCalls calls, LatestStates states, ShownStates shown, FeedFrontiers frontiers)
{
    /// <summary>Bounds a page of few CRDTs with many cells.</summary>
    private const int MaxStoredKeys = 10_000;

    /// <summary>Takes the end of each journal. A silent node will be read from the present time on.</summary>
    public async Task<FeedPage> StartAsync(FeedQuery query)
    {
        var (ring, now) = (peers.Ring.Snapshot, JournalEntry.NumberAt(peers.Time.GetUtcNow()));
        if (await AskAsync(query, ring.Nodes, cursor: null) is not { } journals) return FeedPage.Failed(FeedErrors.Off);
        // The silent node's clock may be slow. Another replica of each range makes up for that.
        if (journals.Count < ring.Nodes.Count() && HasUnreadRange(query, ring, journals)) return FeedPage.Failed(FeedErrors.TooFew);
        var guess = Math.Max(now, JournalEntry.NumberAt(query.Known.Written.Time));
        var nodes = ring.Nodes.ToImmutableSortedDictionary(FeedCursor.IdOf, _ => new NodeCursor(new(0, guess), guess));
        var cursor = new FeedCursor(ring.Version, nodes) { Began = now };
        foreach (var (node, reply, _) in journals) cursor = cursor.With(node, new NodeCursor(reply.From, reply.UpTo, IsStart: true));
        return new FeedPage(cursor, [], More: false);
    }

    /// <summary>The next page. Journals that are stuck at a key are added to <paramref name="stuck"/>, and then left out.</summary>
    public async Task<FeedPage> NextAsync(FeedQuery query, FeedCursor cursor, HashSet<string> stuck)
    {
        if (cursor.Rewind is var (range, earlier) && await states.HasQuorumAsync(query, range)) cursor = earlier;
        var ring = peers.Ring.Snapshot;
        var known = ring.Nodes.Concat(ring.State.Former.Select(static former => former.Node));
        // The cursor comes from another cluster.
        if (!known.Select(FeedCursor.IdOf).Any(cursor.Nodes.ContainsKey) && ring.Contains(peers.Node) && ring.Nodes.All(calls.IsUp))
            return FeedPage.Failed(FeedErrors.Expired);
        // The replicas that a raise of N has added lack the earlier changes. They count as gone until the reader has been at the end.
        var (added, until) = AddedByRaises(query);
        // Gone may count an earlier raise already, and raises alone lose nothing.
        added = Math.Clamp(query.Properties.N - 1 - cursor.Gone, 0, added);
        if (cursor.RingVersion <= until && ring.Version > until) cursor = cursor with { Gone = cursor.Gone + added };
        cursor = Follow(cursor, ring);
        var nodes = ring.Nodes.Union(ring.State.Former.Where(static former => !former.WasRemoved).Select(static former => former.Node))
            .Where(node => cursor.Nodes.ContainsKey(FeedCursor.IdOf(node))).ToList();
        if (await AskAsync(query, nodes.Except(stuck), cursor) is not { } journals) return FeedPage.Failed(FeedErrors.Off);
        cursor = NoteLosses(cursor, ring, nodes, journals);
        // Every home replica numbers a change sooner or later. A majority of gaps is enough, because the rest may be silent for long.
        var gaps = cursor.Nodes.Values.Count(static node => node.HasGap);
        var gone = cursor.Gone + (cursor.RingVersion <= until ? added : 0);
        var n = Math.Min(query.Properties.N, cursor.Nodes.Count + gone);
        if (gaps >= QuorumArithmetic.Majority(n) || gaps + gone >= n) return FeedPage.Failed(FeedErrors.Expired);
        // This node's quorums are out of date until it has learned the cursor's ring.
        if (ring.Version < cursor.RingVersion) return new FeedPage(cursor, [], More: false) { Error = FeedErrors.TooFew };

        // Only now: at the begin of a step, the reader's own last page is the latest.
        var frontier = FindFrontier(query, cursor, journals);
        if (frontier is not null) journals = journals.ConvertAll(journal => CutAt(frontier.Cursor, journal));
        if (query.Detail != FeedDetail.Records && query.Properties.PartitionBy is not null)
            foreach (var journal in journals) journal.Entries.RemoveAll(static entry => PartitionNames.IsHead(entry.Key));
        var keys = Choose(query, ring, journals);
        var at = states.TimeOf(cursor, journals.Select(static journal => journal.Reply.UpTo).DefaultIfEmpty().Max());
        await states.ReadAsync(query, [.. keys.Values], cursor, at);
        await shown.ShowAsync(query, [.. keys.Values], at);
        var page = Advance(cursor, ring, journals, keys, stuck);
        // A client that is told of more asks without a wait, and so by itself.
        if (frontier is not null && !page.Next!.IsBehind(frontier.Cursor)) page = page with { IsAtFrontier = true, More = frontier.More };
        var isCutOff = 2 * journals.Count < ring.Nodes.Count();
        return stuck.Count > 0 || (isCutOff && !page.More) ? page with { Error = FeedErrors.TooFew } : page;
    }

    /// <summary>How many replicas the bucket has gained, and the last version of the ring in which it did.</summary>
    private (int Added, long Until) AddedByRaises(FeedQuery query)
    {
        var (bucket, n) = (CellNames.OwnerOf(query.Stored), query.Properties.N);
        var until = peers.Catalog.Find(bucket) is { } entry ? entry.Raise is null ? entry.Raised?.RingVersion : long.MaxValue : null;
        return (Math.Max(0, n - peers.Catalog.FirstNOf(bucket, n)), until ?? 0);
    }

    private static bool HasUnreadRange(FeedQuery query, RingSnapshot ring, List<Read> journals)
    {
        var answered = journals.Select(static journal => journal.Node).ToHashSet();
        return Enumerable.Range(0, ring.KeyRanges).Any(range => !answered.Overlaps(ring.LayoutOf(range).ReadList.Take(query.Properties.N)));
    }

    /// <summary>Adds the nodes that have joined, also those that have left again. After a move, earlier quorums prove nothing.</summary>
    private static FeedCursor Follow(FeedCursor cursor, RingSnapshot ring)
    {
        if (ring.Version <= cursor.RingVersion) return cursor;
        var passers = ring.State.Former.Where(former => former.Version > cursor.RingVersion).Select(static former => former.Node);
        var next = ring.Nodes.Union(passers).Aggregate(cursor, static (all, node) => all.With(node, all.Of(node)));
        var hasMoved = ring.State.Ranges.Any(ranges => ranges.Version > cursor.RingVersion);
        return (hasMoved ? next.Distrust() : next) with { RingVersion = ring.Version };
    }

    private FeedCursor NoteLosses(FeedCursor cursor, RingSnapshot ring, List<string> nodes, List<Read> journals)
    {
        foreach (var (node, reply, _) in journals)
        {
            var (before, isGap) = (cursor.Of(node), reply.Status == JournalStatus.Gap);
            var after = before with { Position = reply.From, HasGap = before.HasGap || isGap };
            cursor = cursor.With(node, isGap || before.Position != reply.From ? after.Distrust() : after);
        }

        if (ring.Version < cursor.RingVersion) return cursor;
        // A node that has left is read for as long as it runs.
        var gone = cursor.Nodes.Keys.Except(nodes.Where(node => ring.Contains(node) || calls.IsUp(node)).Select(FeedCursor.IdOf)).ToList();
        return cursor with
        {
            Nodes = cursor.Nodes.RemoveRange(gone),
            Gone = gone.Count == cursor.Nodes.Count ? BucketRules.MaxN : cursor.Gone + gone.Count,
        };
    }

    /// <summary>The keys of the oldest entries. Merged by time, the replicas' entries of one write mostly fall into one page.</summary>
    private static OrderedDictionary<string, KeyState> Choose(FeedQuery query, RingSnapshot ring, List<Read> journals)
    {
        var (keys, names, bucket) = (new OrderedDictionary<string, KeyState>(), new HashSet<string>(), query.Stored);
        var full = new HashSet<string>();
        var entries = journals.SelectMany(static journal => journal.Entries.Select(entry => (journal.Node, Entry: entry)));
        foreach (var (node, entry) in entries.OrderBy(static each => each.Entry.Number).Where(each => !full.Contains(each.Node)))
        {
            if (!keys.TryGetValue(entry.Key, out var key))
            {
                var name = query.NameOf(entry.Key);
                if (keys.Count == MaxStoredKeys || (names.Count == query.Limit && !names.Contains(name)))
                {
                    full.Add(node);
                    continue;
                }
                names.Add(name);
                var range = KeySpace.RangeOf((bucket, entry.Key), query.Properties.PartitionBy, ring.KeyRanges);
                keys[entry.Key] = key = new KeyState((bucket, entry.Key), range, ring, query.Properties.N);
            }
            if (!key.Sources.Contains(node)) key.Sources.Add(node);
        }
        return keys;
    }

    /// <summary>Passes each journal's entries up to the first one whose key was not read from that node.</summary>
    private static FeedPage Advance(
        FeedCursor cursor, RingSnapshot ring, List<Read> journals, OrderedDictionary<string, KeyState> keys, HashSet<string> stuck)
    {
        var (next, passed, ended, left) = (cursor, new HashSet<KeyState>(), new List<string>(), new List<long>());
        foreach (var journal in journals)
        {
            var (node, upTo, isEnd) = (journal.Node, journal.Reply.UpTo, journal.Reply.IsEnd);
            foreach (var entry in journal.Entries)
            {
                var key = keys.GetValueOrDefault(entry.Key);
                if (key is { Outcome: not (KeyOutcome.Later or KeyOutcome.Failed) } && key.HasAnswered(node))
                {
                    passed.Add(key);
                    continue;
                }
                if (key is { Outcome: not KeyOutcome.Later }) stuck.Add(node);
                (upTo, isEnd) = (entry.Number - 1, false);
                break;
            }

            var position = cursor.Of(node) with { Position = journal.Reply.From with { Number = upTo } };
            next = next.With(node, journal.Reply.Status == JournalStatus.Gap ? position.Distrust() : position);
            if (isEnd) ended.Add(node);
            else left.Add(upTo);
        }

        if (passed.FirstOrDefault(static key => key.Outcome is KeyOutcome.Provisional or KeyOutcome.Unknown) is { } unsure)
            next = next with { Rewind = next.Rewind ?? (unsure.Wanted.Range, cursor.Distrust()) };
        var isComplete = ended.Count == next.Nodes.Count && next.Rewind is null;
        if (isComplete) next = next.WithEach(static node => node with { HasGap = false }) with { Gone = 0 };
        foreach (var node in ended.Where(node => !ring.Contains(node) && next.Nodes.Count > 1))
            next = next with { Nodes = next.Nodes.Remove(FeedCursor.IdOf(node)), Gone = next.Gone + (next.Of(node).HasGap ? 1 : 0) };
        var items = keys.Values.Where(passed.Contains).Select(static key => key.Item).OfType<FeedItem>();
        return new FeedPage(next, [.. items.DistinctBy(static item => item.Key)], More: left.Count > 0)
        {
            Ended = ended,
            IsComplete = isComplete,
            Oldest = left.Count > 0 ? left.Min() : null,
        };
    }

    /// <summary>The journals that answer; null if the feed is off.</summary>
    private async Task<List<Read>?> AskAsync(FeedQuery query, IEnumerable<string> nodes, FeedCursor? cursor, bool isSettled = false)
    {
        var replies = await Task.WhenAll(nodes.Select(async node =>
        {
            var request = new JournalRequest(query.Known, cursor?.Of(node).Position, query.Prefix, query.Limit)
            {
                SettlesIntents = query.MustCatchUp && query.Properties.Consistency == Consistency.Linearizable,
            };
            return (Node: node, Reply: await calls.AskAsync(node, query, journal => journal.ReadAsync(request)));
        }));
        if (replies.Any(static each => each.Reply?.Status == JournalStatus.Off)
            && await buckets.ReadAsync(query.Bucket, query.Deadline) is { Properties.Changes: false })
            return null;
        if (!isSettled && replies.Any(static each => each.Reply?.MetIntents == true))
            return await AskAsync(query, nodes, cursor, isSettled: true);
        return [.. replies.Where(static each => each.Reply?.Entries is not null).Select(each => Of(each.Node, each.Reply!))];

        // The bucket was empty when it got or lost its type. Keys from before are read as they would be stored now.
        Read Of(string node, JournalReply reply) => new(node, reply, JournalEntry.Unpack(reply.Entries!.Value.AsSpan(), reply.From.Number)
            .ConvertAll(entry => query.HasCells ? entry : entry with { Key = entry.Name }));
    }

    /// <summary>Null also if the reader could not get there, because it is behind in a journal that has not answered.</summary>
    private Frontier? FindFrontier(FeedQuery query, FeedCursor cursor, List<Read> journals) =>
        !query.MustCatchUp && frontiers.Ahead(query, cursor) is { } frontier
        && !journals.Aggregate(cursor, (all, journal) => all.With(journal.Node, frontier.Cursor.Of(journal.Node))).IsBehind(frontier.Cursor)
            ? frontier
            : null;

    private static Read CutAt(FeedCursor end, Read journal) =>
        end.Of(journal.Node).Position.Number is var last && journal.Reply is { Status: JournalStatus.Ok } reply
        && last >= reply.From.Number && last < reply.UpTo
            ? new(journal.Node, reply with { UpTo = last, IsEnd = false }, journal.Entries.FindAll(entry => entry.Number <= last))
            : journal;

    private sealed record Read(string Node, JournalReply Reply, List<JournalEntry> Entries);
}
