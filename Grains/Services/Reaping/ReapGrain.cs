using OrleansKv.Coordination.Quorums;
using OrleansKv.Pinning;
using OrleansKv.Reaping;
using OrleansKv.Storage;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Reaping;

/// <summary>
/// Runs a node's rounds of reaping, which remove deleted and expired keys; pinned to the node. A round covers the ranges of which the node
/// is the first home replica. The faster keys are written, the sooner it comes.
/// </summary>
internal sealed class ReapGrain(
    ReapingOptions options, CurrentRing ring, INodeStore store, Peers peers, NodeMemory memory, RangeReapers reapers,
    RestoreActivity restore, NodeHorizon horizon, NodeMarks marks, OldStoreSweep sweep, ILogger<ReapGrain> logger)
    : PinnedGrain, IReapGrain, IReapSurveyGrain, IReapHorizonGrain
{
    /// <summary>A round comes early when the node's new keys take so much memory.</summary>
    internal const int BytesPerRound = 2 << 20;

    private const int RangesAtOnce = 8;

    /// <summary>Rounds fail for so long before that is trouble. A restart or a ring change fails one or two.</summary>
    private static readonly TimeSpan LongFailure = TimeSpan.FromSeconds(90);

    /// <summary>A round that is in no hurry waits up to so long, or an eighth of the interval, to share a survey with others.</summary>
    private static readonly TimeSpan LongestSurveyWait = TimeSpan.FromSeconds(8);

    private readonly ReapSurveys _surveys = new(peers, options, horizon);
    private readonly CancellationTokenSource _stopping = new();
    private bool _hasConfirmed;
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

    private TimeSpan Now => peers.Time.GetElapsedTime(0);

    private TimeSpan Tick => options.Interval < ReapRound.ShortWait ? options.Interval : ReapRound.ShortWait;

    /// <inheritdoc/>
    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _dueAt = Now + options.Interval;
        this.RegisterGrainTimer(TickAsync, new GrainTimerCreationOptions(Tick, Tick) { Interleave = true });
        // Not in a timer's tick, for whose end a stop would wait.
        _ = sweep.RunAsync(_stopping.Token);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        Stop();
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public ValueTask StartAsync() => ValueTask.CompletedTask;

    /// <inheritdoc/>
    public ValueTask<ReapStatus> GetStatusAsync()
    {
        TimeSpan? age = _endedAt is { } at ? peers.Time.GetElapsedTime(at) : null;
        return ValueTask.FromResult(new ReapStatus(Node, _pending, _confirmed, _reaped, age, sweep.WaitsFor ?? _waitsFor)
        {
            Time = peers.Time.GetUtcNow(),
            IsMemoryShort = memory.IsNearlyFull,
            IsRestoring = restore.WasActiveWithin(options.ConfirmedFor),
            Promised = horizon.State.Promised,
            WantsHorizon = _hasConfirmed || HasDeletionAfterHorizon(),
        });
    }

    /// <inheritdoc/>
    public async ValueTask<ImmutableArray<int>> GetRangesAsync() =>
        [.. (await store.ListRangesAsync()).Where(range => range < ring.Snapshot.KeyRanges)];

    ValueTask<ReapSurvey?> IReapSurveyGrain.SurveyAsync(long ringVersion, ImmutableArray<int> ranges, TimeSpan wait) =>
        new(_surveys.ShareAsync(ringVersion, ranges, wait));

    async ValueTask<bool> IReapHorizonGrain.AdvanceAsync(long promised, ReapHorizon reached)
    {
        marks.Hear(reached);
        return horizon.Promise(promised) && await horizon.SaveAsync();
    }

    /// <summary>In this turn: <c>CancelAsync</c> would leave it, for another thread.</summary>
    private void Stop() => _stopping.Cancel();

    /// <summary>A deletion of many keys is forgotten too, and then no longer hides the keys of an old store.</summary>
    private bool HasDeletionAfterHorizon() => peers.Deletions.All.Select(static deletion => deletion.FinishedAt ?? 0)
        .Append(peers.Deletions.ForgottenUpTo).Max() > horizon.State.Reached.Time;

    private async Task TickAsync(CancellationToken cancellationToken)
    {
        if (horizon.State.IsBehind) return;
        var isHurried = memory.AddedBytes - _addedBytes >= BytesPerRound || memory.IsNearlyFull;
        if (Now < _dueAt && !isHurried) return;
        var wait = TimeSpan.FromTicks(Math.Min(options.Interval.Ticks / 8, (isHurried ? Tick / 2 : LongestSurveyWait).Ticks));
        _addedBytes = memory.AddedBytes;
        // Whatever fails, nothing is removed that was not confirmed.
        var failure = await Fallible.FailureOfAsync(() => RunRoundAsync(wait, cancellationToken), "a node did not answer in time");
        _waitsFor = failure ?? _waitsFor;
        if (failure is not null && Now - (_failingSince ??= Now) >= LongFailure) logger.RoundFailed(failure);
        // The wait counts from the end, so that with the defaults the next round brings the second confirmations.
        _dueAt = Now + options.Interval;
    }

    private async Task RunRoundAsync(TimeSpan surveyWait, CancellationToken cancellationToken)
    {
        var snapshot = ring.Snapshot;
        var ranges = new Queue<int>((await GetRangesAsync()).Where(range => snapshot.LayoutOf(range).ReadList[0] == Node));
        var (round, obstacle) = await BeginRoundAsync(snapshot, [.. ranges], surveyWait);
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
        _hasConfirmed = failures.Count > 0 || tallies.Exists(static tally => tally.Confirmed > 0);
        await Task.WhenAll(failures);
        (_pending, _confirmed) = (tallies.Sum(static tally => tally.Pending), tallies.Sum(static tally => tally.Confirmed));
        _waitsFor = _pending > 0 ? obstacle : null;
        (_endedAt, _failingSince) = (peers.Time.GetTimestamp(), null);
        ReapMetrics.Tombstones.Record(_pending, KvMetrics.Of(Node));

        async Task ReapAsync(int range)
        {
            await peers.OpenOwnAsync(range);
            var tally = await reapers[range].RunAsync(round);
            tallies.Add(tally);
            if (tally.Reaped == 0) return;
            _reaped += tally.Reaped;
            ReapMetrics.ReapedKeys.Add(tally.Reaped);
            logger.Reaped(range, tally.Reaped);
        }
    }

    /// <summary>Hears from all nodes. Also returns why some keys cannot go, or null.</summary>
    private async Task<(ReapRound Round, string? Obstacle)> BeginRoundAsync(RingSnapshot snapshot, ImmutableArray<int> own, TimeSpan wait)
    {
        var (began, now) = (Now, peers.Time.GetUtcNow());
        var survey = await _surveys.TakeAsync(snapshot, own, wait);
        var obstacle = survey.IsRestoring ? "a restore may still bring older versions"
            : survey.Absent.Min(StringComparer.Ordinal) is { } away ? $"node {away} is down: it may hold older versions" : null;
        _allUpSince = obstacle is not null ? null : snapshot.Version == _ringVersion ? _allUpSince ?? began : began;
        _ringVersion = snapshot.Version;

        var (backlogs, copies) = (peers.Replication.Backlogs(now), peers.Replication.State.Copies);
        // A late batch from the source gets a new ballot, so the floor does not refuse it.
        foreach (var copy in copies.Where(static copy => copy.LinkId is not null)) backlogs.TryAdd(copy.Bucket, TimeSpan.Zero);
        var time = survey.Time ?? now;
        var held = survey.Holders.ToLookup(static holder => holder.Node, static holder => holder.Range);
        var ranges = (survey.IsRestoring ? [] : snapshot.Nodes.Except(survey.Absent))
            .ToDictionary(static node => node, node => held[node].ToHashSet());
        var round = new ReapRound(options, snapshot, began, time, ranges)
        {
            AllUpSince = _allUpSince,
            IsMemoryShort = survey.IsMemoryShort,
            LacksHorizon = _surveys.UsesHorizons && !survey.HasHorizon,
            Backlogs = backlogs,
            Standbys = copies.Where(static copy => copy.Since is null).Select(static copy => copy.Bucket).Except(backlogs.Keys).ToHashSet(),
        };
        return (round, obstacle ?? (snapshot.IsMoving ? "some ranges are moving" : null));
    }
}
