using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Walks;

namespace OrleansKv.Services.Changes;

/// <summary>
/// The first phase of a reader without a cursor: all that exists, range by range. The journals' positions were taken before, so they have
/// whatever changes meanwhile. Used in the turns of the journal grain.
/// </summary>
internal sealed class FeedListing(Peers peers, LatestStates states, ShownStates shown)
{
    private const int MaxRangesAtOnce = 16;

    public async Task<FeedPage> NextAsync(FeedQuery query, FeedCursor cursor)
    {
        var (range, after, scope) = cursor.Listing!.Value;
        var (ranges, began) = (peers.Ring.Snapshot.KeyRanges, peers.Time.GetTimestamp());
        var walk = new RangeWalk<KeyState>(
            ranges, (next, from, max) => ListAsync(query, next, from, max), key => query.NameOf(key.Key.Key))
        {
            Width = (1, MaxRangesAtOnce),
        };
        var (keys, end, failed) =
            await walk.RunAsync(new(range, after), query.Limit, () => peers.Time.GetElapsedTime(began) > peers.Options.RequestTimeout / 4);

        var at = states.TimeOf(cursor);
        await states.ReadAsync(query, keys, cursor: null, at);
        await shown.ShowAsync(query, keys, at);
        if (keys.FindIndex(static key => key.Item is null) is >= 0 and var unread)
        {
            if (unread == 0) return new FeedPage(cursor, [], More: true) { Error = FeedErrors.TooFew };
            keys = keys[..unread];
            end = new(keys[^1].Wanted.Range, keys[^1].Item!.Key);
        }

        var next = cursor with { Listing = end.Range == ranges ? null : (end.Range, end.After, scope) };
        return new FeedPage(next, [.. keys.Select(static key => key.Item!).Where(static item => !item.IsDeleted)], More: true)
        {
            Error = failed?.Error,
            Oldest = cursor.Began,
        };
    }

    /// <summary>The names in a range, with those of tombstones. Of a CRDT that the reader gets whole, one cell stands for all.</summary>
    public async Task<RangePage<KeyState>> ListAsync(FeedQuery query, int range, string? after, int max, bool isSettled = false)
    {
        if (query.JoinsCells && query.Prefix.Contains(CellNames.End)) return RangePage<KeyState>.Empty;
        var (ring, n) = (peers.Ring.Snapshot, query.Properties.N);
        var replicas = new RangeReplicas(peers, range, n, new(QuorumArithmetic.Majority(n)), isSloppy: false, query.Deadline);
        await replicas.ListNamesAsync(
            query.Stored, query.Prefix, after, max, query.JoinsCells, withHeads: query.Detail == FeedDetail.Records);
        if (replicas.Missed(FeedErrors.TooFew.Detail) is { } error) return RangePage<KeyState>.Failed(error);
        if (replicas.MetIntents && !isSettled) return await ListAsync(query, range, after, max, isSettled: true);
        var holders = replicas.Answers.Where(static answer => !answer.Names.Keys.IsEmpty).Select(static answer => answer.Node).ToList();
        var keys = replicas.MergeNames(int.MaxValue, out var isLast).DistinctBy(found => query.NameOf(found.Name))
            .Select(found => new KeyState((query.Stored, found.Name), range, ring, n) { Sources = [.. holders] }).ToList();
        return new(keys, keys is [.., var last] ? query.NameOf(last.Key.Key) : null, isLast);
    }
}
