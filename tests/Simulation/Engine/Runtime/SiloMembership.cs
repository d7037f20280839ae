namespace OrleansKv.Simulation.Engine;

/// <summary>The latest known life of a node, and whether it is known to have ended.</summary>
internal sealed record MembershipRow(SiloRuntime Silo, bool IsStopped = false);

/// <summary>
/// One silo's own view of the membership. Rows spread over the network. A silo is dead in the view when a later life of its node, its
/// orderly stop or its removal is known, and never because it is silent.
/// </summary>
internal sealed class SiloMembership(SiloRuntime silo) : IClusterMembershipService
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Random _random = new(silo.Address.Generation);
    private volatile ImmutableSortedDictionary<string, MembershipRow> _peers =
        ImmutableSortedDictionary.Create<string, MembershipRow>(StringComparer.Ordinal);

    public ClusterMembershipSnapshot CurrentSnapshot { get; private set; } = new(ImmutableDictionary<SiloAddress, ClusterMember>.Empty);

    /// <summary>The silo's own status.</summary>
    public SiloStatus Status { get; private set; } = SiloStatus.Joining;

    /// <summary>The rows as of now, the silo's own among them.</summary>
    public IEnumerable<MembershipRow> Rows => _peers.Values.Append(new MembershipRow(silo, Status == SiloStatus.Dead));

    /// <summary>The silo at an address; null if it is unknown or dead in this view.</summary>
    public SiloRuntime? Find(SiloAddress address) => Rows.FirstOrDefault(row => !row.IsStopped && row.Silo.Address.Equals(address))?.Silo;

    public bool IsDead(SiloRuntime other) =>
        other != silo && (!_peers.TryGetValue(other.Name, out var row) || row.IsStopped || row.Silo != other);

    /// <summary>Makes the silo active and exchanges rows with all machines. Completes when they have answered, or had their time.</summary>
    public Task StartAsync()
    {
        SetStatus(SiloStatus.Active);
        var (started, open) = (new TaskCompletionSource(), 1);
        foreach (var seed in silo.Cluster.Machines.Where(name => name != silo.Name))
        {
            Interlocked.Increment(ref open);
            Exchange(seed, Answered);
        }

        Answered();
        EngineTimer.RunAfter(silo.Clock, Interval, Tick);
        return started.Task;

        void Answered()
        {
            if (Interlocked.Decrement(ref open) == 0) started.TrySetResult();
        }

        void Tick()
        {
            if (!silo.IsRunning) return;
            if (_peers is { IsEmpty: false } peers) Exchange(peers.Keys.ElementAt(_random.Next(peers.Count)));
            EngineTimer.RunAfter(silo.Clock, Interval, Tick);
            started.TrySetResult();
        }
    }

    /// <summary>Tells all known nodes that the silo has stopped in order.</summary>
    public void Stop()
    {
        SetStatus(SiloStatus.Dead);
        foreach (var peer in _peers.Keys) Exchange(peer);
    }

    /// <summary>Notes that a node was removed from the ring.</summary>
    public void Remove(string node)
    {
        if (_peers.TryGetValue(node, out var row)) Learn([row with { IsStopped = true }]);
    }

    public void SetStatus(SiloStatus status)
    {
        lock (_gate)
        {
            Status = status;
            Publish();
        }
    }

    public void Learn(IEnumerable<MembershipRow> rows)
    {
        lock (_gate)
        {
            foreach (var row in rows.Where(row => row.Silo.Name != silo.Name))
            {
                if (_peers.TryGetValue(row.Silo.Name, out var known) && Rank(row) <= Rank(known)) continue;
                _peers = _peers.SetItem(row.Silo.Name, row);
                Publish();
                if (known is { IsStopped: false }) silo.Scheduler.Post(() => silo.OnSiloDead(known.Silo));
            }
        }

        static int Rank(MembershipRow row) => (row.Silo.Address.Generation * 2) + (row.IsStopped ? 1 : 0);
    }

    private void Publish() => CurrentSnapshot = new ClusterMembershipSnapshot(Rows
        .Select(row => new ClusterMember(
            row.Silo.Address, row.Silo == silo ? Status : row.IsStopped ? SiloStatus.Dead : SiloStatus.Active, row.Silo.Name))
        .ToImmutableDictionary(static member => member.SiloAddress));

    private void Exchange(string node, Action? answered = null)
    {
        var (rows, peer) = (Rows, silo.Cluster.LatestOf(node));
        if (silo.IsKilled) return;
        silo.Cluster.Carry(silo, peer, MessageKind.Addresses, () =>
        {
            // A machine on which no silo is active refuses the connection.
            var listens = peer.IsRunning && peer.Membership.Status != SiloStatus.Joining;
            if (listens) peer.Membership.Learn(rows);
            var answer = listens ? peer.Membership.Rows : [];
            silo.Cluster.Carry(peer, silo, MessageKind.Addresses, () =>
            {
                if (!silo.IsRunning) return;
                Learn(answer);
                answered?.Invoke();
            });
        });
    }
}
