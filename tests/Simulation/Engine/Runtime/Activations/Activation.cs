using Microsoft.Extensions.DependencyInjection;

namespace OrleansKv.Simulation.Engine;

/// <summary>
/// One activation of a grain: its life, its turns, its queue of requests and which of them may run together. Everything but the posting of work happens in the
/// activation's own turns and needs no lock.
/// </summary>
internal sealed class Activation : GrainMailbox, IGrainContext
{
    /// <summary>How long the grain's hooks may take, as by Orleans' defaults.</summary>
    private static readonly TimeSpan HookTime = TimeSpan.FromSeconds(30);

    private readonly TurnScheduler _scheduler;
    private readonly AsyncServiceScope _scope;
    private readonly StatelessWorkerPool? _pool;
    private readonly GrainClassInfo _class;
    private readonly GrainAddress _address;
    private readonly List<GrainRequest> _waiting = [];
    private readonly TaskCompletionSource _deactivated = new();
    private Grain? _grain;
    private DeactivationReason _reason;
    private int _running;
    private int _runningExclusive;
    private bool _isRunningWaiting;
    private bool _isFinishing;
    private volatile ActivationState _state;

    public Activation(SiloRuntime silo, GrainClassInfo grainClass, GrainId id, StatelessWorkerPool? pool) : base(silo)
    {
        (_class, _pool) = (grainClass, pool);
        _scheduler = new TurnScheduler(silo, this);
        _scope = silo.Services.CreateAsyncScope();
        _address = new GrainAddress(id, silo.NextActivation(), silo.Address);
    }

    /// <summary>The activation whose turn runs on this thread.</summary>
    public static Activation? Current => TurnScheduler.CurrentActivation;

    public GrainId GrainId => _address.GrainId;

    public IServiceProvider ActivationServices => _scope.ServiceProvider;

    public override IEnumerable<Activation> Activations => [this];

    /// <summary>The grain's timers, which end with it.</summary>
    public List<IGrainTimer> Timers { get; } = [];

    /// <summary>How many requests a pool has given to this worker that are not done.</summary>
    public int Pending { get; set; }

    /// <summary>Completes when the activation is over.</summary>
    public Task Deactivated => _deactivated.Task;

    public override bool TryPost(GrainRequest request)
    {
        if (_state == ActivationState.Invalid) return false;
        _scheduler.Post(() => Process(request));
        return true;
    }

    /// <summary>Queues work of the engine as a turn.</summary>
    public void Post(Action action) => _scheduler.Post(action);

    /// <summary>Starts the activation; called once, right after it was made.</summary>
    public void Activate(Dictionary<string, object>? requestContext) => _scheduler.Post(() => TurnScheduler.RunWith(requestContext, () => _ = ActivateAsync()));

    /// <summary>Ends the activation once its running requests are done.</summary>
    public void Deactivate(DeactivationReason reason) => _scheduler.Post(() =>
    {
        if (_state is ActivationState.Deactivating or ActivationState.Invalid) return;
        var wasValid = _state == ActivationState.Valid;
        (_reason, _state) = (reason, ActivationState.Deactivating);
        if (wasValid && _running == 0) _ = FinishAsync();
    });

    /// <summary>A request is done, at once or after awaits. Runs in a turn.</summary>
    public void OnRequestDone(GrainRequest request)
    {
        _running--;
        if (request.IsExclusive) _runningExclusive--;
        Answer(request);
        if (_state == ActivationState.Valid) RunWaiting();
        else if (_running == 0) _ = FinishAsync();
    }

    private void Process(GrainRequest request)
    {
        if (_state == ActivationState.Invalid) GiveUp(request);
        else if (_state == ActivationState.Valid && MayRun(request)) Run(request);
        else _waiting.Add(request);
    }

    private bool MayRun(GrainRequest request) => _class.IsReentrant || request.IsInterleaving || _runningExclusive == 0;

    private void Run(GrainRequest request)
    {
        // The caller of a cancelled or expired request is gone.
        if (request.Cancellation is { HasArrived: true } || request.HasTimedOut)
        {
            Release(request);
            return;
        }

        _running++;
        request.IsExclusive = !_class.IsReentrant && !request.IsInterleaving;
        if (request.IsExclusive) _runningExclusive++;
        request.Activation = this;
        // This may be on the stack of the request before it, whose values must neither be seen nor lost.
        TurnScheduler.RunWith(request.RequestContextData, () => request.Start(_grain!));
    }

