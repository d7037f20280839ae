namespace OrleansKv.Simulation.Engine;

/// <summary>A cluster of silos in one process: their membership, and the network between them. Hosts that share one object form one cluster.</summary>
public sealed class SimulatedCluster : IClusterMembershipService
{
    private const int FirstPort = 11_111;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _ports = [];
    private readonly SimulatedClusterOptions _options;
    private ImmutableDictionary<SiloAddress, SiloRuntime> _silos = ImmutableDictionary<SiloAddress, SiloRuntime>.Empty;
    private volatile ClusterMembershipSnapshot _membership = new(ImmutableDictionary<SiloAddress, ClusterMember>.Empty);
    private int _lastGeneration;

    /// <summary>A cluster without silos.</summary>
    public SimulatedCluster(SimulatedClusterOptions? options = null)
    {
        _options = options ?? new SimulatedClusterOptions();
    }

    /// <summary>The cluster's membership, which all silos know at once.</summary>
    public ClusterMembershipSnapshot CurrentSnapshot => _membership;

    internal IExecutor Executor => _options.Executor;

    /// <summary>The silos that take grains and calls, the oldest first.</summary>
    internal IEnumerable<SiloRuntime> ActiveSilos =>
        _silos.Values.Where(silo => _membership.Members[silo.Address].Status == SiloStatus.Active).OrderBy(static silo => silo.Address.Generation);

    /// <summary>Kills the live silo of that name, as a crash would: its work is lost and no hook of it runs. Its host's stop does no more harm or good.</summary>
    /// <exception cref="ArgumentException">No live silo has that name.</exception>
    public void Kill(string siloName)
    {
        var silo = FindLive(siloName) ?? throw new ArgumentException($"No live silo is named '{siloName}'.", nameof(siloName));
        if (silo.IsKilled) return;
        silo.Kill();
        if (_options.DeathDetectionDelay > TimeSpan.Zero) EngineTimer.RunAfter(_options.Clock, _options.DeathDetectionDelay, () => DeclareDead(silo));
        else DeclareDead(silo);
    }

    /// <summary>The address of a silo's next life: under one name they have one port, and the latest has the highest generation.</summary>
    internal SiloAddress NewAddress(string name)
    {
        lock (_gate)
        {
            if (!_ports.TryGetValue(name, out var port)) _ports[name] = port = FirstPort + _ports.Count;
            return new SiloAddress(port, ++_lastGeneration);
        }
    }

    internal void Join(SiloRuntime silo)
    {
        if (FindLive(silo.Name) is { } earlier)
        {
            if (!earlier.IsKilled) throw new OrleansConfigurationException($"A live silo of this cluster is named '{silo.Name}' already.");
            DeclareDead(earlier);
        }

        SetStatus(silo, SiloStatus.Joining);
    }

    internal void SetStatus(SiloRuntime silo, SiloStatus status)
    {
        lock (_gate)
        {
            var members = _membership.Members;
            if (members.TryGetValue(silo.Address, out var member) && member.Status == SiloStatus.Dead) return;
            if (status == SiloStatus.Dead)
            {
                // Of each silo only the last dead life is kept: a later one shows that the earlier ones are dead.
                members = members.RemoveRange(members.Values.Where(other => other.Status == SiloStatus.Dead && other.Name == silo.Name).Select(static other => other.SiloAddress));
            }

            _silos = status == SiloStatus.Dead ? _silos.Remove(silo.Address) : _silos.SetItem(silo.Address, silo);
            _membership = new ClusterMembershipSnapshot(members.SetItem(silo.Address, new ClusterMember(silo.Address, status, silo.Name)));
        }
    }

    /// <summary>Writes a silo's death into the membership and tells the others.</summary>
    internal void DeclareDead(SiloRuntime silo)
    {
        lock (_gate)
        {
            if (IsDead(silo.Address)) return;
            SetStatus(silo, SiloStatus.Dead);
        }

        foreach (var other in _silos.Values.OrderBy(static other => other.Address.Generation)) other.Scheduler.Post(() => other.OnSiloDead(silo));
    }

    internal SiloRuntime? Find(SiloAddress address) => _silos.GetValueOrDefault(address);

    internal bool IsDead(SiloAddress address) => !_silos.ContainsKey(address);

    /// <summary>Carries a message from one silo to another, if the network does.</summary>
    internal void Transmit(SiloRuntime source, SiloRuntime target, MessageKind kind, GrainRequest request)
    {
        if (source.IsKilled) return;
        var delay = source == target || _options.Network is not { } network ? TimeSpan.Zero : network.Route(source.Name, target.Name, kind);
        if (delay > TimeSpan.Zero) EngineTimer.RunAfter(target.Clock, delay.Value, () => Arrive(target, kind, request));
        else if (delay is not null) Arrive(target, kind, request);
    }

    private void Arrive(SiloRuntime target, MessageKind kind, GrainRequest request)
    {
        if (kind == MessageKind.Request && IsDead(target.Address))
        {
            request.Fail(new SiloUnavailableException($"The target silo {target.Address} is known to be dead."));
        }
        else if (!target.IsKilled)
        {
            switch (kind)
            {
                case MessageKind.Request:
                    target.Deliver(request);
                    break;
                case MessageKind.Response:
                    request.Complete();
                    break;
                case MessageKind.Cancel:
                    target.DeliverCancellation(request);
                    break;
            }
        }
    }

    private SiloRuntime? FindLive(string name) => _silos.Values.FirstOrDefault(silo => silo.Name == name);
}
