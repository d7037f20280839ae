using OrleansKv.Admission.Memory;
using OrleansKv.Admission.Queue;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Roles;
using OrleansKv.Pinning;
using OrleansKv.Storage;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Health;

/// <summary>Probes the node's neighbors, feeds the node's <see cref="Diagnosis"/>, and acts on it. It never waits for the disk.</summary>
internal sealed class CheckupGrain(
    HealthOptions options, Peers peers, Resignation resignation, WorkUnderWay requests, INodeStore store, NodeStates states,
    IProcessorTime processor, AdmissionControl admission, ILogger<CheckupGrain> logger)
    : PinnedGrain, ICheckupGrain
{
    /// <summary>With fewer, a tenth of lost packets would go unnoticed for many seconds. An idle cluster makes do with one.</summary>
    private const int ProbesInAHurry = 20;

    /// <summary>A hurry lasts for so many periods after its last reason.</summary>
    private const int HurryPeriods = 5;

    private const int MaxOpenProbes = 12;

    private static readonly TimeSpan LongestDrain = TimeSpan.FromSeconds(12), LongestSave = TimeSpan.FromSeconds(2);

    private readonly Diagnosis _diagnosis = new(options);
    private readonly Neighbors _neighbors = new(peers.Node, options.NetworkMargin);
    private readonly OwnVitals _vitals = new(store.Meter, processor, peers.Time);
    private readonly RoleHandover _roles = new(peers, logger);
    private readonly StateKeeper<CheckupState> _keeper = states.KeeperOf<CheckupState>("checkups", GrainId.Create("checkups", peers.Node));
    private readonly long _started = peers.Time.GetTimestamp();
    private IGrainTimer? _timer;
    private Task _saving = Task.CompletedTask;
    private Task _reading = Task.CompletedTask;
    private TimeSpan _tickDue;
    private TimeSpan _ownHurryUntil;
    private TimeSpan _hurryUntil;
    private TimeSpan _diskProbeDue;
    private long _requests;

    /// <summary>Null until the stored state is read.</summary>
    private bool? _isDrained;

    private TimeSpan Now => peers.Time.GetElapsedTime(_started);

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        // Before the node reports ready, so that a drained one gets no roles for a moment.
        await SaveAsync(isProbe: false);
        _ = TellAsync();
        _tickDue = Now + options.Period;
        _timer = this.RegisterGrainTimer(TickAsync, new GrainTimerCreationOptions(options.Period, options.Period) { Interleave = true });
    }

    public ValueTask StartAsync() => ValueTask.CompletedTask;

    public ValueTask<Vitals> CheckAsync(Checkup checkup)
    {
        // A node that starts compiles its code. On a busy machine, that stalls it for longer than any margin.
        if (options.Enabled && !resignation.IsStarting) _diagnosis.Hear(checkup.From, checkup.Findings);
        if (checkup.IsHurried) _hurryUntil = Now + (options.Period * HurryPeriods);
        if (checkup.WantsDisk) ProbeDisk();
        return new(_vitals.Show() with { Backlog = store.Meter?.Backlog ?? default, Flows = admission.Tell() });
    }

    public async ValueTask<bool> HearAsync(MemberRecord record)
    {
        await GrainFactory.GetGrain<IGossipNewsGrain>(peers.Node).HearAsync(record);
        if (record.Facts.Condition is { Handover: 0 }) await resignation.AwaitEntrustedAsync(record.Node);
        return true;
    }

    public async ValueTask<DrainOutcome> SetDrainedAsync(bool isDrained)
    {
        _isDrained = isDrained;
        var (telling, saving) = (TellAsync(), _saving.IsCompleted ? _saving = SaveAsync(isProbe: false) : _saving);
        if (!await Waits.EndsWithinAsync(telling, LongestDrain, peers.Time) || !await telling) return DrainOutcome.NotConfirmed;
        await Waits.EndsWithinAsync(saving, LongestSave, peers.Time);
        return IsStored && saving.IsCompleted ? DrainOutcome.Done : DrainOutcome.NotStored;
    }

    private bool IsStored => !_keeper.HasFailed && _keeper.Stored?.IsDrained == _isDrained;

    private Task<bool> TellAsync() => _roles.SetAsync(_diagnosis.Cause, _diagnosis.Figures, _isDrained == true);

    private Task TickAsync()
    {
        _vitals.NotePause(Now - _tickDue);
        if (requests.Ended + requests.Pieces is var count && count != _requests) (_requests, _ownHurryUntil) = (count, HurryEnd());
        if (_vitals.PeriodAge >= options.Period * (1 - (0.5 / ProbesInAHurry))) EndPeriod();
        if (_neighbors.Next() is { Open: < MaxOpenProbes } neighbor && IsProbed(neighbor.Node)) _ = ProbeAsync(neighbor);
        TellAdmission();
        var pause = Now < _ownHurryUntil || Now < _hurryUntil ? options.Period / ProbesInAHurry : options.Period;
        _tickDue = Now + pause;
        _timer!.Change(pause, options.Period);
        return Task.CompletedTask;
    }

    /// <summary>Load that enters here also queues at the replicas. A sick one is no reason to let less in: quorums do without it.</summary>
    private void TellAdmission()
    {
        var delay = store.Meter?.Backlog ?? default;
        foreach (var neighbor in _neighbors.All)
            if (neighbor.Delay > delay && peers.ConditionOf(neighbor.Node) is not { Cause: not Ailment.None }) delay = neighbor.Delay;
        admission.NoteDelay(delay);
        peers.CallsTo(peers.Node).DiskLatency = store.Meter?.Writes.Latency ?? _vitals.Latest.Write;
    }

    private TimeSpan HurryEnd() => Now + (options.Period * HurryPeriods);

    private bool IsProbed(string node) =>
        peers.HasGossiped(node) && peers.StandingOf(node) < Standing.Silent && !peers.Nodes.Resigned.IsStopping(node);

    private void EndPeriod()
    {
        var own = _vitals.EndPeriod();
        if (options.Enabled && !peers.Nodes.Resigned.IsStopping(peers.Node))
        {
            foreach (var former in _neighbors.All) peers.CallsTo(former.Node).IsSlow = false;
            _neighbors.Follow(peers.Nodes.Names.Where(IsProbed));
            foreach (var neighbor in _neighbors.All) peers.CallsTo(neighbor.Node).IsSlow = _neighbors.IsSlow(neighbor);
            Vitals[] others = [.. _neighbors.All.Select(static neighbor => neighbor.Vitals).OfType<Vitals>()];
            _diagnosis.EndPeriod(Now, own, others, _vitals.WasCompiling);
        }

        if (_diagnosis.WantsDisk)
        {
            _ownHurryUntil = HurryEnd();
            ProbeDisk();
        }

        if (_saving.IsCompleted && !IsStored) _saving = SaveAsync(isProbe: false);
        _ = TellAsync();
    }

    private async Task ProbeAsync(Neighbor neighbor)
    {
        var checkup = new Checkup(peers.Node, _neighbors.TakeFindings(neighbor), Now < _ownHurryUntil, _diagnosis.WantsDisk);
        var began = Now;
        neighbor.Open++;
        try
        {
            var vitals = await GrainFactory.GetGrain<ICheckupGrain>(neighbor.Node).CheckAsync(checkup);
            (neighbor.Vitals, peers.CallsTo(neighbor.Node).DiskLatency) = (vitals, vitals.Write);
            admission.Hear(vitals.Flows);
            neighbor.Record(Now - began);
            if (Now - began > options.NetworkMargin && _neighbors.IsSuspicious(neighbor, Now - began)) _ownHurryUntil = HurryEnd();
        }
        catch (Exception exception)
        {
            // A node that does not answer at all is the failure detector's matter.
            neighbor.Vitals = null;
            logger.CheckupFailed(neighbor.Node, exception.Reason());
        }

        neighbor.Open--;
    }

    /// <summary>Gives an idle disk one write and one read in each period, so that it has figures.</summary>
    private void ProbeDisk()
    {
        if (store.Meter is not { } meter || Now < _diskProbeDue) return;
        _diskProbeDue = Now + (options.Period / 2);
        if (_saving.IsCompleted && meter.Writes.Latency is null) _saving = SaveAsync(isProbe: true);
        if (_reading.IsCompleted && meter.Reads.Latency is null) _reading = ReadAsync();

        async Task ReadAsync()
        {
            try
            {
                await meter.ProbeReadAsync();
            }
            catch (Exception exception)
            {
                // Only its time counts. Damage is the scrub's matter.
                logger.CheckupFailed(peers.Node, exception.Reason());
            }
        }
    }

    /// <summary>Also reads the stored state, the first time. It goes on until the last change is stored, or the store fails.</summary>
    private async Task SaveAsync(bool isProbe)
    {
        while (await _keeper.SaveAsync(Change) && !IsStored) isProbe = false;

        CheckupState Change(CheckupState stored) => (_isDrained ??= stored.IsDrained) == stored.IsDrained && !isProbe
            ? stored
            : new() { IsDrained = _isDrained.Value, Writes = stored.Writes + 1 };
    }
}

/// <summary>What a node keeps of its checkups.</summary>
internal sealed record CheckupState
{
    public bool IsDrained { get; init; }

    /// <summary>Makes each probe of the disk a real write.</summary>
    public long Writes { get; init; }
}
