// Hinted handoff (DeCandia et al., "Dynamo", section 4.6). HintSender delivers the writes that have hints. HandOver sends and drops the
// foreign keys, which are those of which this node is no home replica. These invariants hold:
//
// 1. A hint only names a key, and the write itself is durable in the holder's replica. So losing a hint loses no data: a periodic sweep
//    finds the foreign keys that have none.
// 2. A delivery is a merge of version sets, so it is safe to repeat and to run beside client writes.
// 3. A foreign key is dropped only after each of its home replicas has been sent what it lacks. While the range moves, that includes both
//    lists. Nodes that were removed from the ring are not waited for, but at least one other node must have been sent the key.
// 4. A key is dropped only if it is unchanged since it was listed, and has no hint and no write in flight. The range's version must be the
//    same, and the home replicas must have confirmed the catalog, so that the key is still foreign.
// 5. A replica starts a new epoch before it drops a version that it may have minted. So no later dot covers a version that it has
//    forgotten.
// 6. A node that was removed from the ring sends nothing and drops nothing.

using OrleansKv.Coordination.Quorums;
using OrleansKv.Handoff;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Services.Indexes;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage;
using OrleansKv.Topology.Ring;
using OrleansKv.Transfer;

namespace OrleansKv.Services.Handoff;

/// <summary>
/// Hands over the node's foreign keys, range by range: those that it took as a fallback or under an older ring, and those of ranges that
/// have moved away. Runs in the turns of the anti-entropy grain.
/// </summary>
internal sealed class HandOver(
    INodeStore store,
    CurrentRing ring,
    HintTable hints,
    HandoffOptions handoff,
    AntiEntropyOptions options,
    Peers peers,
    Func<string, ValueTask<ConflictPolicy?>> conflictOf,
    TransferPace pace,
    Func<long, Task> bandwidth,
    ILogger logger)
{
    private const int FailuresToLog = 3;
    private const int KeysPerDrop = 256;

    /// <summary>Recreating a hint reads its key, and a page must fit into the timeout of one call.</summary>
    private const int HintsPerPage = 1_024;

    /// <summary>A page is as long as this many lists of an exchange. Each page may cost an epoch.</summary>
    private const int ListsPerPage = 4;

    /// <summary>The time between two attempts at a range, so that each attempt drops a batch of keys.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(3);

    /// <summary>The interval between checks of a range that waits for an absent node, and between sweeps while ranges move.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(10);

    private readonly SortedDictionary<int, HeldRange> _ranges = [];
    private Task _running = Task.CompletedTask;
    private bool _hasRun;
    private bool _hasFailed;
    private bool _withMoves;
    private int _found;
    private long _catalogVersion;
    private bool _isLookDue;

    /// <summary>When the last sweep of the store began, and when the last one began that left nothing to hand over.</summary>
    private TimeSpan? _lookedAt;
    private TimeSpan? _nothingSince;

    private TimeSpan Now => peers.Time.GetElapsedTime(0);

    /// <summary>True while the node may hold keys that their home replicas lack. A routine look at a range does not count.</summary>
    public bool MayHoldKeys => !_hasRun || !hints.IsEmpty
        || _ranges.Values.Any(static held => held.Keys > 0 || held.Failures > 0 || held is { Keys: null, IsFound: false });

    /// <summary>
    /// Starts a pass over the ranges that are due, unless one is running. Ranges that have moved are included on request.
    /// </summary>
    public void Continue(bool withMoves)
    {
        _withMoves = withMoves;
        if (_running.IsCompleted && !ring.Snapshot.IsRemoved(peers.Node)) _running = RunAsync();
    }

    /// <summary>The node's progress with each moving range that it must fill or drain.</summary>
    public ImmutableArray<RangeMoveReport> Report(ExchangeSchedule schedule)
    {
        var snapshot = ring.Snapshot;
        if (!snapshot.IsMoving) return [];
        var pairs = schedule.Pairs.ToLookup(static pair => pair.Range);
        var reports = ImmutableArray.CreateBuilder<RangeMoveReport>();
        for (var range = 0; range < snapshot.KeyRanges; range++)
        {
            if (!snapshot.Moves(range)) continue;
            var layout = snapshot.LayoutOf(range);
            if (layout.IsFilled(peers.Node, BucketRules.MaxN)) reports.Add(Filled(snapshot, range, layout, pairs[range]));
            else if (layout.IsDrained(peers.Node, BucketRules.MaxN)) reports.Add(Drained(snapshot, range, layout.Version));
        }

        return reports.ToImmutable();
    }

    /// <summary>
    /// A new home replica is filled once it has had an exchange with every former home replica, at this version of the range. From then on,
    /// none of those accepts a write under an earlier version.
    /// </summary>
    private RangeMoveReport Filled(RingSnapshot snapshot, int range, RangeLayout layout, IEnumerable<ExchangePair> pairs)
    {
        var before = Math.Min(RangeLayout.PlaceIn(layout.From, peers.Node), BucketRules.MaxN);
        var missing = pairs.FirstOrDefault(pair =>
            pair.LastVersion != layout.Version && RangeLayout.PlaceIn(layout.From, pair.Peer) < before && !snapshot.IsRemoved(pair.Peer));
        var waitsFor = missing is null ? null : $"exchange with {missing.Peer}{(missing.Failure is { } why ? $": {why}" : "")}";
        return new RangeMoveReport(range, layout.Version, waitsFor is null, pairs.Sum(static pair => pair.Moved), waitsFor);
    }

    private RangeMoveReport Drained(RingSnapshot snapshot, int range, long version)
    {
        if (!_ranges.TryGetValue(range, out var held) || held.Version != version)
            return new RangeMoveReport(range, version, false, 0, "it has not looked yet");
        // A node may leave only when its hints and its foreign keys of other ranges are gone too.
        var isDone = held.Keys == 0 && (snapshot.IsMemberAt(range, peers.Node) || (hints.IsEmpty && _nothingSince > held.Since));
        var waitsFor = isDone ? null : held.WaitsFor ?? (hints.IsEmpty ? "it looks whether it holds anything else" : "it still keeps writes for other nodes");
        return new RangeMoveReport(range, version, isDone, held.Keys ?? 0, waitsFor);
    }

    private async Task RunAsync()
    {
        try
        {
            await FindAsync();
            var snapshot = ring.Snapshot;
            // Ranges that have moved first: a change of the ring waits for them.
            foreach (var range in _ranges.Keys.OrderByDescending(IsDrained).ToList())
            {
                // A new ring changes the work. A node that it has removed must stop: it may hold values that the others have reaped.
                if (!ReferenceEquals(ring.Snapshot, snapshot)) break;
                var held = Note(range, Now);
                if (Now >= held.Due && (_withMoves || !IsDrained(range))) await TryHandOverAsync(range, held);
            }

            if (_ranges.Values.All(static held => held.Keys == 0)) _nothingSince = _lookedAt;
            if (_found > 0) logger.FallbackCopiesFound(_found);
            (_found, _hasRun, _hasFailed) = (0, true, false);
        }
        catch (Exception exception)
        {
            if (!_hasFailed) logger.FallbackCopiesNotFound(exception);
            _hasFailed = true;
        }
    }

    /// <summary>Finds the ranges that may have foreign keys.</summary>
    private async Task FindAsync()
    {
        var snapshot = ring.Snapshot;
        foreach (var range in hints.TakeLeft()) (Note(range, Now + Pause).LeftOut, _nothingSince) = (null, null);
        foreach (var range in Enumerable.Range(0, snapshot.IsMoving ? snapshot.KeyRanges : 0).Where(IsDrained)) Note(range, Now);
        var interval = snapshot.IsMoving && handoff.SweepInterval > LongestWait ? LongestWait : handoff.SweepInterval;
        // A change of the ring waits for a leaving node's sweep, so that sweep is not delayed.
        var isLeaving = _ranges.Any(range => range.Value.Since >= _lookedAt && !snapshot.IsMemberAt(range.Key, peers.Node));
        // A node that has missed a smaller N took writes as a home replica, and so has no hints for them.
        var (catalog, seen) = (peers.Catalog.State, _catalogVersion);
        _catalogVersion = catalog.Version;
        _isLookDue |= catalog.Version > seen && catalog.Buckets.Values.Any(each => each.KindSince > seen && !each.IsFenced());
        if (Now - _lookedAt < interval && !isLeaving && !_isLookDue) return;
        var begun = Now;
        foreach (var range in await store.ListRangesAsync())
            if (range < snapshot.KeyRanges && snapshot.LayoutOf(range).PlaceOf(peers.Node) > 0) Note(range, begun, isFound: true);
        (_lookedAt, _isLookDue) = (begun, false);
    }

    private HeldRange Note(int range, TimeSpan due, bool isFound = false)
    {
        var version = ring.Snapshot.VersionOf(range);
        if (!_ranges.TryGetValue(range, out var held) || held.Version != version)
            _ranges[range] = held = new HeldRange(version, Now) { Due = due, IsFound = isFound };
        return held;
    }

    private async Task TryHandOverAsync(int range, HeldRange held)
    {
        held.Due = Now + Pause;
        var failure = await Fallible.FailureOfAsync(
            async () => held.WaitsFor = await HandOverAsync(range, held), "a call was not answered in time");
        (held.WaitsFor, held.Failures) = failure is null ? (held.WaitsFor, 0) : (failure, held.Failures + 1);
        // A single failure is normal, since other nodes may not know the ring yet. A lasting one is logged once.
        if (held.Failures == FailuresToLog) logger.NotDrained(range, failure!);
        if (held.WaitsFor is null && !IsDrained(range)) _ranges.Remove(range);
    }

    /// <summary>
    /// A node that has missed a raise of N mistakes its own keys for foreign ones. So it syncs its catalog with the home replicas first.
    /// </summary>
    private async Task<bool> IsStillForeignAsync(CatalogState listedBy, IEnumerable<string> homes) =>
        (peers.Sync is not { } sync || !(await Task.WhenAll(homes.Select(sync.WithAsync))).Contains(false))
        && (peers.Catalog.State.Version == listedBy.Version || !peers.Catalog.State.Buckets.Values.Any(
            each => each.KindSince > listedBy.Version || (each.Raise?.SwitchedAt ?? each.Raised?.SwitchedAt) > listedBy.Version));

    /// <summary>Returns why foreign keys remain in the range; null if none do, or only those that have hints.</summary>
    private async Task<string?> HandOverAsync(int range, HeldRange held)
    {
        var (layout, isDrained) = (ring.Snapshot.LayoutOf(range), IsDrained(range));
        var place = Math.Min(isDrained ? RangeLayout.PlaceIn(layout.To, peers.Node) : layout.PlaceOf(peers.Node), BucketRules.MaxN);
        var homes = layout.WriteHomes(place).Where(home => !ring.Snapshot.IsRemoved(home)).ToLookup(peers.IsReachable);
        var own = peers.Grains.Replica<IReplicaHandOverGrain>(range, peers.Node);
        var (isFound, mayLack) = (held.IsFound, held.LeftOut?.SequenceEqual(homes[false]) != true);
        var (listed, dropped, waiting, busy, withoutHint) = (0, 0, 0, 0, 0);
        for (var leaf = 0; leaf < MerkleLevels.Leaves;)
        {
            // While it is too early, it only matters whether there is anything to drop.
            var (begun, most) = (Now, IsEarly(range, held) ? KeysPerDrop : ListsPerPage * options.MaxListedKeys);
            if (isFound && homes[false].Any()) most = Math.Min(most, HintsPerPage);
            var listedBy = peers.Catalog.State;
            var page = await WaitAsync(own.AsReference<IReplicaTransferGrain>().ListForeignPageAsync(
                held.Version, place, [.. homes[false]], isFound, leaf, most));
            if (page.Status != ExchangeStatus.Ok) throw new ExchangeFailedException($"its replica cannot list its keys: {page.Status}");
            if (isFound && !isDrained) _found += page.Keys.Length + page.Waiting;
            (listed, waiting) = (listed + page.Keys.Length, waiting + page.Waiting);
            (busy, withoutHint) = (busy + page.Busy, withoutHint + page.WithoutHint);
            (held.IsFound, held.Keys) = (isFound && page.NextLeaf < MerkleLevels.Leaves, page.Total + page.Busy);
            if (page.Total > 0) await pace.RestAsync(begun, CancellationToken.None);
            if (!page.Keys.IsEmpty || (page.Waiting > 0 && mayLack))
            {
                if (await ShareAsync(range, held, layout, homes[true], (leaf, page.NextLeaf)) is { } delay) return delay;
                if (!await IsStillForeignAsync(listedBy, homes[true])) return "the catalog is not confirmed yet";
                // A fallback drops small batches, because it reads each key to learn whether it minted a version of it.
                foreach (var some in page.Keys.Chunk(isDrained ? KeysPerDrop : ReplicaHandOver.MaxReadToDrop))
                {
                    begun = Now;
                    dropped += await WaitAsync(own.DropAsync(held.Version, [.. some]));
                    await pace.RestAsync(begun, CancellationToken.None);
                }
            }

            leaf = page.NextLeaf;
        }

        held.Keys = listed - dropped + waiting + busy;
        if (listed + waiting > 0) held.LeftOut = homes[false];
        if (isDrained && listed > 0)
        {
            logger.Dropped(range, dropped, listed);
            HandoffMetrics.DroppedKeys.Add(dropped);
        }

        if (waiting > 0)
        {
            held.Due = Now + LongestWait;
            return $"node {homes[false].First()} cannot be reached";
        }

        var isOver = dropped == listed && (isDrained ? busy : withoutHint) == 0;
        return isOver ? null : "some keys are being written, or are kept for other nodes";
    }

    /// <summary>Sends home replicas what they lack of some leaves. If it is too early for that, returns why.</summary>
    private async Task<string?> ShareAsync(int range, HeldRange held, RangeLayout layout, IEnumerable<string> homes, (int, int) leaves)
    {
        if (IsEarly(range, held))
        {
            held.Due = held.Since + handoff.DropDelay;
            return $"what it holds is dropped {handoff.DropDelay.TotalSeconds:0.#} s after the others have it";
        }

        foreach (var home in homes)
        {
            held.WaitsFor = $"it compares with node {home}";
            // The first home replica that was not removed also gets the keys of the removed ones before it.
            var isFirst = layout.WriteHomes(layout.PlaceOf(home)).All(ring.Snapshot.IsRemoved);
            var scope = new ExchangeScope(held.Version, isFirst ? 1 : layout.PlaceOf(home) + 1);
            var (own, peer) = (peers.ChannelTo(range, peers.Node), peers.ChannelTo(range, home));
            await new RangeExchange(scope, own, peer, conflictOf, pace, bandwidth, options, peers.Time, new(), pushesOnly: true)
            {
                Leaves = leaves,
            }.RunAsync();
        }

        return null;
    }

    private bool IsEarly(int range, HeldRange held) => IsDrained(range) && Now < held.Since + handoff.DropDelay;

    /// <summary>True for a range that has moved away from the node, and that its new home replicas hold.</summary>
    private bool IsDrained(int range)
    {
        var snapshot = ring.Snapshot;
        return snapshot.Moves(range) && snapshot.LayoutOf(range).IsDrained(peers.Node, BucketRules.MaxN);
    }

    private Task<T> WaitAsync<T>(ValueTask<T> call) => call.AsTask().WaitAsync(options.CallTimeout, peers.Time);

    /// <summary>A range in which the node may hold foreign keys.</summary>
    private sealed record HeldRange(long Version, TimeSpan Since)
    {
        public TimeSpan Due { get; set; }

        /// <summary>True if a sweep found the range, until all its pages are listed. Its keys may have lost their hints.</summary>
        public bool IsFound { get; set; }

        /// <summary>The number of foreign keys; null before the first listing.</summary>
        public long? Keys { get; set; }

        /// <summary>The home replicas that were unreachable at the last push; null if the reachable ones may lack keys too.</summary>
        public IEnumerable<string>? LeftOut { get; set; }

        /// <summary>The number of consecutive failed attempts.</summary>
        public int Failures { get; set; }

        public string? WaitsFor { get; set; }
    }
}
