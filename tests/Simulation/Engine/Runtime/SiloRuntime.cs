using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;

namespace OrleansKv.Simulation.Engine;

/// <summary>One life of a silo: its activations, and the way of requests to and from them.</summary>
internal sealed class SiloRuntime : ILocalSiloDetails
{
    /// <summary>How often a request may be sent on, as by Orleans' default.</summary>
    private const int MaxForwardCount = 2;

    /// <summary>A fixed number of locks, so that the order of enumeration does not depend on the machine.</summary>
    private readonly ConcurrentDictionary<GrainId, GrainMailbox> _mailboxes = new(8, 1024);
    private readonly Lock _creation = new();
    private long _lastActivation;
    private volatile bool _isKilled;
    private volatile bool _takesNewActivations = true;
    private volatile bool _isClosed;

    public SiloRuntime(SimulatedCluster cluster, string name, IServiceProvider services)
    {
        (Cluster, Name, Services, Address) = (cluster, name, services, cluster.NewAddress(name));
        Clock = services.GetRequiredService<TimeProvider>();
        Executor = services.GetService<IExecutor>() ?? cluster.Executor;
        Log = services.GetRequiredService<ILogger<SiloRuntime>>();
        Outstanding = new OutstandingCalls(Clock, OnTimeout);
        GrainFactory = new GrainFactory(this);
        Scheduler = new TurnScheduler(this, null);
        Locator = new GrainLocator(this);
        Membership = new SiloMembership(this);
    }

    public SimulatedCluster Cluster { get; }

    public string Name { get; }

    public SiloAddress Address { get; }

    SiloAddress ILocalSiloDetails.SiloAddress => Address;

    public IServiceProvider Services { get; }

    public TimeProvider Clock { get; }

    public IExecutor Executor { get; }

    public ILogger Log { get; }

    public OutstandingCalls Outstanding { get; }

    public GrainFactory GrainFactory { get; }

    /// <summary>Runs the silo's own work.</summary>
    public TurnScheduler Scheduler { get; }

    /// <summary>The turns that its grains have had. Exact only if the executor has one thread.</summary>
    public long GrainTurns { get; set; }

    public GrainLocator Locator { get; }

    public SiloMembership Membership { get; }

    /// <summary>False once the silo has stopped or was killed.</summary>
    public bool IsRunning => !_isClosed;

    public bool TakesNewActivations => _takesNewActivations;

    /// <summary>Whether the silo was killed: nothing of it runs any more.</summary>
    public bool IsKilled => _isKilled;

    /// <summary>Numbers the silo's activations.</summary>
    public long NextActivation() => Interlocked.Increment(ref _lastActivation);

    /// <summary>Sends a call of this silo, made by a grain or from outside any.</summary>
    public void Send(GrainReference target, GrainRequest request, CancellationToken cancellationToken)
    {
        (request.Caller, request.Target, request.IsFromGrain, request.RequestContextData) = (this, target, Activation.Current is not null, RequestContext.Values);
        if (!request.Method.IsOneWay) Outstanding.Add(request);
        if (cancellationToken.CanBeCanceled)
        {
            request.Cancellation = new RequestCancellation(cancellationToken);
            request.Cancellation.Registration = cancellationToken.UnsafeRegister(static state => ((GrainRequest)state!).Caller!.OnCancelled((GrainRequest)state), request);
            if (request.IsClaimed) return;
        }

        if (_isClosed) request.Fail(new SiloUnavailableException($"The silo has stopped and makes no call of {request}."));
        else Route(request);
    }

    public void SendTo(SiloRuntime silo, GrainRequest request)
    {
        var isFirst = request.TargetSilo is null;
        request.TargetSilo = silo;
        // Either this sees that the caller cancelled, or the one who cancels sees where the request went.
        Interlocked.MemoryBarrier();
        if (isFirst && request is { Cancellation: not null, IsClaimed: true }) return;
        if (silo == this) Deliver(request);
        else Cluster.Transmit(this, silo, MessageKind.Request, request);
    }

    /// <summary>Takes a request that was sent to this silo, on a new activation if there is none.</summary>
    public void Deliver(GrainRequest request)
    {
        var target = request.Target!;
        while (true)
        {
            if (_mailboxes.TryGetValue(target.GrainId, out var mailbox))
            {
                if (mailbox.TryPost(request)) return;
                Remove(target.GrainId, mailbox);
            }

            if (!_takesNewActivations)
            {
                Forward(request, "The silo is shutting down.");
                return;
            }

            Create(request);
        }
    }

