using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Writes;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Bulk;

/// <summary>
/// Writes many keys in three rounds, each with one message for each node. All home replicas are probed, the first one mints and stores, and
/// the others merge. That is the strictest order of a <see cref="QuorumWrite"/>. Runs in the turns of one coordinator activation.
/// </summary>
/// <param name="writer">Takes over the keys that fail on the way.</param>
/// <param name="target">How all keys are written. Of its key, only the bucket counts.</param>
/// <param name="logger">Hears of failed calls.</param>
internal sealed class BulkWrite(QuorumWriter writer, DataTarget target, ILogger logger)
{
    private static readonly RequestError Doubtful = new(
        KvErrorCode.QuorumNotMet, "Too few replicas acknowledged the write. It may exist on some of them and become visible.");

    private readonly Peers _peers = writer.Peers;
    private readonly ReplicaTable _table = writer.Peers.Replicas;
    private readonly WritePolicy _policy = WritePolicy.Of(target.Bucket.Conflict);
    private readonly Dictionary<int, Route?> _routes = [];
    private readonly HashSet<string> _keys = new(StringComparer.Ordinal);
    private readonly List<Item> _items = [];

    /// <summary>Whether writes of this kind can share messages. A local quorum must not wait for other zones.</summary>
    public static bool Suits(DataTarget target) =>
        !target.IsLinearizable && target.Bucket.Conflict != ConflictPolicy.Merge && !target.W.IsLocal;

    /// <summary>Adds a write. Null if it must go alone.</summary>
    public Item? TryAdd(string key, WriteIntent intent)
    {
        _peers.NoteRequest((target.Key.Bucket, key), target.Bucket);
        var range = KeySpace.RangeOf((target.Key.Bucket, key), target.Bucket.PartitionBy, _table.Ring.KeyRanges);
        if (!_routes.TryGetValue(range, out var route)) _routes[range] = route = RouteOf(range);
        if (route is null || !_keys.Add(key)) return null;
        _items.Add(new Item(new BulkKey(key, range, _table.Ring.VersionOf(range)), intent, route));
        return _items[^1];
    }

    /// <summary>Whether a write of this key has been added.</summary>
    public bool Has(string key) => _keys.Contains(key);

    /// <summary>Gives the items their outcomes. An item without one was not written, and must go alone.</summary>
    /// <param name="withSets">Whether the caller needs the version sets in the outcomes.</param>
    public Task RunAsync(bool withSets)
    {
        var rounds = RunRoundsAsync(withSets);
        foreach (var minter in _routes.Values.OfType<Route>().Select(static route => route.Homes[0].Calls).Distinct())
        {
            minter.Entrusted.Begin(0);
            minter.Entrusted.EndAfter(rounds, 0);
        }

        return rounds;
    }

    private async Task RunRoundsAsync(bool withSets)
    {
        await RoundAsync(_items, static route => route.Probed.AsSpan(), ProbeAsync);
        await RoundAsync(_items.FindAll(IsToBeMinted), static route => route.Homes.AsSpan()[..1], MintAsync);
        await RoundAsync(_items.FindAll(static item => item.Stored > 0), static route => route.Homes.AsSpan()[1..], MergeAsync);
        List<Task> recoveries = [];
        foreach (var item in _items)
        {
            if (item.Stored == item.Route.Homes.Length) item.Outcome = withSets ? Written(item) : new WriteOutcome(null);
            else if (item.Stored > 0 || item.Doubt is not null) recoveries.Add(ResumeAsync(item));
        }

        await Task.WhenAll(recoveries);
    }

    private Route? RouteOf(int range)
    {
        var homes = _table.HomeReplicas(range, target.Bucket.N);
        if (_table.Ring.Moves(range) || _peers.RoleOf(homes[0].Node) > RoleRank.Holds) return null;
        // As in a read: fallbacks may keep writes for home replicas that were away.
        var probed = target.IsSloppy && homes.Count(_peers.MayLag) > 0 ? homes.AddRange(FallbacksOf(range, homes).Keepers()) : homes;
        return probed.All(each => IsWaitedFor(each.Node)) ? new Route(homes, probed) : null;
    }

