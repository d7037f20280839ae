// The change feed. Each node has a journal of the keys that changed on it. A reader follows all journals, and delivers the present state of
// each key that they name. Its cursor has a position in each journal. These invariants hold:
//
// 1. A position passes an entry only after the key was read from that entry's node, and its state was delivered or is known to the reader.
//    So a change may be delivered twice, or merged with later ones, but it is not missed.
// 2. A state is delivered only once a quorum holds it, and a register only once it is chosen. A range without a quorum is the exception:
//    its keys are delivered provisionally or skipped, and the cursor returns to them when the quorum is back.
// 3. A new reader notes the end of each journal before it lists the bucket. So it gets the changes that the listing missed.
// 4. A cursor expires when so many journals have gaps or are gone that a change may be in none of the others.
// 5. The cursor is the reader's whole state, so any node can serve the next page.

using OrleansKv.Changes;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Services.Changes.Journals;

namespace OrleansKv.Services.Changes;

/// <summary>
/// Runs requests for changes: takes steps until there is something to answer, and waits between them. All readers of a node share the
/// turns of its journal grain, so together they use one processor at most.
/// </summary>
internal sealed class FeedReader(
    Peers peers, BucketLookup buckets, NodeCatalog catalog, NodeJournals journals, FeedListing listing, FeedFollowing following,
    Watchers watchers, FeedFrontiers frontiers, SharedPages shared, ChangesOptions options)
{
    /// <summary>Bounds the memory of the pages that are being made.</summary>
    private const int MaxSteps = 32;

    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Recheck = TimeSpan.FromMilliseconds(500);

    private readonly Queue<TaskCompletionSource> _queued = new();
    private int _steps;

    /// <summary>The readers at this node, with those that share the request of another.</summary>
    public int Readers => journals.Readers + shared.Followers;

    /// <summary>A page with a cursor, or an error. It may be called on any thread.</summary>
    public async Task<FeedPage> ReadAsync(FeedQuery query, string? since, TimeSpan wait, CancellationToken cancellationToken)
    {
        if (Check(query, wait) is { } invalid) return FeedPage.Failed(invalid);
        FeedCursor? cursor = null;
        if (since is not (null or ChangesRequest.Now))
        {
            cursor = FeedCursor.Read(since, query.Bucket, peers.Ring.Snapshot.KeyRanges);
            if (cursor is null) return FeedPage.Failed(FeedErrors.BadCursor);
            if (cursor.Listing is { } place && place.Scope != query.Scope) return FeedPage.Failed(FeedErrors.OtherPrefix);
        }

        if (journals.Stopping.IsCompleted) return FeedPage.Failed(FeedErrors.Stopping);
        if (journals.Turns is null) await peers.Grains.GetGrain<IJournalGrain>(peers.Node).StartAsync();
        await journals.Turns!;
        if (journals.Readers >= options.MaxWatchers) return FeedPage.Failed(FeedErrors.TooMany(options.MaxWatchers));
        journals.Readers++;
        try
        {
            var page = await RunAsync(query, cursor, isFromNow: since is not null, wait, cancellationToken);
            ChangeMetrics.Delivered.Add(page.Items.Count);
            if (page.Error?.Code == KvErrorCode.CursorExpired) ChangeMetrics.Expired.Add(1);
            return page;
        }
        finally
        {
            journals.Readers--;
        }
    }

    private static RequestError? Check(FeedQuery query, TimeSpan wait)
    {
        if (RequestRules.CheckLimit(query.Limit) is { } invalid) return invalid;
        if (wait < TimeSpan.Zero || wait > ChangesRequest.MaxWait)
            return RequestRules.Invalid($"wait must be 0 to {ChangesRequest.MaxWait.TotalSeconds} seconds.");
        return RequestRules.CheckBucket(query.Bucket) ?? RequestRules.CheckLength(query.Prefix, "prefix");
    }

    private async Task<FeedPage> RunAsync(FeedQuery query, FeedCursor? cursor, bool isFromNow, TimeSpan wait, CancellationToken token)
    {
        var (began, stuck) = (peers.Time.GetTimestamp(), new HashSet<string>());
        for (var busySince = began; ;)
        {
            var deadline = peers.Time.GetUtcNow() + peers.Options.RequestTimeout;
            var (refusal, known) = await FindAsync(query.Bucket, hadFeed: cursor is not null, deadline);
            if (known is null) return FeedPage.Failed(refusal!);
            query = query with { Known = known };
            using var watcher = wait > TimeSpan.Zero && cursor is { Listing: null } ? watchers.Add(known, query.Prefix) : null;
            var wereStuck = stuck.Count;
            // A reader that waits only briefly, or must know that it has everything, asks the nodes itself.
            var mayRelyOnPolls = wait - peers.Time.GetElapsedTime(began) > Recheck && query.Detail != FeedDetail.Records;
            query = query with { MustCatchUp = !mayRelyOnPolls };
            var page = (mayRelyOnPolls && busySince == began ? watcher?.FindIdle(cursor!, peers.Ring.Snapshot.Version) : null)
                ?? await StepAsync(query, cursor, isFromNow, stuck, token) with { HasCells = query.HasCells };
            if (mayRelyOnPolls && page.Next is { } next)
            {
                page = page with { Next = next.Rounded() };
                if (page.Items.Count > 0) frontiers.Note(query, new(page.Next, page.More));
            }

            if (page.Items.Count > 0) return page with { Error = null, More = page.More || stuck.Count > 0 };
            // The caller's next request may share that of other watchers.
            if (page is { IsAtFrontier: true, Error: null }) return page;
            if (page.Error == FeedErrors.Off && peers.Time.GetElapsedTime(busySince) < Recheck)
            {
                // Another node has heard first. This one is about to learn whether the bucket was dropped.
                await Task.Delay(Retry, peers.Time, token);
                await buckets.ReadAsync(query.Bucket, deadline);
                continue;
            }

            if (page.Error is { Code: not KvErrorCode.QuorumNotMet }) return page;
            cursor = page.Next;

            var isLate = peers.Time.GetElapsedTime(busySince) > peers.Options.RequestTimeout / 2 || journals.Stopping.IsCompleted;
            // The other journals get their turn, however long it took to find one stuck.
            if (stuck.Count > wereStuck && (wereStuck == 0 || !isLate)) continue;
            if (page.Error is { } error)
            {
                var othersGoOn = page.More && stuck.Count > 0 && stuck.Count == wereStuck;
                if (isLate) return othersGoOn ? page with { Error = null } : FeedPage.Failed(error);
                if (othersGoOn) continue;
                stuck.Clear();
                await Task.Delay(Retry, peers.Time, token);
                continue;
            }

            var left = wait - peers.Time.GetElapsedTime(began);
            if (page.More ? isLate : left <= TimeSpan.Zero) return page;
            if (page.More || watcher is null) continue;
            var isRecheck = (cursor!.Rewind is not null || watcher.HasMissed(page)) && Recheck < left;
            await Pauses.UntilAsync(watcher.Woken, journals.Stopping, isRecheck ? Recheck : left, peers.Time, token);
            token.ThrowIfCancellationRequested();
            (cursor, busySince) = (watcher.Skip(page), peers.Time.GetTimestamp());
            if (journals.Stopping.IsCompleted || !(isRecheck || watcher.Woken.IsCompleted)) return page with { Next = cursor };
        }
    }

    /// <summary>The node may have missed that the feed was switched on, so a refusal goes by a quorum.</summary>
    private async ValueTask<(RequestError? Error, WrittenBucket? Known)> FindAsync(string bucket, bool hadFeed, DateTimeOffset deadline)
    {
        var (error, properties) = await buckets.FindAsync(bucket, deadline);
        if (properties is { Changes: false }) error = (await buckets.ReadAsync(bucket, deadline)).Error;
        var known = catalog.FindWritten(bucket);
        if (known is { Properties.Changes: true }) return (null, known);
        error ??= await buckets.CheckCatalogAsync(deadline);
        if (error is not null) return (error with { Code = KvErrorCode.QuorumNotMet }, null);
        // Only a drop takes a bucket's properties away. A linearizable bucket keeps some.
        var isDropped = known?.Properties.IsDropped ?? (hadFeed || peers.Deletions.CutoffOf((BucketLookup.ReservedBucket, bucket)) > 0);
        return (isDropped ? FeedErrors.Dropped : FeedErrors.Off, null);
    }

    private async Task<FeedPage> StepAsync(
        FeedQuery query, FeedCursor? cursor, bool isFromNow, HashSet<string> stuck, CancellationToken cancellationToken)
    {
        if (++_steps > MaxSteps)
        {
            var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _queued.Enqueue(turn);
            await turn.Task;
        }

        try
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (journals.Stopping.IsCompleted) return FeedPage.Failed(FeedErrors.Stopping);
            query = query with { Deadline = peers.Time.GetUtcNow() + peers.Options.RequestTimeout };
            if (cursor is not null)
                return await (cursor.Listing is null ? following.NextAsync(query, cursor, stuck) : listing.NextAsync(query, cursor));
            var start = await following.StartAsync(query);
            if (isFromNow || start.Next is null) return start;
            // A listing of one page has all that was acknowledged before the request.
            var first = await listing.NextAsync(query, start.Next with { Listing = (0, null, query.Scope) });
            return first with { More = first.Next!.Listing is not null };
        }
        finally
        {
            _steps--;
            if (_queued.TryDequeue(out var next)) next.SetResult();
        }
    }
}