    private void RunWaiting()
    {
        if (_isRunningWaiting) return;
        _isRunningWaiting = true;
        while (_state == ActivationState.Valid && _waiting.FindIndex(MayRun) is >= 0 and var next)
        {
            var request = _waiting[next];
            _waiting.RemoveAt(next);
            Run(request);
        }
        _isRunningWaiting = false;
    }

    /// <summary>A tick has no caller, and no pool gave it out.</summary>
    private void Release(GrainRequest request)
    {
        if (request.Caller is not null) _pool?.OnDone(this);
    }

    private void Answer(GrainRequest request)
    {
        Release(request);
        if (request.Caller is null) return;
        if (!request.Method.IsOneWay) Silo.Respond(request);
        else if (request.GetFailure() is { } failure) EngineLog.OneWayFailed(Silo.Log, failure, request.Method, GrainId);
    }

    /// <summary>The activation is over: what it could not run goes to the next activation, or fails as this one did.</summary>
    private void GiveUp(GrainRequest request)
    {
        if (_reason.Exception is { } failure)
        {
            request.CalleeFailure = failure;
            Answer(request);
            return;
        }

        Release(request);
        if (request.Caller is not null) Silo.Forward(request, _reason.Description);
    }

    private async Task ActivateAsync()
    {
        try
        {
            _grain = (Grain)_class.Create(ActivationServices, []);
            if (_pool is null && !await RegisterAsync())
            {
                await EndAsync();
                return;
            }

            using var timeout = new CancellationTokenSource(HookTime, Silo.Clock);
            await _grain.OnActivateAsync(timeout.Token).WaitAsync(timeout.Token);
        }
        catch (Exception exception)
        {
            EngineLog.ActivationFailed(Silo.Log, exception, GrainId);
            _reason = new DeactivationReason(DeactivationReasonCode.ActivationFailed, exception, "Activation failed.");
            _state = ActivationState.Deactivating;
            await UnregisterAsync();
            await EndAsync();
            return;
        }

        if (_state == ActivationState.Deactivating)
        {
            await FinishAsync();
            return;
        }

        _state = ActivationState.Valid;
        RunWaiting();
    }

    /// <summary>Registers the activation; false when the grain is active on another silo, which then takes the waiting requests.</summary>
    private async Task<bool> RegisterAsync()
    {
        GrainAddress? previous = null;
        while (true)
        {
            var registered = await _class.GetDirectory(Silo).Register(_address, previous) ?? throw new OrleansException($"The grain directory did not register {_address}.");
            if (_address.Matches(registered)) return true;
            if (registered.SiloAddress != Silo.Address && Silo.Membership.Find(registered.SiloAddress) is not null)
            {
                Silo.Locator.Remember(GrainId, registered.SiloAddress);
                _reason = new DeactivationReason(DeactivationReasonCode.DuplicateActivation, $"The grain is active on {registered.SiloAddress}.");
                _state = ActivationState.Deactivating;
                return false;
            }

            // An entry of an earlier activation here, or of a silo that is gone, stands for nothing.
            previous = registered;
        }
    }

    /// <summary>Ends an activation that was begun, with its hook.</summary>
    private async Task FinishAsync()
    {
        // Asked to end while it is activated, it hears of that from its activation, and from a timer's tick that ends meanwhile.
        if (_isFinishing) return;
        _isFinishing = true;
        foreach (var timer in Timers.ToArray()) timer.Dispose();
        using var timeout = new CancellationTokenSource(HookTime, Silo.Clock);
        await TryAsync(() => _grain!.OnDeactivateAsync(_reason, timeout.Token).WaitAsync(timeout.Token));
        await UnregisterAsync();
        await EndAsync();
    }

    private Task UnregisterAsync() => _pool is null ? TryAsync(() => _class.GetDirectory(Silo).Unregister(_address)) : Task.CompletedTask;

    private async Task EndAsync()
    {
        if (_pool is null) Silo.Remove(GrainId, this);
        else _pool.Remove(this);
        _state = ActivationState.Invalid;
        await TryAsync(async () =>
        {
            (_grain as IDisposable)?.Dispose();
            await _scope.DisposeAsync();
        });
        foreach (var request in _waiting) GiveUp(request);
        _waiting.Clear();
        Silo.Executor.Execute(new ActionWorkItem(_deactivated.SetResult));
    }

    /// <summary>A step of deactivation that fails must not keep the others from being done.</summary>
    private async Task TryAsync(Func<Task> step)
    {
        try
        {
            await step();
        }
        catch (Exception exception)
        {
            EngineLog.DeactivationStepFailed(Silo.Log, exception, GrainId);
        }
    }
}