    /// <summary>Each round waits for all of its nodes. A drain announces work that will slow a node down.</summary>
    private bool IsWaitedFor(string node) => _peers.StandingOf(node) < Standing.Far && _peers.ConditionOf(node) is not { IsDrained: true };

    private FallbackList FallbacksOf(int range, ImmutableArray<ReplicaReference> homes) =>
        new(_peers, _table, range, homes, target.Deadline, isLocal: false);

    private static Task RoundAsync(
        List<Item> items, Func<Route, ReadOnlySpan<ReplicaReference>> replicasOf, Func<ReplicaReference, List<Item>, Task> send)
    {
        var byNode = new Dictionary<string, (ReplicaReference Replica, List<Item> Items)>(StringComparer.Ordinal);
        foreach (var item in items)
        {
            foreach (var replica in replicasOf(item.Route))
            {
                if (!byNode.TryGetValue(replica.Node, out var share)) byNode[replica.Node] = share = (replica, []);
                share.Items.Add(item);
            }
        }

        return Task.WhenAll(byNode.Values.Select(share => send(share.Replica, share.Items)));
    }

    /// <summary>The read before a condition. It also finds the nodes that cannot take part, while nothing is written yet.</summary>
    private async Task ProbeAsync(ReplicaReference node, List<Item> items)
    {
        var completeUpTo = target.IsSloppy ? 0 : items[0].Route.Homes.Length;
        var call = CallAsync(node, new BulkProbeCall(target.Key.Bucket, completeUpTo, [.. items.Select(static item => item.Key)]));
        // Most of the time is left for writing the keys alone.
        var wait = Waits.Replica(_peers, target.Deadline - ((target.Deadline - _peers.Time.GetUtcNow()) * 0.75));
        var answers = (await WaitAsync(call, wait) as BulkProbeDone)?.Answers ?? [];
        for (var i = 0; i < items.Count; i++) items[i].Note(answers.IsEmpty ? new Probed(Holding.Unusual) : answers[i]);
    }

    private bool IsToBeMinted(Item item)
    {
        if (item.Intent.Precondition is null) return item.Held.Holding != Holding.Unusual;
        if (item.Held.Holding == Holding.Value && item.Holders >= item.Route.Homes.Length)
            item.Outcome = new WriteOutcome(_policy.RefusalOf(WriteStatus.PreconditionFailed, writer.Versioning));
        return item.Held.Holding == Holding.Nothing;
    }

    private async Task MintAsync(ReplicaReference node, List<Item> items)
    {
        var wait = StoreWait();
        var call = CallAsync(node, new BulkMintCall(
            target.Key.Bucket, target.Bucket.Conflict, _peers.Time.GetUtcNow() + wait, [.. items.Select(static item => item.Mint)]));
        var answers = (await WaitAsync(call, wait) as BulkMintDone)?.Answers ?? [];
        for (var i = 0; i < items.Count; i++)
        {
            if (!answers.IsEmpty && answers[i].Status == WriteStatus.Stored) (items[i].Minted, items[i].Stored) = (answers[i], 1);
            else if (answers.IsEmpty || answers[i].Set is not null) items[i].Doubt = ReplyAsync(i);
        }

        async Task<WriteReply> ReplyAsync(int i) =>
            await call is BulkMintDone late ? BulkReplicas.Decode(late.Answers[i]) : new(WriteStatus.StoreFailed, null, default);
    }

    private async Task MergeAsync(ReplicaReference node, List<Item> items)
    {
        var merges = items.Select(static item => new BulkMerge(item.Key, item.Minted.Set!, item.Minted.Replaces));
        var call = CallAsync(node, new BulkMergeCall(target.Key.Bucket, target.Bucket.Conflict, [.. merges]));
        var answers = (await WaitAsync(call, StoreWait()) as BulkMergeDone)?.Answers ?? [];
        for (var i = 0; i < items.Count; i++)
        {
            var status = answers.IsEmpty ? WriteStatus.StoreFailed : answers[i];
            items[i].LacksDelete |= status == WriteStatus.StoredBesideDelete;
            if (status is WriteStatus.Stored or WriteStatus.StoredBesideDelete) items[i].Stored++;
        }
    }

