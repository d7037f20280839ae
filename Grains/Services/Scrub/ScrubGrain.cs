// A scrub finds latent damage by reading a node's whole log and verifying its checksums. DamageRepair then repairs the damaged keys from
// the other replicas. These invariants hold:
//
// 1. A pass reads the log up to the segment that was newest when it began. Its position is saved, so a restart continues the pass.
// 2. A node runs one pass at a time. A request during a pass queues another, so the caller gets one that began after its request.
// 3. A lost key never passes for a missing one. A damaged record is discarded only if the range does not move, and every other home replica
//    has answered. One that may have forgotten the key does not count as an answer.
// 4. Even then, a client's record is discarded only if it is a foreign copy of a key that a home replica has, or if there are other home
//    replicas and all lack the key. Otherwise it stays damaged, and is reported as waiting or lost.
// 5. The end of a pass is saved before it is reported, unless the store takes no writes.

using OrleansKv.Coordination.Quorums;
using OrleansKv.Pinning;
using OrleansKv.Scrub;
using OrleansKv.Services.Transfer;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.States;

namespace OrleansKv.Services.Scrub;

/// <summary>Scrubs this node's store when its turn has come, and on request. A pass reads the log, and then repairs the damage.</summary>
internal sealed class ScrubGrain(
    Peers peers, ScrubProgress progress, DamageRepair repair, NodeStates states, TransferPace pace, AntiEntropyOptions options,
    ILogger<ScrubGrain> logger) : PinnedGrain, IScrubGrain
{
    /// <summary>A restart repeats at most so much of a pass.</summary>
    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan LongestLook = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RewritePause = TimeSpan.FromMilliseconds(100), LongestRewrite = TimeSpan.FromSeconds(30);

    private StateKeeper<ScrubState> _keeper = null!;
    private IGrainTimer? _timer;
    private bool _isWorking;
    private long _savedAt;

    private ScrubState State { get => progress.State; set => progress.State = value; }

    private DateTimeOffset Now => peers.Time.GetUtcNow();

    private TimeSpan Look => options.ScrubInterval / 16 is { Ticks: > 0 } part && part < LongestLook ? part : LongestLook;

    /// <summary>About a second of reading, so that a slow pass shows and keeps its progress too.</summary>
    private int StepBytes => (int)Math.Min(options.ScrubBytesPerSecond, 16 << 20);

    private bool IsDue
    {
        get
        {
            var nodes = peers.Ring.Snapshot.Nodes.Append(peers.Node).Distinct().Order(StringComparer.Ordinal).ToList();
            return State.IsDue(Now, options.ScrubInterval, nodes.IndexOf(peers.Node), nodes.Count);
        }
    }

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (progress.Log is null) return;
        _keeper = states.KeeperOf<ScrubState>(ScrubState.Name, this.GetGrainId());
        // A save that changes nothing reads the state, and lets the node start even if its store cannot be read now.
        await _keeper.SaveAsync(static stored => stored);
        State = _keeper.Stored is { Began: not null } kept ? kept : new ScrubState { Began = Now, Ended = Now };
        ScrubMetrics.Nodes.Add(peers.Node, progress);
        // The timer's token ends a pass when the node stops.
        var first = State is { Running: null, IsQueued: false } ? Look : TimeSpan.Zero;
        _timer = this.RegisterGrainTimer(WorkAsync, new GrainTimerCreationOptions(first, Look) { Interleave = true });
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        ScrubMetrics.Nodes.Remove(progress);
        return Task.CompletedTask;
    }

    public ValueTask StartAsync() => ValueTask.CompletedTask;

    public async ValueTask<ScrubStatus> RequestAsync()
    {
        if (progress.Log is not { } log) return progress.Status;
        if (State.Running is null) Begin(log);
        else State = State with { IsQueued = true };
        // Taken before the pass continues, because the caller learns from this status which pass to wait for.
        var status = progress.Status;
        if (!_isWorking) _timer!.Change(TimeSpan.Zero, Look);
        await SaveAsync();
        return status;
    }

    private void Begin(LogScrub log)
    {
        logger.ScrubBegan(peers.Node);
        var pass = new ScrubPass(log.NewestSegment, new ScrubPosition(0, 0), log.DamagedKeys);
        State = State with { Began = Now, Running = pass, IsQueued = false };
    }

    private async Task WorkAsync(CancellationToken stopping)
    {
        var log = progress.Log!;
        _isWorking = true;
        var failure = await Fallible.FailureOfAsync(async () =>
        {
            if (State.Running is null && (State.IsQueued || IsDue)) Begin(log);
            do
            {
                if (State.Running is not null) await RunAsync(log, stopping);
                if (!ReferenceEquals(State, _keeper.Stored)) await SaveAsync();
            }
            while (State.Running is not null);
        });
        _isWorking = false;
        if (failure is not null && !stopping.IsCancellationRequested) logger.ScrubHeldUp(peers.Node, failure);
    }

    private async Task RunAsync(LogScrub log, CancellationToken stopping)
    {
        var limit = pace.Limit(options.ScrubBytesPerSecond, options.MaxSlowdown);
        while (State.Running is { Next: { } next } pass)
        {
            var step = await log.StepAsync(next, pass.LastSegment, bytes => limit.SpendAsync(bytes, stopping), StepBytes);
            State = State with { Running = pass.After(step) };
            if (step.Damaged > 0 || peers.Time.GetElapsedTime(_savedAt) >= SaveInterval) await SaveAsync();
        }

        var (read, marked) = (State.Running!, log.DamagedKeys);
        var left = await repair.RunAsync(stopping);
        // So that a check of the files right after a pass finds them whole.
        for (var waited = TimeSpan.Zero; waited < LongestRewrite && log.IsRewriting; waited += RewritePause)
            await Task.Delay(RewritePause, peers.Time, stopping);

        // Reads may have found more meanwhile.
        var damaged = Math.Max(Math.Max(read.Damaged, marked), left.Waiting + left.Lost);
        var result = new ScrubResult(
            read.Bytes, damaged, damaged - left.Waiting - left.Lost, left.Waiting, left.Lost, read.Harmless, [.. left.LostKeys]);
        logger.ScrubEnded(peers.Node, result.Bytes, result.Damaged, result.Repaired);
        if (result.Lost > 0) logger.KeysLost(peers.Node, result.Lost);
        if (result.Waiting > 0) logger.RepairsWait(peers.Node, result.Waiting);
        // Saved before it is reported, so that a crash cannot undo a reported result.
        await _keeper.SaveAsync(_ => State.After(result, Now));
        State = State.After(result, Now);
        if (State.IsQueued) Begin(log);
    }

    /// <summary>A store that takes no writes, as on a full disk, is scrubbed all the same. The keeper reports that.</summary>
    private async Task SaveAsync()
    {
        _savedAt = peers.Time.GetTimestamp();
        await _keeper.SaveAsync(_ => State);
    }
}
