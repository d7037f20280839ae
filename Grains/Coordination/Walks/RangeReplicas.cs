using OrleansKv.Coordination.Quorums;
using OrleansKv.Listing;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Walks;

/// <summary>A replica's answer.</summary>
/// <param name="Node">Its node.</param>
/// <param name="IsHome">False for a fallback, which has only what it keeps for others.</param>
/// <param name="Names">What it holds.</param>
internal readonly record struct ReplicaNames(string Node, bool IsHome, HeldNames Names);

/// <summary>
/// One attempt to list a key range at a quorum, under one version of the ring. It asks the fallbacks first, then as many home replicas as
/// it needs, and hedges with the others if one of those is slow or fails. Runs in the turns of one activation.
/// </summary>
/// <param name="peers">The nodes to call.</param>
/// <param name="range">The key range.</param>
/// <param name="n">How many home replicas the keys have.</param>
/// <param name="needed">How many of them must answer.</param>
/// <param name="isSloppy">Whether fallbacks count where home replicas cannot be reached.</param>
/// <param name="deadline">When to give up.</param>
internal sealed class RangeReplicas(Peers peers, int range, int n, NeededReplicas needed, bool isSloppy, DateTimeOffset deadline)
{
    /// <summary>The most bytes of values in one read of a replica, and in one page. The last key may exceed it.</summary>
    public const int MaxBytes = 1 << 20;

    /// <summary>After this time without a quorum, the other home replicas are asked as well.</summary>
    private static readonly TimeSpan HedgeDelay = TimeSpan.FromMilliseconds(100);

    private readonly ReplicaTable _table = peers.Replicas;
    private readonly List<ReplicaOutcome> _outcomes = [];
    private RingRefusals? _refusals;
    private bool _mayAnswerLater;
    private bool _isOver;
    private bool _isOutgrown;
    private int _homesAnswered;
    private int _unsure;

    /// <summary>The version of the ring by which they are chosen.</summary>
    public long RingVersion => _table.Ring.VersionOf(range);

    /// <summary>What they have answered.</summary>
    public List<ReplicaNames> Answers { get; } = [];

    /// <summary>Whether the answers must also prove that keys are absent, which a replica that may have lost keys cannot.</summary>
    public bool NeedsWitnesses { get; init; } = true;

    /// <summary>True if the answers rest on replicas that may have forgotten keys, and another home replica may know more.</summary>
    private bool LacksWitnesses =>
        NeedsWitnesses && _unsure > 0 && _homesAnswered < Homes.Count(Counts)
        && Answers.Count(static answer => answer.IsHome && !answer.Names.IsUnsure) < Needed.Count;

    private bool NeedsMore => _homesAnswered < Needed.Count || LacksWitnesses;

    private ImmutableArray<ReplicaReference> Homes => _table.HomeReplicas(range, n);

    private NeededReplicas Needed => needed.Among(Homes, _table);

    /// <summary>
    /// A fallback holds only hinted writes. So it counts toward a sloppy quorum only beside a home replica, and only if all reachable home
    /// replicas have answered.
    /// </summary>
    private bool IsEnough => _homesAnswered >= Needed.Count
        || (isSloppy && _homesAnswered > 0 && Answers.Count >= Needed.Count
            && Homes.Where(Counts).Count(home => peers.IsReachable(home.Node)) <= _homesAnswered);

    /// <summary>The error if the answers are no quorum; null if they are.</summary>
    /// <param name="detail">The message for too few answers.</param>
    /// <param name="hasValue">True if the caller has found its value, and so needs no proof of absence.</param>
    public RequestError? Missed(string detail, bool hasValue = false) => !IsEnough ? Failure(detail)
        : _isOutgrown ? Failure("The bucket's n has risen during the request. Send it again.")
        : LacksWitnesses && !hasValue ? Failure($"{detail} One that did has a new, damaged or copied store, and may have forgotten keys.")
        : null;

    /// <summary>A quorum error with the outcome of each replica.</summary>
    public RequestError Failure(string detail) =>
        new(KvErrorCode.QuorumNotMet, detail, Needed.Count, _homesAnswered, [.. _outcomes]);

    /// <summary>
    /// True when no replica refused because of another ring. Also true when every attempt to learn their ring has failed, and there is
    /// still time for a retry. These replicas then count as down.
    /// </summary>
    /// <param name="pause">The pause before another try.</param>
    public async ValueTask<bool> MayPassOverRefusalsAsync(TimeSpan pause) =>
        _refusals is null || (HasTimeFor(pause) && !await _refusals.IsRingLearnedAsync() && HasTimeFor(pause));

