using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Coordination;
using OrleansKv.Pinning;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Storage;
using OrleansKv.Telemetry;

namespace OrleansKv.Reaping;

/// <summary>
/// Runs a node's rounds of reaping, which remove deleted and expired keys; pinned to the node. A round covers the ranges of which the node
/// is the first home replica. The faster keys are written, the sooner it comes.
/// </summary>
[System.ComponentModel.EditorBrowsable(System.ComponentModel.EditorBrowsableState.Never)]
public sealed class ReapGrain(
    ReapingOptions options, CurrentRing ring, INodeStore store, ILogger<ReapGrain> logger, IServiceProvider services)
    : PinnedGrain, IReapGrain
{
    /// <summary>A round comes early when the node's new keys take so much memory.</summary>
    internal const int BytesPerRound = 2 << 20;

    private const int RangesAtOnce = 8;

    /// <summary>Rounds fail for so long before that is trouble. A restart or a ring change fails one or two.</summary>
    private static readonly TimeSpan LongFailure = TimeSpan.FromSeconds(90);

    private readonly Peers _peers = services.GetRequiredService<Peers>();
    private readonly NodeMemory _memory = services.GetRequiredService<NodeMemory>();
    private readonly RangeReapers _reapers = services.GetRequiredService<RangeReapers>();
    private readonly RestoreActivity _restore = services.GetRequiredService<RestoreActivity>();
    private TimeSpan _dueAt;
    private long _addedBytes;
    private long _ringVersion;
    private TimeSpan? _allUpSince;
    private TimeSpan? _failingSince;
    private int _confirmed;
    private long _pending;
    private long _reaped;
    private long? _endedAt;
    private string? _waitsFor;

    private string Node => this.GetPrimaryKeyString();

    private TimeSpan Now => _peers.Time.GetElapsedTime(0);

    private TimeSpan Tick => options.Interval < ReapRound.ShortWait ? options.Interval : ReapRound.ShortWait;

    /// <inheritdoc/>
    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _dueAt = Now + options.Interval;
        this.RegisterGrainTimer(TickAsync, new GrainTimerCreationOptions(Tick, Tick) { Interleave = true });
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public ValueTask StartAsync() => ValueTask.CompletedTask;

    /// <inheritdoc/>
    public ValueTask<ReapStatus> GetStatusAsync()
    {
        TimeSpan? age = _endedAt is { } at ? _peers.Time.GetElapsedTime(at) : null;
        return ValueTask.FromResult(new ReapStatus(Node, _pending, _confirmed, _reaped, age, _waitsFor)
        {
            Time = _peers.Time.GetUtcNow(),
            IsMemoryShort = _memory.IsNearlyFull,
            IsRestoring = _restore.WasActiveWithin(options.ConfirmedFor),
        });
    }

    /// <inheritdoc/>
    public async ValueTask<ImmutableArray<int>> GetRangesAsync() =>
        [.. (await store.ListRangesAsync()).Where(range => range < ring.Snapshot.KeyRanges)];

    private async Task TickAsync(CancellationToken cancellationToken)
    {
        if (Now < _dueAt && _memory.AddedBytes - _addedBytes < BytesPerRound && !_memory.IsNearlyFull) return;
        _addedBytes = _memory.AddedBytes;
        // Whatever fails, nothing is removed that was not confirmed.
        var failure = await Fallible.FailureOfAsync(() => RunRoundAsync(cancellationToken), "a node did not answer in time");
        _waitsFor = failure ?? _waitsFor;
        if (failure is not null && Now - (_failingSince ??= Now) >= LongFailure) logger.RoundFailed(failure);
        // The wait counts from the end, so that with the defaults the next round brings the second confirmations.
        _dueAt = Now + options.Interval;
    }

    private async Task RunRoundAsync(CancellationToken cancellationToken)
    {
        var (round, obstacle) = await BeginRoundAsync(ring.Snapshot);
        var ranges = new Queue<int>((await GetRangesAsync()).Where(range => round.Ring.LayoutOf(range).ReadList[0] == Node));
        var (tallies, failures) = (new List<ReapTally>(), new List<Task>());
        await Task.WhenAll(Enumerable.Range(0, RangesAtOnce).Select(async _ =>
        {
            while (!cancellationToken.IsCancellationRequested && ranges.TryDequeue(out var range))
            {
                // One range that fails holds up no other.
                var reaping = ReapAsync(range);
                await reaping.ConfigureAwait(Turns.InTurn);
                if (!reaping.IsCompletedSuccessfully) failures.Add(reaping);
            }
        }));
        await Task.WhenAll(failures);
        (_pending, _confirmed) = (tallies.Sum(static tally => tally.Pending), tallies.Sum(static tally => tally.Confirmed));
        _waitsFor = _pending > 0 ? obstacle : null;
        (_endedAt, _failingSince) = (_peers.Time.GetTimestamp(), null);
        ReapMetrics.Tombstones.Record(_pending, KvMetrics.Of(Node));

        async Task ReapAsync(int range)
        {
            await _peers.OpenOwnAsync(range);
            var tally = await _reapers[range].RunAsync(round);
            tallies.Add(tally);
            if (tally.Reaped == 0) return;
            _reaped += tally.Reaped;
            ReapMetrics.ReapedKeys.Add(tally.Reaped);
            logger.Reaped(range, tally.Reaped);
        }
    }

    /// <summary>Asks all nodes. Also returns why some keys cannot go, or null.</summary>
    private async Task<(ReapRound Round, string? Obstacle)> BeginRoundAsync(RingSnapshot snapshot)
    {
        var (began, now, nodes) = (Now, _peers.Time.GetUtcNow(), snapshot.Nodes.ToList());
        var answers = await _peers.AskAllAsync<IReapGrain, (ReapStatus Status, ImmutableArray<int> Ranges)>(
            nodes.Where(_peers.IsReachable), static async node => (await node.GetStatusAsync(), await node.GetRangesAsync()),
            options.CallTimeout);
        var statuses = answers.Values.Select(static answer => answer.Status).ToList();
        var obstacle = statuses.Exists(static status => status.IsRestoring) ? "a restore may still bring older versions" : null;
        if (obstacle is not null) answers.Clear();
        else if (nodes.Find(node => !answers.ContainsKey(node)) is { } away) obstacle = $"node {away} is down: it may hold older versions";
        _allUpSince = obstacle is not null ? null : snapshot.Version == _ringVersion ? _allUpSince ?? began : began;
        _ringVersion = snapshot.Version;

        var (backlogs, copies) = (_peers.Replication.Backlogs(now), _peers.Replication.State.Copies);
        // A late batch from the source gets a new ballot, so the floor does not refuse it.
        foreach (var copy in copies.Where(static copy => copy.LinkId is not null)) backlogs.TryAdd(copy.Bucket, TimeSpan.Zero);
        var time = statuses.Min(static status => status.Time) ?? now;
        var ranges = answers.ToDictionary(static answer => answer.Key, static answer => answer.Value.Ranges.ToHashSet());
        var round = new ReapRound(options, snapshot, began, time, ranges)
        {
            AllUpSince = _allUpSince,
            IsMemoryShort = statuses.Exists(static status => status.IsMemoryShort),
            Backlogs = backlogs,
            Standbys = copies.Where(static copy => copy.Since is null).Select(static copy => copy.Bucket).Except(backlogs.Keys).ToHashSet(),
        };
        return (round, obstacle ?? (snapshot.IsMoving ? "some ranges are moving" : null));
    }
}
