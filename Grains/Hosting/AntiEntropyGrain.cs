using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Handoff;
using OrleansKv.Pinning;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Services.Handoff;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage;
using OrleansKv.Storage.States;
using OrleansKv.Topology;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;
using OrleansKv.Transfer;

namespace OrleansKv.Hosting;

/// <summary>
/// Runs a node's hinted handoff and anti-entropy; pinned to the node. A reminder starts each round of either.
/// Reentrant: exchanges run beside each other and beside questions about them.
/// </summary>
internal sealed class AntiEntropyGrain(AntiEntropyOptions options, CurrentRing ring, INodeStore store, IServiceProvider services)
    : PinnedGrain, IAntiEntropyGrain, INodePaceGrain, IRemindable
{
    internal const string HandoffReminder = "handoff";
    internal const string ExchangeReminder = "anti_entropy";

    /// <summary>Exchanges with a node fail for so long before that is trouble: one that has ended, or stands still, is known to be down by then.</summary>
    private static readonly TimeSpan LongFailure = TimeSpan.FromSeconds(15);

    /// <summary>The same for a node that counts its Merkle leaves after a start, which reads the names of all its keys.</summary>
    private static readonly TimeSpan LongCounting = TimeSpan.FromMinutes(5);

    /// <summary>So long a node is left alone after a failure: with one that has just died, exchanges of all ranges would fail.</summary>
    private static readonly TimeSpan FailurePause = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LongestTick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MeetInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan VerifyTimeout = TimeSpan.FromMinutes(1);

    private readonly Peers _peers = services.GetRequiredService<Peers>();
    private readonly BucketLookup _buckets = services.GetRequiredService<BucketLookup>();
    private readonly NodeMemory _memory = services.GetRequiredService<NodeMemory>();
    private readonly FirstCopies _firstCopies = services.GetRequiredService<FirstCopies>();
    private readonly TransferPace _pace = services.GetRequiredService<TransferPace>();
    private readonly TransferProgress _progress = services.GetRequiredService<TransferProgress>();
    private readonly CatchUp _catchUp = services.GetRequiredService<CatchUp>();
    private readonly List<ExchangeResult> _running = [];
    private readonly ILogger _logger = services.GetRequiredService<ILogger<AntiEntropyGrain>>();
    private readonly Dictionary<string, (TimeSpan Since, TimeSpan Until, bool IsTold)> _failing = new(StringComparer.Ordinal);
    private BandwidthLimit _bandwidth = null!;
    private ExchangeSchedule _schedule = null!;
    private RangeFilling _filling = null!;
    private HandOver _handOver = null!;
    private HintSender _hintSender = null!;
    private TimeSpan _started;
    private IGrainTimer? _meeting;
    private int _losses = store.Losses.Count;

    /// <summary>How many trees were held against the store, and up to how many that is done without a pause.</summary>
    private int _verified;
    private int _urgent;
    private TimeSpan _verifyAt;
    private CancellationTokenSource _stopping = new();
    private Task _verifying = Task.CompletedTask;
    private int _widest;
    private long _exchanges;
    private long _failures;
    private long _keys;
    private long _messages;
    private long _bytes;
    private long _rebuilt;

    private string Node => this.GetPrimaryKeyString();

    private bool IsPaused => _stopping.IsCancellationRequested;

    private TimeSpan Now => _peers.Time.GetElapsedTime(0);

    private TimeSpan Oldest => (Now - _schedule.Pairs.Min(pair => (TimeSpan?)(pair.LastSuccess ?? _started))) ?? TimeSpan.Zero;

    private IEnumerable<int> HomeRanges => _schedule.Pairs.Select(static pair => pair.Range).Distinct();

    private IEnumerable<RangePeer> OutOfDate => _schedule.Pairs
        .Where(static pair => pair.LastSuccess is null || pair.Failure is not null).Select(static pair => new RangePeer(pair.Range, pair.Peer, pair.Failure is not null));

    /// <summary>True if some range has replicas that are up, and is out of date with all of them.</summary>
    private bool HasUncomparedRanges => OutOfDate.Where(pair => _peers.IsReachable(pair.Peer)).Select(static pair => pair.Range)
        .Except(_schedule.Pairs.Where(static pair => pair is { LastSuccess: not null, Failure: null }).Select(static pair => pair.Range))
        .Any();

    /// <inheritdoc/>
    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _started = Now;
        // Of its own: how often it exchanges then does not change what anybody else draws.
        var random = new Random(services.GetRequiredService<Random>().Next());
        _schedule = new ExchangeSchedule(Node, options, random);
        // Not always the same ranges first, where a node is often started anew; and none while it is busy with its start.
        (_verified, _verifyAt) = (random.Next(ring.Snapshot.KeyRanges), _started + (options.VerifyInterval / ring.Snapshot.KeyRanges));
        var (handoff, hints) = (services.GetRequiredService<HandoffOptions>(), services.GetRequiredService<HintTable>());
        _bandwidth = _pace.Limit(options.BytesPerSecond, options.MaxSlowdown);
        var bandwidth = _pace.Limit(handoff.BytesPerSecond, handoff.MaxSlowdown);
        _handOver = new HandOver(
            store, ring, hints, handoff, options, _peers, ConflictOfAsync, _pace,
            bytes => bandwidth.SpendAsync(bytes, CancellationToken.None), _logger);
        var (journal, completeness) = (services.GetRequiredService<RingJournal>(), services.GetRequiredService<RangeCompleteness>());
        var kept = FillState.KeeperOf(services.GetRequiredService<NodeStates>(), Node);
        _filling = new RangeFilling(Node, store, kept, journal, completeness, _peers, options.CallTimeout, _logger);
        await _filling.ContinueAsync();
        // Properties of buckets are objects with up to three replicas; other buckets' numbers are learnt from the replicas that hold their keys.
        _widest = Math.Max(_buckets.Defaults.N, _buckets.Reserved.N);
        Follow();
        var tick = options.Interval / 4 is var quarter && quarter < LongestTick ? quarter : LongestTick;
        _hintSender = new HintSender(hints, handoff, _peers, ConflictOfAsync, _pace, _logger);
        _meeting = this.RegisterGrainTimer(
            MeetOthersAsync, new GrainTimerCreationOptions(MeetInterval, MeetInterval) { Interleave = true });
        // Not the silo's reminder service, which may be an application's and depend on other silos.
        var reminders = services.GetRequiredService<NodeReminders>();
        await reminders.RegisterOrUpdateReminder(this.GetGrainId(), ExchangeReminder, tick, tick);
        await reminders.RegisterOrUpdateReminder(this.GetGrainId(), HandoffReminder, handoff.RetryInterval, handoff.RetryInterval);
    }

    /// <inheritdoc/>
    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        Stop();
        _filling.End();
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public ValueTask StartAsync() => ValueTask.CompletedTask;

    /// <inheritdoc/>
    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        // A release before 0.3.0 may have left a reminder of another name in Orleans' table.
        if (reminderName is not (HandoffReminder or ExchangeReminder)) return Task.CompletedTask;
        AntiEntropyMetrics.ReminderTicks.Add(1, reminderName);
        return reminderName == HandoffReminder ? _hintSender.ContinueAsync() : RoundAsync();
    }

    /// <inheritdoc/>
    public ValueTask<NodeNotes> MeetAsync(string node, string identity) => new(_filling.NoteAsync(node, identity, ring.Snapshot.Version));

    /// <inheritdoc/>
    public ValueTask<ImmutableArray<RangeMoveReport>> GetMovesAsync()
    {
        FollowNow();
        return ValueTask.FromResult(_handOver.Report(_schedule));
    }

    /// <inheritdoc/>
    public ValueTask<AntiEntropyStatus> GetStatusAsync()
    {
        var now = Now;
        var ranges = _schedule.Pairs.Select(pair => new RangeExchangeStatus(pair.Range, pair.Peer, now - pair.LastSuccess, pair.OutOfDate, pair.Failure));
        return ValueTask.FromResult(new AntiEntropyStatus(
            Node, IsPaused, _running.Count, _exchanges, _failures, _keys, _messages, _bytes, _rebuilt, [.. ranges], _schedule.Round));
    }

    /// <inheritdoc/>
    public ValueTask<AntiEntropySummary> GetSummaryAsync() => ValueTask.FromResult(new AntiEntropySummary(
        IsPaused, _running.Count, HomeRanges.Count(), [.. OutOfDate], _schedule.Pairs.Sum(static pair => pair.OutOfDate), Oldest,
        _exchanges, _failures, _schedule.Round)
    {
        Transfer = UpdateProgress(),
    });

    ValueTask INodePaceGrain.SetPaceAsync(int? percent)
    {
        _pace.Fix(percent);
        _logger.PaceSet(Node, percent is null ? "auto" : $"{percent} %");
        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    public ValueTask<int> RepairAsync(string id, int? range)
    {
        Follow();
        var round = _schedule.BeginRound(id, range);
        _logger.RoundBegan(id, Node, round.Total);
        BeginDue();
        return ValueTask.FromResult(round.Total);
    }

    /// <inheritdoc/>
    public ValueTask SetPausedAsync(bool isPaused)
    {
        if (isPaused == IsPaused) return ValueTask.CompletedTask;
        if (isPaused)
        {
            _logger.Paused(Node);
            Stop();
        }
        else
        {
            _logger.Resumed(Node);
            _stopping = new CancellationTokenSource();
            BeginDue();
        }

        return ValueTask.CompletedTask;
    }

    /// <summary>In this turn: <c>CancelAsync</c> would leave it, for another thread.</summary>
    private void Stop() => _stopping.Cancel();

    /// <summary>Often at first: until the node is remembered, it counts in no strict read.</summary>
    private async Task MeetOthersAsync()
    {
        await _filling.ContinueAsync();
        if (_filling.IsFilling) BeginDue();
        if (!_filling.IsRemembered) return;
        UpdateProgress();
        _meeting?.Dispose();
    }

    /// <summary>Begins the exchanges that are due. Each that ends begins the next, until none is due.</summary>
    private async Task RoundAsync()
    {
        _memory.Check();
        FollowNow();
        _catchUp.Continue(HasUncomparedRanges);
        AntiEntropyMetrics.OldestExchange.Record(Oldest.TotalSeconds, KvMetrics.Of(Node));
        AntiEntropyMetrics.RangesOutOfDate.Record(OutOfDate.Select(static pair => pair.Range).Distinct().Count(), KvMetrics.Of(Node));
        var known = _losses;
        _losses = store.Losses.Count;
        if (_losses > known)
        {
            // There was damage. What it lacks is fetched at once, what it lacks unnoticed is looked for.
            _logger.StoreLostSomething(Node);
            _schedule.MakeDue(static _ => true, Now);
            _urgent = _verified + HomeRanges.Count();
        }

        await _filling.ContinueAsync();
        BeginDue();
        UpdateProgress();
        if (!IsPaused && _verifying.IsCompleted && (_verified < _urgent || Now >= _verifyAt)) _verifying = VerifyNextAsync();
    }

    /// <summary>Follows the ring, and begins what it asks for.</summary>
    private void FollowNow()
    {
        Follow();
        _handOver.Continue(withMoves: !IsPaused);
        if (ring.Snapshot.IsMoving) BeginDue();
    }

    private void Follow()
    {
        var snapshot = ring.Snapshot;
        _schedule.Follow(snapshot, _filling.IsFilling ? BucketRules.MaxN : _widest, Now);
        if (_filling.Follow(snapshot, _schedule.Pairs)) _schedule.MakeDue(_filling.Lacks, Now);
    }

    private TransferStatus UpdateProgress()
    {
        _progress.Update(
            _schedule.Pairs.Where(pair => pair.SharedBy <= _widest), Fills, _keys + _running.Sum(static each => each.Pulled + each.Pushed),
            (IsPaused, !_filling.IsComplete, _handOver.MayHoldKeys));
        return _progress.Status;
    }

    private bool Fills(ExchangePair pair) => pair.Copies < int.MaxValue || _filling.Lacks(pair);

    private Standing StandingOf(string node) => Now < _failing.GetValueOrDefault(node).Until ? Standing.Doubtful : _peers.StandingOf(node);

    private void BeginDue()
    {
        Follow();
        while (!IsPaused && _running.Count < options.MaxConcurrent && _schedule.TakeNext(Now, StandingOf) is { } pair)
            _ = ExchangeAsync(pair);
    }

    private async Task ExchangeAsync(ExchangePair pair)
    {
        var result = pair.Running!;
        _running.Add(result);
        var (round, begun, stopping) = (pair.IsInRound ? _schedule.Round?.Id : null, Now, _stopping.Token);
        try
        {
            var scope = new ExchangeScope(pair.Version, pair.SharedBy);
            var (own, peer) = pair.Replicas ??= (_peers.ChannelTo(pair.Range, Node), _peers.ChannelTo(pair.Range, pair.Peer));
            await new RangeExchange(scope, own, peer, ConflictOfAsync, _pace, SpendAsync, options, _peers.Time, result)
            {
                Stopping = stopping,
                MayPostpone = !pair.IsInRound && !Fills(pair) && !_progress.Awaits(pair.Range),
            }.RunAsync();
            if (result.IsPostponed) _schedule.Postponed(pair, Now);
            else Succeeded(pair, scope, begun, result);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            pair.Moved += result.Pulled;
            _schedule.Interrupted(pair);
            AntiEntropyMetrics.Exchanged("interrupted", result);
        }
        catch (Exception exception)
        {
            // Whatever it was, the exchange is tried again, and whoever asks is told why this one failed.
            _failures++;
            var reason = exception is TimeoutException ? "a call was not answered in time" : exception.Reason();
            _schedule.Ended(pair, result, reason, Now);
            var failing = _failing.GetValueOrDefault(pair.Peer, (Now, default, false));
            var isNews = !failing.IsTold && Now >= failing.Since + (result.WasUnprepared ? LongCounting : LongFailure);
            _failing[pair.Peer] = (failing.Since, Now + FailurePause, failing.IsTold || isNews);
            if (isNews) _logger.ExchangeFailed(pair.Range, pair.Peer, reason, result.Pulled + result.Pushed);
            else _logger.ExchangePutOff(pair.Range, pair.Peer, reason);
            AntiEntropyMetrics.Exchanged("failed", result);
        }

        _running.Remove(result);
        (_keys, _messages, _bytes) = (_keys + result.Pulled + result.Pushed, _messages + result.Messages, _bytes + result.Bytes);
        _widest = Math.Max(_widest, result.WidestBucket);
        if (_schedule.Round is { HasEnded: true } ended && ended.Id == round) _logger.RoundEnded(ended.Id, Node, ended.Done, ended.Failed);
        BeginDue();

        Task SpendAsync(long bytes) => _bandwidth.SpendAsync(bytes, stopping);
    }

    private void Succeeded(ExchangePair pair, ExchangeScope scope, TimeSpan begun, ExchangeResult result)
    {
        _exchanges++;
        (pair.LastBegun, pair.LastVersion) = (begun, scope.RingVersion);
        _peers.OwnReplicas.Find(pair.Range)?.MintLock?.IsRepaired = true;
        _firstCopies.Exchanged(pair.Range, scope.RingVersion, pair.Peer);
        _schedule.Ended(pair, result, null, Now);
        _failing.Remove(pair.Peer);
        Follow();
        // It may have begun before what it was to bring was known.
        if (_filling.Lacks(pair)) pair.Due = Now;
        _filling.Exchanged(pair.Range, _schedule.Pairs.Where(other => other.Range == pair.Range));
        if (result.Differing > 0) _logger.Exchanged(pair.Range, pair.Peer, result.Differing, result.Pulled, result.Pushed, result.Bytes);
        AntiEntropyMetrics.Exchanged(result.Differing > 0 ? "repaired" : "equal", result);
    }

    /// <summary>Holds the tree of a range against the store: one after the other, so that each has its turn once an interval.</summary>
    private async Task VerifyNextAsync()
    {
        var ranges = HomeRanges.ToList();
        if (ranges.Count == 0) return;
        var range = ranges[_verified++ % ranges.Count];
        _verifyAt = Now + (options.VerifyInterval / ranges.Count);
        var replica = GrainFactory.Replica<IReplicaExchangeGrain>(range, Node);
        var reply = await Fallible.TryAsync(
            () => replica.VerifyAsync().AsTask().WaitAsync(VerifyTimeout, _peers.Time), why => _logger.VerificationFailed(range, why));
        if (reply is not { Differing: > 0 }) return;
        _rebuilt++;
        AntiEntropyMetrics.RebuiltTrees.Add(1);
    }

    private async ValueTask<ConflictPolicy?> ConflictOfAsync(string bucket) =>
        (await _buckets.FindAsync(bucket, _peers.Time.GetUtcNow() + options.CallTimeout)).Properties?.Conflict;
}