    /// <summary>
    /// Pauses if another try may do better: a replica was slow or is being filled, or has another ring that this node learns. Returns false
    /// if there is no such hope, or no time for the pause.
    /// </summary>
    public async Task<bool> TryPauseForRetryAsync(TimeSpan pause)
    {
        var mayDoBetter = HasTimeFor(pause) && (_mayAnswerLater || (_refusals is not null && await _refusals.IsRingLearnedAsync()));
        // The wait for the ring has taken time.
        if (!mayDoBetter || !HasTimeFor(pause)) return false;
        await Task.Delay(pause, peers.Time);
        return true;
    }

    /// <summary>Lists the names of a bucket after a cursor's name, with those that only fallbacks hold.</summary>
    /// <remarks><paramref name="isGrouped"/>: whether the bucket holds cells, of which one stands for each value.</remarks>
    public Task ListNamesAsync(string bucket, string prefix, string? after, int max, bool isGrouped, bool withHeads = false) => ListAsync(
        new(bucket, prefix, isGrouped && after is not null ? CellNames.EndOf(after) : after, max, RingVersion, isGrouped)
        {
            WithHeads = withHeads,
        },
        asksFallbacks: true);

    /// <summary>Whether a replica has had intents settled. The first page that says so must be asked for again.</summary>
    public bool MetIntents => Answers.Exists(static answer => answer.Names.MetIntents);

    /// <summary>Merges the answers, as <see cref="NameMerge.Of"/> does.</summary>
    public List<FoundName> MergeNames(int max, out bool isLast, IComparer<string>? order = null) =>
        NameMerge.Of(Answers.Select(static answer => answer.Names), max, out isLast, order);

    /// <summary>Whether a trim that is not swept yet may have taken a key.</summary>
    public bool MayBeTrimmed(string key) =>
        Answers.Exists(answer => answer.Names.TrimmedHeads?.Any(head => PartitionNames.MayBelongTo(key, head)) == true);

    /// <summary>Asks the replicas, and waits until a quorum has answered, or each has answered, failed or timed out.</summary>
    /// <param name="request">What is wanted. Fallbacks always list tombstones too, because the home replicas may lack them.</param>
    /// <param name="asksFallbacks">Whether to ask fallbacks always. Otherwise only a sloppy quorum does, while a home replica is
    /// unreachable or may lag.</param>
    /// <param name="withCells">Whether the contents of cells are wanted as well.</param>
    public async Task ListAsync(HeldNamesRequest request, bool asksFallbacks = false, bool withCells = false)
    {
        if (asksFallbacks || (isSloppy && Homes.Any(home => !peers.IsReachable(home.Node) || peers.MayLag(home))))
        {
            var keepers = new FallbackList(peers, _table, range, Homes, deadline, Needed.IsLocal && !asksFallbacks).Keepers();
            await Task.WhenAll(keepers.Select(keeper => AskAsync(keeper, request with { OnlyThere = false }, withCells, isHome: false)));
        }

        // A replica that is suspected or may lag comes last, so it is asked only if the quorum needs it.
        var homes = Homes.Where(home => Counts(home) && peers.StandingOf(home.Node) < Standing.Down)
            .OrderByDescending(home => peers.IsReachable(home.Node)).ThenBy(home => home.Calls.MayLag(peers.Time))
            .ThenBy(home => peers.StandingOf(home.Node)).ThenByDescending(home => home.Node == peers.Node)
            .ThenBy(static home => home.Calls.Latency(isLarge: false).Median).ToList();
        foreach (var home in Homes.Where(Counts).Except(homes)) Failed(home.Node, ReplicaStatus.Down, null);
        var asked = homes.Take(Needed.Count).Select(home => AskAsync(home, request, withCells, isHome: true)).ToList();
        await Waits.EndsWithinAsync(Task.WhenAll(asked), HedgeDelay, peers.Time);
        // Whoever answers first counts.
        if (NeedsMore) asked.AddRange(homes.Skip(Needed.Count).Select(home => AskAsync(home, request, withCells, isHome: true)));
        while (NeedsMore && asked.Count > 0) asked.Remove(await Task.WhenAny(asked));
        (_isOver, _isOutgrown) = (true, peers.Catalog.IsOutgrown(request.Bucket, n));
    }