    /// <summary>Sends a request on that the activation here cannot take, within limits.</summary>
    public void Forward(GrainRequest request, string reason)
    {
        var id = request.Target!.GrainId;
        if (request.ForwardCount++ >= MaxForwardCount)
        {
            Reject(request, new OrleansMessageRejectionException($"{request} was sent on {request.ForwardCount - 1} times and is rejected: {reason}"));
            return;
        }

        Locator.Forget(id, this);
        request.Caller!.Locator.Forget(id, this);
        if (_takesNewActivations || !request.Target.Shared.GrainClass.IsStatelessWorker) Route(request);
        else Reject(request, new SiloUnavailableException($"Silo {Address} is shutting down and does not take {request}."));
    }

    public void Reject(GrainRequest request, Exception failure)
    {
        request.CalleeFailure = failure;
        Respond(request);
    }

    /// <summary>Brings the outcome of a request back to where it came from.</summary>
    public void Respond(GrainRequest request)
    {
        if (_isKilled || request.Method.IsOneWay) return;
        if (request.Caller == this) request.Complete();
        else Cluster.Transmit(this, request.Caller!, MessageKind.Response, request);
    }

    /// <summary>Word of a cancellation has come for a request that was sent here.</summary>
    public void DeliverCancellation(GrainRequest request)
    {
        var activation = request.Activation ?? _mailboxes.GetValueOrDefault(request.Target!.GrainId) as Activation;
        if (activation?.Silo == this) activation.Post(request.Cancellation!.Arrive);
        else Scheduler.Post(request.Cancellation!.Arrive);
    }

    public void Remove(GrainId id, GrainMailbox mailbox) => _mailboxes.TryRemove(KeyValuePair.Create(id, mailbox));

    /// <summary>Deactivates everything, with hooks, and takes nothing new.</summary>
    public Task DeactivateAllAsync(CancellationToken cancellationToken)
    {
        List<Activation> activations;
        lock (_creation)
        {
            _takesNewActivations = false;
            activations = [.. _mailboxes.Values.SelectMany(static mailbox => mailbox.Activations)];
        }

        foreach (var activation in activations) activation.Deactivate(new DeactivationReason(DeactivationReasonCode.ShuttingDown, "The silo is shutting down."));
        return Task.WhenAll(activations.Select(static activation => activation.Deactivated)).WaitAsync(cancellationToken);
    }

    /// <summary>The end of an orderly stop.</summary>
    public void Close()
    {
        _isClosed = true;
        Outstanding.FailAll(static _ => true, static request => new SiloUnavailableException($"The silo has stopped and does not wait for {request}."));
        Outstanding.Dispose();
    }

    /// <summary>The end at once: no turn, timer or continuation of this silo runs any more.</summary>
    public void Kill()
    {
        _takesNewActivations = false;
        _isKilled = true;
        Close();
    }

    /// <summary>A silo has become dead in this one's view: calls to it fail.</summary>
    public void OnSiloDead(SiloRuntime silo)
    {
        if (_isClosed) return;
        Outstanding.FailAll(request => request.TargetSilo == silo, request => new SiloUnavailableException($"The target silo {silo.Address} became unavailable for {request}."));
        Locator.OnSiloDead(silo);
    }

    private void Route(GrainRequest request)
    {
        var target = request.Target!;
        if (target.Shared.GrainClass.IsStatelessWorker || _mailboxes.ContainsKey(target.GrainId)) SendTo(this, request);
        else if (Locator.Find(target.GrainId) is { } silo) SendTo(silo, request);
        else Locator.Locate(request);
    }

    private void Create(GrainRequest request)
    {
        var (id, grainClass) = (request.Target!.GrainId, request.Target.Shared.GrainClass);
        lock (_creation)
        {
            if (!_takesNewActivations || _mailboxes.ContainsKey(id)) return;
            if (grainClass.IsStatelessWorker)
            {
                _mailboxes[id] = new StatelessWorkerPool(this, grainClass, id);
                return;
            }

            var activation = new Activation(this, grainClass, id, null);
            activation.Activate(request.RequestContextData);
            _mailboxes[id] = activation;
        }
    }

    private void OnCancelled(GrainRequest request)
    {
        if (request.Fail(new OperationCanceledException(request.Cancellation!.CallerToken)) && request.TargetSilo is { } target)
            Cluster.Transmit(this, target, MessageKind.Cancel, request);
    }

    private static void OnTimeout(GrainRequest request) =>
        request.Fail(new TimeoutException($"Response did not arrive on time in {request.Method.ResponseTimeout} for {request}."));
}
