using OrleansKv.Hosting;
using OrleansKv.Services.Replication;
using OrleansKv.Simulation.Engine;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Runs;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.World;

/// <summary>Everything that a run simulates: time, machines, network, the cluster on them, and the record of what happened.</summary>
internal sealed class SimulatedWorld
{
    /// <summary>The cluster's name, by which contexts are signed.</summary>
    public const string ClusterName = "simulation";

    /// <summary>No access to a disk that has been healed takes longer.</summary>
    private static readonly TimeSpan DiskPatience = TimeSpan.FromSeconds(5);

    /// <summary>About so long gossip takes to tell all nodes who is up.</summary>
    private static readonly TimeSpan GossipTime = TimeSpan.FromSeconds(5);

    private readonly Random _readTimes;

    /// <remarks><paramref name="beside"/>: another cluster, whose time and thread this one shares.</remarks>
    public SimulatedWorld(SimulationPlan plan, Action<string>? sink, SimulatedWorld? beside = null)
    {
        Plan = plan;
        NodeOptions = plan.NodeOptions;
        Sizes.AreShipped = plan.HasDefaults;
        _readTimes = Randomness.Stream(plan.Seed, "read times");
        Trace = beside?.Trace ?? new Trace(sink);
        Loop = beside?.Loop ?? new EventLoop(Randomness.Stream(plan.Seed, "schedule"), Trace);
        Outside = beside?.Outside ?? new SimulatedProcess(Loop, "outside");
        Clock = new ProcessClock(Loop, Outside, new MachineClock(Loop));
        Network = new SimulatedNetwork(Loop, Randomness.Stream(plan.Seed, "network"));
        Cluster = new SimulatedCluster(new SimulatedClusterOptions
        {
            Executor = Outside,
            Network = Network,
            Clock = Clock,
        });
        History = new History(plan);
        Nodes = [.. plan.NodeOptions.Members.Concat(plan.Spares).Select(member => new SimulatedNode(this, member.Node))];
    }

    public SimulationPlan Plan { get; }

    /// <summary>The settings with which nodes start from now on.</summary>
    public KvNodeOptions NodeOptions { get; set; }

    /// <summary>Whether the history gets all that the stores do. The checks need that; a count of allocations must not have it.</summary>
    public bool RecordsStores { get; init; } = true;

    public Trace Trace { get; }

    public EventLoop Loop { get; }

    /// <summary>Where clients, faults and the run itself live: never paused, never killed.</summary>
    public SimulatedProcess Outside { get; }

    /// <summary>The true time.</summary>
    public TimeProvider Clock { get; }

    public TimeSpan Now => Loop.Now;

    public SimulatedNetwork Network { get; }

    public SimulatedCluster Cluster { get; }

    /// <summary>Makes a node's way to other clusters from its clock; null where there are none.</summary>
    public Func<TimeProvider, ILinkTransport>? Links { get; set; }

    /// <summary>The newest ring that any node goes by.</summary>
    public RingSnapshot Ring => History.Rings[^1].Ring;

    public ImmutableArray<SimulatedNode> Nodes { get; }

    public History History { get; }

    /// <summary>What a replica takes to read, check and send so many bytes of values: at random, and nothing once the faults are over.</summary>
    public TimeSpan NextReadTime(long bytes) =>
        Plan.ValueBytesPerSecond is { } rate && bytes > 0 && !IsSafetyOver ? _readTimes.Exponential(TimeSpan.FromSeconds((double)bytes / rate)) : TimeSpan.Zero;

    public SimulatedNode Node(string name) => Nodes.First(node => node.Name == name);

    /// <summary>The nodes that keep a key, in preference order.</summary>
    public IEnumerable<SimulatedNode> HomesOf(ObjectKey key, int n) => History.HomesOf(key, n).Select(Node);

    /// <summary>When the safety phase ends.</summary>
    public TimeSpan SafetyEnd { get; private set; } = TimeSpan.MaxValue;

    public bool IsSafetyOver => Now >= SafetyEnd;

