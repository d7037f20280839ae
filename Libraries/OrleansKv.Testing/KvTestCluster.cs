using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using Orleans.Configuration;
using Orleans.TestingHost;
using OrleansKv.Client;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Hosting;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Ring;
using OrleansKv.Storage;
using OrleansKv.Testing.Faults;
using OrleansKv.Testing.FrontDoors;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Testing;

/// <summary>
/// A whole cluster within this process, for tests: real nodes, whose connections are in memory. Several can run at once. Its methods can be
/// called from any thread, but faults one after the other.
/// </summary>
public sealed class KvTestCluster : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly KvTestClusterOptions _options;
    private readonly KvNodeOptions _nodeOptions;
    private readonly TestNetwork _network = new();
    private readonly InProcessTestCluster _cluster;
    private readonly Dictionary<string, InProcessSiloHandle> _running = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, FrontDoor> _doors = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, int> _ports = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, IPEndPoint> _redis = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, INodeStore> _memory = new(StringComparer.Ordinal);
    private readonly DirectoryInfo? _directory;
    private KvClient? _client;
    private bool _isDisposed;

    private KvTestCluster(KvTestClusterOptions options)
    {
        _options = options;
        Nodes = [.. Enumerable.Range(1, options.Nodes).Select(static i => $"node-{i}")];
        _nodeOptions = new KvNodeOptions { Members = [.. Nodes.Select(static (node, i) => new RingMember(node, 1, $"zone-{i + 1}"))] };
        _nodeOptions = options.ConfigureNodes?.Invoke(_nodeOptions) ?? _nodeOptions;
        _nodeOptions = _nodeOptions with { Access = _nodeOptions.Access.WithPeerKey() };
        _nodeOptions.Validate();
        _directory = options.OnDisk ? System.IO.Directory.CreateTempSubdirectory("orleanskv-test-") : null;
        var builder = new InProcessTestClusterBuilder((short)options.Nodes);
        builder.Options.ConfigureFileLogging = false;
        builder.ConfigureHost(host => ConfigureLogging(host.Logging));
        builder.ConfigureSilo(Configure);
        _cluster = builder.Build();
    }

    /// <summary>The names of all nodes, running or not.</summary>
    public ImmutableArray<string> Nodes { get; }

    /// <summary>A client of the cluster, which goes on when nodes are killed. It ends with the cluster.</summary>
    public IKvClient Client => _client ?? throw new ObjectDisposedException(nameof(KvTestCluster));

    /// <summary>
    /// The address of each running node's HTTP API, by the node's name: for <see cref="KvClientOptions.NodeUrls"/>. A node keeps its
    /// address when it is started again.
    /// </summary>
    /// <exception cref="InvalidOperationException">The cluster was started without <see cref="KvTestClusterOptions.Http"/>.</exception>
    public IReadOnlyDictionary<string, Uri> Urls => _options.Http
        ? _doors.ToDictionary(static door => door.Key, static door => door.Value.Url)
        : throw new InvalidOperationException("The cluster has no addresses: start it with KvTestClusterOptions.Http = true.");

    /// <summary>The address of each node's Redis port, by the node's name. A node keeps it when it is started again.</summary>
    /// <exception cref="InvalidOperationException">The cluster was started without <see cref="KvTestClusterOptions.Redis"/>.</exception>
    public IReadOnlyDictionary<string, IPEndPoint> RedisEndpoints => _options.Redis
        ? _redis
        : throw new InvalidOperationException("The cluster has no Redis ports: start it with KvTestClusterOptions.Redis = true.");

    /// <summary>Makes references to the cluster's grains, as an Orleans client does.</summary>
    public IGrainFactory Grains => _cluster.Client;

    /// <summary>The folder with the nodes' data, as long as the cluster lives; null when that is in memory.</summary>
    public string? Directory => _directory?.FullName;

    /// <summary>Starts a cluster, and returns when it serves all requests.</summary>
    /// <param name="options">What it is like; null: three nodes in memory.</param>
    /// <exception cref="ArgumentException">An option cannot be used; the message names it.</exception>
    public static async Task<KvTestCluster> StartAsync(KvTestClusterOptions? options = null)
    {
        options ??= new KvTestClusterOptions();
        options.Validate();
        var cluster = new KvTestCluster(options);
        try
        {
            await cluster.StartAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>The services of a running node's silo.</summary>
    /// <param name="node">The node's name.</param>
    /// <exception cref="ArgumentException">There is no such node.</exception>
    /// <exception cref="InvalidOperationException">It is not running.</exception>
    public IServiceProvider ServicesOf(string node) => Running(node).ServiceProvider;

    /// <summary>A client whose requests all come in at one running node, also when that is cut off.</summary>
    /// <inheritdoc cref="ServicesOf"/>
    public IKvClient ClientOf(string node) => ClientOf(ServicesOf(node).GetRequiredService<IGrainFactory>());

    /// <summary>Ends a node without a word to the others, which notice soon. Its data stays for <see cref="RestartAsync"/>.</summary>
    /// <param name="node">The node's name.</param>
    /// <exception cref="ArgumentException">There is no such node.</exception>
    /// <exception cref="InvalidOperationException">It is not running.</exception>
    public async Task KillAsync(string node)
    {
        var silo = Running(node);
        _running.Remove(node);
        if (_doors.TryRemove(node, out var door))
            await door.DisposeAsync();
        await _cluster.KillSiloAsync(silo);
    }

    /// <summary>Starts a node that was killed, and returns when it takes part again.</summary>
    /// <param name="node">The node's name.</param>
    /// <exception cref="ArgumentException">There is no such node.</exception>
    /// <exception cref="InvalidOperationException">It is running.</exception>
    public async Task RestartAsync(string node)
    {
        if (_running.ContainsKey(Known(node)))
            throw new InvalidOperationException($"{node} is running.");
        _running[node] = await _cluster.StartSiloAsync(Nodes.IndexOf(node), _cluster.Options);
        await OpenAsync(node);
    }

    /// <summary>
    /// Cuts nodes off from all others and from <see cref="Client"/>, until <see cref="Heal"/>. Those that are named still reach each other.
    /// </summary>
    /// <param name="nodes">The nodes' names.</param>
    /// <exception cref="ArgumentException">There is no such node.</exception>
    public void Cut(params string[] nodes) => _network.Cut([.. nodes.Select(Known)]);

    /// <summary>Makes all that a node and the others send each other arrive later, until <see cref="Heal"/>.</summary>
    /// <param name="node">The node's name.</param>
    /// <param name="delay">How much later: up to a minute. An answer takes twice as long.</param>
    /// <exception cref="ArgumentException">There is no such node, or the delay is out of its bounds.</exception>
    public void Slow(string node, TimeSpan delay)
    {
        if (delay < TimeSpan.Zero || delay > TimeSpan.FromMinutes(1))
            throw new ArgumentException($"The delay is {delay}; it must be 0 to 1 minute.", nameof(delay));
        _network.Slow(Known(node), delay);
    }

    /// <summary>Ends every <see cref="Cut"/> and <see cref="Slow"/>. What was held until now arrives.</summary>
    public void Heal() => _network.Heal();

    /// <summary>Ends the cluster and all that belongs to it.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_isDisposed)
            return;
        _isDisposed = true;
        _network.Heal();
        foreach (var door in _doors.Values)
            await door.DisposeAsync();
        _client = null;
        await _cluster.StopClusterClientAsync();
        foreach (var silo in _running.Values)
            await _cluster.StopSiloAsync(silo);
        await _cluster.DisposeAsync();
        _directory?.Delete(recursive: true);
    }

    private async Task StartAsync()
    {
        await _cluster.DeployAsync();
        foreach (var silo in _cluster.Silos)
            _running[NameOf(silo.InstanceNumber)] = silo;
        _client = ClientOf(_cluster.Client);
        await Task.WhenAll(Nodes.Select(OpenAsync));
    }

    /// <summary>A node that is killed before it has stored the catalog cannot serve alone after its restart.</summary>
    private static bool TakesPart(IServiceProvider node) =>
        node.GetRequiredService<RangeCompleteness>().IsRemembered
        && node.GetRequiredService<NodeCatalog>().Known.IsCompleted
        && node.GetRequiredService<CatalogJournal>().StoredVersion > 0;

    private async Task OpenAsync(string node)
    {
        var started = Stopwatch.GetTimestamp();
        using var check = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!TakesPart(ServicesOf(node)))
        {
            if (Stopwatch.GetElapsedTime(started) > Patience)
            {
                throw new TimeoutException(
                    $"{node} does not take part after {Patience.TotalSeconds} s. For that most nodes must run, and reach each other.");
            }
            await check.WaitForNextTickAsync();
        }
        if (_options.Http)
        {
            var grains = ServicesOf(node).GetRequiredService<IGrainFactory>();
            var details = ServicesOf(node).GetRequiredService<ILocalSiloDetails>();
            var door = await FrontDoor.StartAsync(grains, _ports.GetValueOrDefault(node), ConfigureLogging, details);
            _doors[node] = door;
            _ports[node] = door.Url.Port;
            ServicesOf(node).GetRequiredService<AdvertisedUrl>().Offer(door.Url);
        }
    }

    private void Configure(InProcessTestSiloSpecificOptions instance, ISiloBuilder silo)
    {
        var node = NameOf(int.Parse(instance.SiloName.AsSpan(instance.SiloName.IndexOf('_', StringComparison.Ordinal) + 1)));
        // The test host sets its own name after this.
        silo.Services.PostConfigure<SiloOptions>(options => options.SiloName = node);
        TestSilo.Configure(silo);
        _network.Add(silo, node, instance.SiloPort);
        if (_directory is not null)
            silo.UseLogStore(Path.Combine(_directory.FullName, node));
        else
            silo.Services.AddSingleton(_memory.GetOrAdd(node, NewStore));
        silo.AddOrleansKv(_nodeOptions);
        if (_options.Redis)
            RedisPort.AddTo(silo.Services, _redis.GetOrAdd(node, _ => RedisPort.FindFree()), _nodeOptions.Coordination, _options.OnDisk);
        _options.ConfigureSilo?.Invoke(node, silo);
    }

    private void ConfigureLogging(ILoggingBuilder logging)
    {
        logging.AddFilter(static (category, level) => level >= (OrleansLogs.LeastOf(category ?? "") ?? LogLevel.Warning));
        _options.ConfigureLogging?.Invoke(logging);
    }

    /// <summary>It uses what is there, and needs no end of its own.</summary>
    private static KvClient ClientOf(IGrainFactory grains) => new(new KvClientOptions { Orleans = new KvOrleansOptions() }, grains);

    private static string NameOf(int instance) => $"node-{instance + 1}";

    private string Known(string node) =>
        Nodes.Contains(node)
            ? node
            : throw new ArgumentException($"There is no node '{node}': there are {string.Join(", ", Nodes)}.", nameof(node));

    private InProcessSiloHandle Running(string node) =>
        _running.TryGetValue(Known(node), out var silo) ? silo : throw new InvalidOperationException($"{node} is not running.");

    private static INodeStore NewStore(string node) =>
        new MemoryNodeStore(new Actor(node, StoreEpoch.Create(TimeProvider.System, Random.Shared)));
}