    /// <summary>Many keys take longer to store than one. Half of the time is kept for what follows.</summary>
    private TimeSpan StoreWait() => Waits.Whole(TimeSpan.FromTicks(
        Math.Clamp((target.Deadline - _peers.Time.GetUtcNow()).Ticks / 2, 0, 3 * _peers.Options.ReplicaTimeout.Ticks)));

    /// <summary>Returns null if the call fails.</summary>
    private async Task<LinkMessage?> CallAsync(ReplicaReference node, BulkCall call)
    {
        call = call with { KindVersion = target.KindVersion };
        try
        {
            return await node.Calls.Unanswered.CountAsync(new ValueTask<LinkMessage>(node.SendAsync(call)), call.Bytes());
        }
        catch (Exception exception)
        {
            logger.NodeNotReached(node.Node, exception.Reason());
            return null;
        }
    }

    private async Task<LinkMessage?> WaitAsync(Task<LinkMessage?> call, TimeSpan wait)
    {
        var reply = await Waits.EndsWithinAsync(call, wait, _peers.Time) ? await call : null;
        if (reply is null) CoordinationMetrics.ReplicaFailed(call.IsCompleted ? ReplicaStatus.Failed : ReplicaStatus.TimedOut);
        return reply;
    }

    /// <summary>Goes on with a key alone after a replica has failed or its ring has changed.</summary>
    private async Task ResumeAsync(Item item)
    {
        var write = new QuorumWrite(writer, target with { Key = new(target.Key.Bucket, item.Key.Key) }, item.Intent, _policy);
        var outcome = await (item.Doubt is { } doubt
            ? write.ResumeAsync(item.Route.Homes[0].Node, doubt)
            : write.ResumeAsync(BulkReplicas.Decode(item.Minted)));
        // A refusal may be due to the first version. No error may say that nothing was written.
        var error = outcome.Refusal is null ? outcome.Error : Doubtful;
        item.Outcome = error is null ? outcome : new(error with { Detail = Doubtful.Detail, Outcome = FailureOutcome.Unknown });
    }

    private static WriteOutcome Written(Item item)
    {
        var reply = BulkReplicas.Decode(item.Minted);
        return new WriteOutcome(null, reply.Set, reply.Dot, item.LacksDelete);
    }

    /// <summary>The home replicas of a range, and all replicas that are probed for it.</summary>
    internal sealed record Route(ImmutableArray<ReplicaReference> Homes, ImmutableArray<ReplicaReference> Probed);

    /// <summary>One key on its way through the rounds.</summary>
    internal sealed class Item(BulkKey key, WriteIntent intent, Route route)
    {
        public BulkKey Key => key;

        public WriteIntent Intent => intent;

        public Route Route => route;

        public BulkMint Mint =>
            new(key, intent.Content, intent.Context.IsEmpty ? null : intent.Context, intent.Precondition is not null, intent.Id);

        /// <summary>What the replicas hold that hold anything. It is unusual if they differ.</summary>
        public Probed Held { get; private set; } = new(Holding.Nothing);

        public int Holders { get; private set; }

        public BulkMinted Minted { get; set; }

        /// <summary>The reply of a minter that was given up, but may have made a version.</summary>
        public Task<WriteReply>? Doubt { get; set; }

        /// <summary>How many replicas have acknowledged the version.</summary>
        public int Stored { get; set; }

        public bool LacksDelete { get; set; }

        public WriteOutcome? Outcome { get; set; }

        public void Note(Probed answer)
        {
            if (answer.Holding != Holding.Nothing) Held = Holders++ == 0 || Held == answer ? answer : new Probed(Holding.Unusual);
        }
    }
}
