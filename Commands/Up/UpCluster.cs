using System.Collections.Concurrent;
using System.Reflection;
using Orleans.Configuration;
using Orleans.Messaging;
using OrleansKv.Admission.Queue;
using OrleansKv.Commands.Processes;
using OrleansKv.Configuration;
using OrleansKv.Hosting;
using OrleansKv.Node.Hosting;
using OrleansKv.Node.Seeds;
using OrleansKv.Node.Stores;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Seeds;
using OrleansKv.Services.Traffic;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Commands.Up;

/// <summary>Several nodes on this machine, which can be killed and started again one by one. They are all in this process, or each in one of its own, so that it can be paused and cut off.</summary>
internal sealed partial class UpCluster : IAsyncDisposable
{
    /// <summary>The cluster's name, and its Orleans cluster and service id.</summary>
    public const string ClusterName = "orleanskv";

    private readonly KvNodeOptions _options;
    private readonly StoreSettings _store;
    private readonly ILoggerFactory _logs = LoggerFactory.Create(UpLogging.Configure);
    private readonly Supervisor _supervisor;
    private readonly MemoryLinks _links = new();
    private readonly SemaphoreSlim _changes = new(1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly string _run = Guid.NewGuid().ToString("N");
    private ImmutableArray<UpNode> _nodes;

    /// <summary>Prepares a cluster; nothing is started yet.</summary>
    /// <param name="options">The nodes' settings.</param>
    /// <param name="store">Where they keep their data.</param>
    /// <param name="hasFaults">Whether nodes can be paused, cut off and wiped.</param>
    /// <param name="later">Nodes beside those that the cluster began with.</param>
    /// <param name="redisPort">The first port that <see cref="UseRedis"/> will need.</param>
    public UpCluster(
        KvNodeOptions options, StoreSettings store, bool hasFaults = false, ImmutableArray<RingMember> later = default, int redisPort = 0)
    {
        _options = options;
        _store = store;
        HasFaults = hasFaults;
        Admission = ProcessAdmission.Create("(all)", options.Coordination, TimeProvider.System);
        var logger = _logs.CreateLogger<UpCluster>();
        _supervisor = new Supervisor(TimeSpan.FromMinutes(1), (name, reason, delay) =>
        {
            if (delay is null) logger.NodeEnded(name, reason);
            else logger.NodeStartsAgain(name, reason, delay.Value.TotalSeconds);
        });
        var joining = later.IsDefault ? [] : later;
        var ports = NodePorts.Find(options.Members.Length + joining.Length, redisPort);
        _nodes =
        [
            .. options.Members.Select((member, index) => new UpNode(member.Node, ports[index], null)),
            .. joining.Select((member, index) => new UpNode(member.Node, ports[options.Members.Length + index], member)),
        ];
    }

    /// <summary>What the nodes run on, for people.</summary>
    public string Engine =>
        $"Microsoft Orleans {typeof(Grain).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split(" ")[0].TrimEnd('.')}, {(HasFaults ? "a process for each node" : "all nodes in this process")}";

    /// <summary>One for the front door and all nodes in this process, which share its processors.</summary>
    public AdmissionControl Admission { get; }

    /// <summary>The names of the nodes, running or not.</summary>
    public ImmutableArray<string> Nodes => [.. _nodes.Select(node => node.Name)];

    public ImmutableArray<string> Running => [.. _nodes.Where(static node => node.IsRunning).Select(node => node.Name)];

    /// <summary>The Redis listeners of the running nodes.</summary>
    public UpRedis[] Redis => [.. _nodes.Where(static node => node.IsRunning).Select(static node => node.Redis).OfType<UpRedis>()];

    /// <summary>Members of equal weight, <c>node-1</c> and so on, each in a zone of its own.</summary>
    public static ImmutableArray<RingMember> Members(int nodes) =>
        [.. Enumerable.Range(1, nodes).Select(i => new RingMember($"node-{i}", 1, $"zone-{i}"))];

    public static RunSeeds SeedsOf(IEnumerable<NodePorts> nodes, string run) =>
        new([.. nodes.Select(static ports => new Seed("127.0.0.1", ports.Silo))], run);

    /// <summary>Gives each node a Redis listener, at ports in a row. Goes before the start.</summary>
    /// <exception cref="IOException">A port is taken.</exception>
    public void UseRedis(UpRedis first)
    {
        for (var i = 0; i < _nodes.Length; i++) (_nodes[i].Redis = first.After(i)).CheckPort();
    }

    /// <summary>Starts every node that was not removed.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        _removed = _store.Removed;
        NoteNodes();
        var removed = new ConcurrentBag<RemovedNode>();
        // Processes spend their start on compiling. More of them than there are cores would only keep each other from answering.
        var atOnce = new ParallelOptions { MaxDegreeOfParallelism = HasFaults ? Environment.ProcessorCount : 1, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(_nodes.Where(node => _removed.All(known => known.Node != node.Name)), atOnce, async (node, cancellation) =>
        {
            if (await TryStartAsync(node, cancellation) is { } known) removed.Add(known);
        });
        await LeaveOutRemovedAsync(removed);
        foreach (var node in _nodes) node.IsEntry = node.IsRunning;
    }

    /// <summary>The first node of this process, from a place on and then from the beginning, through which client requests enter; null when there is none.</summary>
    public LocalNode? EntryFrom(uint place)
    {
        var nodes = _nodes;
        for (var i = 0; i < nodes.Length; i++)
            if (nodes[(int)((place + (uint)i) % (uint)nodes.Length)] is { IsEntry: true, Running: LocalNode node }) return node;
        return null;
    }

    /// <summary>The place of the node of a key's first home replica, which reads and mints without a call to another node.</summary>
    public uint PlaceOf(ObjectKey key)
    {
        // Nodes hear of a new ring one after the other: what the first one knows is new enough to choose by.
        if (EntryFrom(0)?.Ring.Snapshot is not { } ring) return 0;
        var home = ring.LayoutOf(KeySpace.RangeOf(KeySpace.PositionOf(key.Bucket, key.Key), ring.KeyRanges)).ReadList[0];
        var nodes = _nodes;
        for (var i = 0; i < nodes.Length; i++)
            if (nodes[i].Name == home) return (uint)i;
        return 0;
    }

    public void Connect(IClientBuilder client)
    {
        client.Configure<ClusterOptions>(static cluster => (cluster.ClusterId, cluster.ServiceId) = (ClusterName, ClusterName));
        client.Configure<GatewayOptions>(static options => options.GatewayListRefreshPeriod = UpGateways.RefreshPeriod);
        client.Configure<ClientMessagingOptions>(static messaging => messaging.MaxMessageBodySize = MessageSize.Most);
        client.Services.AddSingleton<IGatewayListProvider>(new UpGateways(() => _nodes));
    }

    /// <summary>Ends a node as a crash would; false when it is not running or unknown.</summary>
    public Task<bool> KillAsync(string name) => ChangeAsync(name, static node => node.IsRunning, static node => node.Take().KillAsync());

    /// <summary>Starts a node that was killed; false when it is running or unknown.</summary>
    /// <exception cref="NodeRemovedException">It was removed from the cluster meanwhile.</exception>
    public Task<bool> RestartAsync(string name) => ChangeAsync(name, static node => !node.IsRunning, RestartAsync);

    /// <summary>True when there is a node of that name.</summary>
    public bool Has(string name) => _nodes.Any(node => node.Name == name);

    /// <summary>Stops the listeners in this process. Their last commands need the other nodes, so it goes before the stop.</summary>
    public Task StopRedisAsync(TimeSpan limit) => Task.WhenAll(
        _nodes.Select(node => (node.Running as LocalNode)?.Listener?.DrainAsync(limit, CancellationToken.None) ?? Task.CompletedTask));

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync();
        await _changes.WaitAsync(CancellationToken.None);
        try
        {
            await EndFaultsAsync();
            foreach (var node in _nodes.Where(static node => node.IsRunning)) await node.Take().StopAsync(cancellationToken);
        }
        finally
        {
            _changes.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync(new CancellationToken(canceled: true));
        _changes.Dispose();
        _stopping.Dispose();
        _logs.Dispose();
    }

    private async Task<bool> ChangeAsync(string name, Func<UpNode, bool> condition, Func<UpNode, Task> change)
    {
        await _changes.WaitAsync();
        try
        {
            var node = _nodes.FirstOrDefault(node => node.Name == name);
            if (node is null || _stopping.IsCancellationRequested || !condition(node)) return false;
            await change(node);
            return true;
        }
        finally
        {
            _changes.Release();
        }
    }

    private async Task StartAsync(UpNode node, CancellationToken cancellationToken)
    {
        node.Redis?.CheckPort();
        var seeds = SeedsOf(_nodes.Select(static each => each.Ports), _run);
        var running = node.Running = HasFaults
            ? await ChildNode.StartAsync(node, _options, _store, seeds, cancellationToken)
            : await LocalNode.StartAsync(node, _options, _store, seeds, _links, Admission, cancellationToken);
        running.Ring?.Became += ring => NoteRemoved(RemovedNode.AllOf(ring));
        _ = FollowAsync(node, running);
    }

    private async Task FollowAsync(UpNode node, IRunningNode running)
    {
        var ending = await running.Ending;
        // A stop or a kill takes the node first, so its end is no news.
        if (node.Running == running && await ChangeAsync(node.Name, _ => node.Running == running, static node => node.Take().KillAsync()))
            await _supervisor.HandleAsync(node.Name, ending, () => RestartAsync(node.Name), _stopping.Token);
    }

    private async Task RestartAsync(UpNode node)
    {
        if (RemovalOf(node.Name) is { } removed) throw new NodeRemovedException(removed);
        await StartAsync(node, CancellationToken.None);
        if (node is { IsCut: true, Running: ChildNode child }) await child.CutAsync();
        await OpenEntryAsync(node);
    }
}
