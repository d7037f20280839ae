using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;
using OrleansKv.AntiEntropy;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Pinning;
using OrleansKv.Ring;
using OrleansKv.Storage;
using OrleansKv.Telemetry;
using OrleansKv.Versioning;

namespace OrleansKv.Reaping;

/// <summary>
/// Forgets keys that were deleted or have expired, of the ranges of which its node is the first home replica; pinned to the node. A key goes when its grace is over and, twice and some time
/// apart, all home replicas have said that they hold the same version set, and every other node of the ring that it holds nothing: then no older version is left that could come back.
/// While a node is down nothing is forgotten.
/// </summary>
[Reentrant, Pinned, GrainDirectory(PinnedPlacement.Directory), Immovable, KeepAlive]
public sealed class ReapGrain(
    ReapingOptions options, CurrentRing ring, INodeStore store, ILogger<ReapGrain> logger, IServiceProvider services) : Grain, IReapGrain
{
    private readonly Peers _peers = services.GetRequiredService<Peers>();

    /// <summary>
    /// Since when all nodes have confirmed, in each round, that they hold nothing else of a key. What was on its way between two nodes at
    /// the first confirmation has arrived by the last one, so that it shows there.
    /// </summary>
    private Dictionary<EndedKey, TimeSpan> _confirmed = [];

    /// <summary>How many keys of a range to look at, where that is more than usual.</summary>
    private readonly Dictionary<int, int> _limits = [];
    private long _pending;
    private long _reaped;
    private long? _endedAt;
    private string? _waitsFor;

    private string Node => this.GetPrimaryKeyString();

    /// <inheritdoc/>
    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        this.RegisterGrainTimer(TickAsync, new GrainTimerCreationOptions(options.Interval, options.Interval) { Interleave = true });
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public ValueTask StartAsync() => ValueTask.CompletedTask;

    /// <inheritdoc/>
    public ValueTask<ReapStatus> GetStatusAsync()
    {
        TimeSpan? age = _endedAt is { } at ? _peers.Time.GetElapsedTime(at) : null;
        return ValueTask.FromResult(new ReapStatus(Node, _pending, _confirmed.Count, _reaped, age, _waitsFor));
    }

    /// <inheritdoc/>
    public async ValueTask<ImmutableArray<int>> GetRangesAsync() =>
        [.. (await store.ListRangesAsync()).Where(range => range < ring.Snapshot.KeyRanges)];

    private async Task TickAsync(CancellationToken cancellationToken)
    {
        try
        {
            _waitsFor = await RunRoundAsync(ring.Snapshot);
            _endedAt = _peers.Time.GetTimestamp();
            ReapMetrics.Tombstones.Record(_pending, KvMetrics.Of(Node));
        }
        catch (Exception exception)
        {
            // Whatever it was, nothing was forgotten that was not confirmed, and the next round begins anew.
            _waitsFor = exception is TimeoutException ? "a node did not answer in time" : exception.Reason();
            logger.RoundFailed(_waitsFor);
        }
    }

    /// <summary>Goes through the ranges; returns why nothing can be forgotten, or null.</summary>
    private async Task<string?> RunRoundAsync(RingSnapshot snapshot)
    {
        var ended = await FindEndedAsync(snapshot);
        // Whatever is not confirmed in this round begins anew, but for the ranges that it does not reach because a node does not answer.
        var earlier = _confirmed;
        _confirmed = ended.SelectMany(static range => range.Keys).Where(earlier.ContainsKey).ToDictionary(static key => key, key => earlier[key]);
        if (ended.Count == 0) return null;
        var away = snapshot.Ring.Members.FirstOrDefault(member => !_peers.IsReachable(member.Node));
        if (away is not null)
        {
            _confirmed.Clear();
            return $"node {away.Node} is down: it may hold older versions";
        }

        // Of each node, the ranges that it holds something of.
        var holders = await Task.WhenAll(snapshot.Ring.Members.Select(async member =>
            (member.Node, Ranges: (await WaitAsync(GrainFactory.GetGrain<IReapGrain>(member.Node).GetRangesAsync())).ToHashSet())));
        var now = _peers.Time.GetElapsedTime(0);
        // Links to other clusters must have caught up well after the key was first confirmed.
        var backlogs = _peers.Replication.Backlogs(_peers.Time.GetUtcNow());
        foreach (var (range, keys) in ended)
        {
            var ripe = ImmutableArray.CreateBuilder<EndedKey>();
            var nodes = holders.Where(holder => holder.Ranges.Contains(range)).Select(static holder => holder.Node);
            var confirmed = await ConfirmAsync(snapshot, range, keys, nodes);
            foreach (var key in keys) _confirmed.Remove(key);
            foreach (var key in confirmed)
            {
                var since = earlier.GetValueOrDefault(key, now);
                var backlog = backlogs.GetValueOrDefault(CellNames.OwnerOf(key.Key.Bucket));
                if (now - since - backlog >= options.ConfirmedFor) ripe.Add(key);
                else if (_confirmed.Count < options.MaxConfirmed) _confirmed.Add(key, since);
            }

            if (ripe.Count > 0) await ReapAsync(snapshot, range, ripe.ToImmutable());
        }

        return null;
    }

    /// <summary>The keys that ended before their grace, by range.</summary>
    private async Task<List<(int Range, ImmutableArray<EndedKey> Keys)>> FindEndedAsync(RingSnapshot snapshot)
    {
        var before = _peers.Time.GetUtcNow() - options.Grace;
        var pending = 0L;
        var ended = new List<(int Range, ImmutableArray<EndedKey> Keys)>();
        foreach (var range in await GetRangesAsync())
        {
            if (snapshot.Moves(range) || snapshot.Ring.HomeReplicas(range, 1)[0] != Node) continue;
            var limit = _limits.GetValueOrDefault(range, options.MaxKeysPerRange);
            var reply = await WaitAsync(Replica(range, Node).ListEndedAsync(snapshot.VersionOf(range), before, limit));
            // Where keys end faster than they are forgotten, such as the elements of a queue, they would pile up for ever.
            if (reply.Keys.Length >= limit && limit < options.MaxConfirmed) _limits[range] = Math.Min(2 * limit, options.MaxConfirmed);
            pending += reply.Pending;
            if (!reply.Keys.IsEmpty) ended.Add((range, reply.Keys));
        }

        _pending = pending;
        return ended;
    }

    /// <summary>The keys of which every home replica holds just that, and every other node nothing.</summary>
    private async Task<IEnumerable<EndedKey>> ConfirmAsync(
        RingSnapshot snapshot, int range, ImmutableArray<EndedKey> keys, IEnumerable<string> nodes)
    {
        var holders = await Task.WhenAll(nodes.Select(async node =>
        {
            var reply = await WaitAsync(Replica(range, node).GetHeldAsync(snapshot.VersionOf(range), keys));
            return reply.Status == ExchangeStatus.Ok
                ? (Node: node, Held: reply.Keys)
                : throw new ExchangeFailedException($"node {node} cannot say what it holds of range {range}: {reply.Status}");
        }));
        return keys.Where((key, i) =>
        {
            var homes = snapshot.Ring.HomeReplicas(range, key.N).ToArray();
            return holders.Count(holder => homes.Contains(holder.Node)) == homes.Length
                && holders.All(holder => holder.Held[i] == (homes.Contains(holder.Node) ? new HeldKey(true, key.Digest) : default));
        });
    }

    private async Task ReapAsync(RingSnapshot snapshot, int range, ImmutableArray<EndedKey> keys)
    {
        var forgotten = 0;
        var kept = 0;
        foreach (var group in keys.GroupBy(static key => key.N))
        {
            ImmutableArray<EndedKey> some = [.. group];
            var removed = await Task.WhenAll(snapshot.Ring.HomeReplicas(range, group.Key).ToArray().Select(node => TryReapAsync(snapshot.VersionOf(range), range, node, some)));
            forgotten += removed.Min();
            kept += removed.Sum(count => some.Length - count);
        }

        // Copies that were kept are spread again by the exchanges of the range, and forgotten later.
        _reaped += forgotten;
        ReapMetrics.ReapedKeys.Add(forgotten);
        logger.Reaped(range, forgotten, kept);
    }

    private async Task<int> TryReapAsync(long ringVersion, int range, string node, ImmutableArray<EndedKey> keys)
    {
        try
        {
            return await WaitAsync(Replica(range, node).ReapAsync(ringVersion, keys));
        }
        catch (Exception exception)
        {
            logger.NotReaped(range, node, exception.Reason());
            return 0;
        }
    }

    private IReplicaReapGrain Replica(int range, string node) => GrainFactory.Replica<IReplicaReapGrain>(range, node);

    private Task<T> WaitAsync<T>(ValueTask<T> call) => call.AsTask().WaitAsync(options.CallTimeout, _peers.Time);
}