    /// <summary>Begins the safety phase: the network is from now on as bad as the plan says.</summary>
    public void Start()
    {
        SafetyEnd = Now + Plan.SafetyTime;
        // A timer for the end itself: the phase ends then, even if nothing else happens.
        _ = DelayAsync(Plan.SafetyTime);
    }

    /// <summary>Ends what the network and the disks suffer from.</summary>
    public void Heal()
    {
        Network.Heal();
        foreach (var node in Nodes) node.Disk.Heal();
        Trace.Add(Now, "heal", "world");
    }

    /// <summary>Brings up every node that shall live.</summary>
    public async Task RestoreAsync()
    {
        if (Plan.VictimStaysDead)
        {
            History.DeadNode = Plan.Victim;
            Node(Plan.Victim).Kill(Plan.IsDeadHostGone);
        }
        var living = Nodes.Where(node => node.Name != History.DeadNode).ToList();
        do
        {
            foreach (var failed in living.Where(static node => node.HasFailed)) failed.Kill();
            await Task.WhenAll(living.Select(static node => node.EnsureRunningAsync()));
            // Until every node knows of the others, and what was asked of a slow disk has come back, the last failures with it.
            await DelayAsync(GossipTime + DiskPatience);
        }
        while (living.Exists(static node => node.HasFailed));
    }

    /// <summary>Whether a bucket's N is rising, by the newest ring and the newest catalog of a running node.</summary>
    public bool IsRaising => Ring.State.Raise is not null || Nodes.Where(static node => node.IsUp)
        .Select(static node => node.Service<NodeCatalog>().State).MaxBy(static catalog => catalog.Version)
        ?.Buckets.Values.Any(static bucket => bucket.Raise is not null) == true;

    /// <summary>
    /// Waits until no key range moves, on any node that lives. What the dead node has a part in does not come to its end without it: so it is given up for dead, as an operator would.
    /// </summary>
    public async Task SettleRingAsync()
    {
        while (Plan.Spares.Length > 0 || Plan.FirstN is not null || IsRaising)
        {
            var living = Nodes.Where(static node => node.IsUp).ToList();
            // A bucket with fewer than three replicas has no quorum without the dead node.
            var isStuck = Ring.State.IsChanging() || IsRaising || Plan.FirstN is not null;
            if (History.DeadNode is { } dead && Ring.Contains(dead) && !Ring.IsRemoved(dead) && isStuck) await RemoveAsync(living[0], dead);
            else if (!Ring.State.IsChanging() && !IsRaising
                && living.All(node => node.Service<CurrentRing>().Snapshot.Version == Ring.Version)) return;
            await DelayAsync(TimeSpan.FromMilliseconds(500));
        }
    }

    private static async Task RemoveAsync(SimulatedNode by, string dead)
    {
        try
        {
            await by.Process!.Run(async () =>
            {
                var plans = by.Plans;
                if ((await plans.StageAsync([new RingChange(RingChangeKind.Remove, dead)])).Plans is not [var staged]) return;
                // Buckets with W = 1 put every removal at risk.
                await plans.AsReference<IRecoveryGrain>().CommitAtRiskAsync(staged.Plan.Id, [dead]);
            });
        }
        catch (TimeoutException)
        {
            // It is tried again.
        }
    }

    /// <summary>Writes into the history what every living node believes of the others.</summary>
    public void RecordBeliefs()
    {
        History.Beliefs.Clear();
        foreach (var node in Nodes.Where(static node => node.IsUp))
        {
            foreach (var member in node.Service<IMemberStates>().Current.Members)
                History.Beliefs.Add((node.Name, member.Record.Node, member.Status));
        }
    }

    /// <summary>Writes into the history how wrong clocks have been.</summary>
    public void RecordClocks()
    {
        var (behind, ahead) = (Nodes.Max(static node => node.Clock.Behind), Nodes.Max(static node => node.Clock.Ahead));
        History.NoteClocks(behind, ahead);
        if (!History.TimeMayBeUnknown)
            History.ClocksMayErr = (behind > ahead ? behind : ahead) + Nodes.Max(static node => node.Clock.Drift);
    }

    public Task DelayAsync(TimeSpan time) => Clock.DelayAsync(time);
}