    /// <summary>Reads keys from all replicas that may hold some, or from the one that has listed most.</summary>
    /// <param name="name">The bucket.</param>
    /// <param name="keys">The keys, from the first one on.</param>
    /// <param name="isOne">Whether one replica is enough: all hold the same.</param>
    /// <param name="withValues">Whether the values are wanted, and not only whether there are any.</param>
    /// <param name="sets">Takes what they hold.</param>
    /// <returns>How many of the keys were read; null when a replica did not answer.</returns>
    public async Task<int?> ReadAsync(
        string name, ImmutableArray<string> keys, bool isOne, bool withValues, Dictionary<string, VersionSet> sets)
    {
        // A replica may hold cells that it did not list here: those of earlier pages, and at a home replica those that have ended.
        var isPartial = CellNames.IsBucket(name) && !isOne;
        var holders = Answers.Where(answer => answer.Names.Keys.Length > 0 || isPartial);
        if (isOne) holders = holders.OrderByDescending(static answer => answer.Names.Keys.Length)
            .ThenByDescending(answer => answer.Node == peers.Node).Take(1);
        try
        {
            var replies = await Task.WhenAll(holders.Select(holder =>
                CallAsync(holder.Node, replica => replica.ReadKeysAsync(name, keys, withValues, MaxBytes))));
            if (replies.Any(static reply => reply.Status != ExchangeStatus.Ok)) return null;
            var read = replies.Min(static reply => reply.Handled);
            var isRead = keys[..read].ToHashSet(StringComparer.Ordinal);
            foreach (var (key, set) in replies.SelectMany(static reply => reply.Versions))
            {
                // A plain value in a linearizable bucket is about to be set aside.
                if (!isRead.Contains(key.Key) || (!set.IsRegister() && peers.Catalog.StateOf(name) == BucketState.Linearizable)) continue;
                sets[key.Key] = peers.Deletions.Apply(key, sets.TryGetValue(key.Key, out var other) ? VersionSets.Sync(other, set) : set);
            }
            return read;
        }
        catch (Exception exception)
        {
            _mayAnswerLater = true;
            _outcomes.Add(new ReplicaOutcome(peers.Node, ReplicaStatus.Failed, exception.Reason()));
            return null;
        }
    }

    private bool HasTimeFor(TimeSpan pause) => peers.Time.GetUtcNow() + pause < deadline;

    private bool Counts(ReplicaReference home) => Needed.Counts(home.Node, _table);

    private async Task AskAsync(ReplicaReference replica, HeldNamesRequest request, bool withCells, bool isHome)
    {
        try
        {
            var names = await CallAsync(replica.Node, grain => withCells ? grain.ListCellsAsync(request) : grain.ListKeysAsync(request));
            if (names.Deletions is { } deletions) peers.Deletions.Learn(deletions);
            // A late answer is dropped: later reads must go to the replicas whose pages were merged.
            if (_isOver) return;
            if (names.Status != ExchangeStatus.Ok)
            {
                var isStale = names.Status == ExchangeStatus.StaleRing;
                if (isStale) (_refusals ??= new RingRefusals(peers, range, RingVersion, deadline)).Add(replica.Node);
                _mayAnswerLater |= names.MetIntents;
                var why = isStale ? "The replica has another ring."
                    : names.MetIntents ? "The replica waits for the outcome of a transaction."
                    : "The replica's store cannot be read.";
                if (isHome) Failed(replica.Node, ReplicaStatus.Refused, why);
                return;
            }

            if (isHome && !isSloppy && names.CompleteUpTo < Homes.Length)
            {
                _mayAnswerLater = true;
                Failed(replica.Node, ReplicaStatus.Refused,
                    "The replica's node is being filled by the others because its disk was lost, or cannot rule out yet that it was.");
                return;
            }

            Answers.Add(new ReplicaNames(replica.Node, isHome, names));
            _outcomes.Add(new ReplicaOutcome(replica.Node, ReplicaStatus.Ok, null));
            if (isHome) _homesAnswered++;
            if (names.IsUnsure) _unsure++;
            // The nodes of a new cluster soon know that they lack nothing.
            _mayAnswerLater |= names.IsUnsure && peers.Catalog.State.Version == 0;
        }
        catch (Exception exception)
        {
            // The quorum does not depend on a fallback, so its failure is no reason for a retry.
            if (!isHome) return;
            _mayAnswerLater = true;
            Failed(replica.Node, exception is TimeoutException ? ReplicaStatus.TimedOut : ReplicaStatus.Failed, exception.Reason());
        }
    }

    private Task<TReply> CallAsync<TReply>(string node, Func<IReplicaListGrain, ValueTask<TReply>> call)
    {
        var replica = peers.Grains.Replica<IReplicaListGrain>(range, node);
        return _table.Fallback(range, node).Calls.Unanswered.CountAsync(call(replica))
            .WaitAsync(Waits.Replica(peers, deadline), peers.Time);
    }

    private void Failed(string node, ReplicaStatus status, string? detail)
    {
        CoordinationMetrics.ReplicaFailed(status);
        _outcomes.Add(new ReplicaOutcome(node, status, detail));
    }
}
