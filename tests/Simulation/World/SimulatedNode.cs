using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Health;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Hosting;
using OrleansKv.Listing;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Simulation.Engine;
using OrleansKv.Simulation.World.Disk;
using OrleansKv.Storage;
using OrleansKv.Storage.Log;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.World;

/// <summary>A machine with its clock and disk, and the node that runs on it, life after life.</summary>
internal sealed class SimulatedNode(SimulatedWorld world, string name)
{
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(1);

    /// <summary>So long a supervisor waits for an orderly stop before it kills.</summary>
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(30);

    /// <summary>So often the supervisor tries to start a node before somebody looks at its disk.</summary>
    private const int StartsBeforeReplacement = 5;

    private readonly Random _doors = Randomness.Stream(world.Plan.Seed, $"doors {name}");
    private IHost? _host;
    private LogNodeStore? _store;
    private Task _change = Task.CompletedTask;
    private int _lives;
    private SimulatedCluster _cluster = world.Cluster;
    private SimulatedNode? _stranger;

    public string Name => name;

    public MachineClock Clock { get; } = new(world.Loop);

    public SimulatedDisk Disk { get; } =
        new(world.Loop, Randomness.Stream(world.Plan.Seed, $"disk {name}"), name) { IndexTime = world.Plan.IndexTime };

    public SimulatedHeap Heap { get; } = new();

    /// <summary>The present or last life.</summary>
    public SimulatedProcess? Process { get; private set; }

    /// <summary>True from the end of a start to the next kill or stop.</summary>
    public bool IsUp { get; private set; }

    /// <summary>True from the beginning of a start to the next kill or stop.</summary>
    public bool IsRunning => Process is { IsDead: false };

    /// <summary>True when its store takes no more writes.</summary>
    public bool HasFailed => IsRunning && _store?.Failure is not null;

    public int Lives => _lives;

    /// <summary>The ring that the node comes up with from its next start on, instead of the cluster's; null as a rule.</summary>
    public RingSnapshot? OlderRing { get; set; }

    /// <summary>Starts a new life of the node; completes when it is up, or was killed on the way.</summary>
    public Task StartAsync() => StartAsync(slip: null);

    /// <summary>Kills the node, and starts it once with other settings. False if it does not come up.</summary>
    public async Task<bool> TryRestartAsync(Func<KvNodeOptions, KvNodeOptions> slip)
    {
        Kill();
        await StartAsync(slip);
        return IsUp;
    }

    /// <summary>Kills the node. Until its next start, a node of another cluster runs at its address.</summary>
    public Task GiveWayToAsync(SimulatedNode stranger)
    {
        Kill();
        (_stranger, stranger._cluster) = (stranger, _cluster);
        return stranger.StartAsync();
    }

    private Task StartAsync(Func<KvNodeOptions, KvNodeOptions>? slip)
    {
        if (IsRunning) throw new InvalidOperationException($"{name} runs already.");
        Interlocked.Exchange(ref _stranger, null)?.Kill();
        _lives++;
        var process = new SimulatedProcess(world.Loop, name);
        Process = process;
        world.Trace.Add(world.Now, "start", name, number: _lives);
        var start = EndAsync(process, process.Run(() => StartAsync(process, slip)));
        return _change = slip is null ? start : AllowRefusalAsync();

        async Task AllowRefusalAsync()
        {
            try
            {
                await start;
            }
            catch (Exception exception) when (exception is OrleansConfigurationException or IOException)
            {
                world.Trace.Add(world.Now, "no start", name, exception.GetType().Name);
            }
        }
    }

    /// <summary>Ends the present life at once. What the machine's operating system has taken from it is kept: that goes with the machine's power.</summary>
    /// <param name="isHostGone">Whether calls to the node time out until its next start. Otherwise they are refused.</param>
    public void Kill(bool isHostGone = false)
    {
        if (IsRunning)
        {
            world.Trace.Add(world.Now, "kill", name, number: _lives);
            Process!.Kill();
        }

        Interlocked.Exchange(ref _stranger, null)?.Kill();
        _cluster.Kill(name, isHostGone);
        Ended();
    }

    /// <summary>Empties the disk. The addresses that the node remembers go with it.</summary>
    public void Wipe()
    {
        Disk.Wipe();
        world.Cluster.Wipe(name);
    }

    /// <summary>Stops the present life in order; completes when it has ended, killed where it takes too long.</summary>
    public Task StopAsync()
    {
        if (!IsUp) return Task.CompletedTask;
        var (process, host) = (Process!, _host!);
        world.Trace.Add(world.Now, "stop", name, number: _lives);
        IsUp = false;
        return _change = EndAsync(process, StopAsync(process, host));
    }

    /// <summary>
    /// Starts the node if it does not run, again and again until it is up: a supervisor does. Where a damaged disk keeps it from
    /// starting, its operator replaces that.
    /// </summary>
    public async Task EnsureRunningAsync()
    {
        for (var attempt = 1; !IsUp; attempt++)
        {
            try
            {
                await (IsRunning ? _change : StartAsync());
            }
            catch (IOException exception)
            {
                world.Trace.Add(world.Now, "no start", name, exception.GetType().Name);
                await world.DelayAsync(RestartDelay);
                if (attempt >= StartsBeforeReplacement && world.History.LostItsDisk(name) && !IsRunning) Wipe();
            }
        }
    }

    /// <summary>The coordinator of this node.</summary>
    public ICoordinatorGrain Coordinator => Grains.GetGrain<ICoordinatorGrain>(0);

    /// <summary>Either way to a coordinator: a message, as from an Orleans client, or the direct call of the node's front door.</summary>
    public ICoordinatorGrain AnyCoordinator() => _doors.Chance(0.5) ? Coordinator : Service<OwnCoordinators>();

    /// <summary>Values that merge by themselves, by way of this node.</summary>
    public IDataGrain Data => Grains.GetGrain<IDataGrain>(0);

    /// <summary>The cells that this node's replica of a key range holds.</summary>
    public IReplicaListGrain Cells(int range) => Replica(range).AsReference<IReplicaListGrain>();

    /// <summary>Lists, by way of this node.</summary>
    public IListingGrain Lists => Grains.GetGrain<IListingGrain>(0);

    /// <summary>This node's replica of a key range.</summary>
    public IKeyRangeGrain Replica(int range) => Grains.GetGrain<IKeyRangeGrain>(new KeyRangeId(range, name).ToString());

    /// <summary>The plans of changes of the ring, by way of this node.</summary>
    public IPlanGrain Plans => Grains.GetGrain<IPlanGrain>(0);

    public T Service<T>() where T : notnull => _host!.Services.GetRequiredService<T>();

    private IGrainFactory Grains => Service<IGrainFactory>();

    private async Task StartAsync(SimulatedProcess process, Func<KvNodeOptions, KvNodeOptions>? slip)
    {
        var life = _lives;
        var clock = new ProcessClock(world.Loop, process, Clock);
        var random = Randomness.Stream(world.Plan.Seed, $"{name} life {life}");
        INodeStore store = _store = await OpenStoreAsync(process, clock, random);
        if (world.RecordsStores) store = new ObservedNodeStore(store, world, clock, name, life);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<IHostLifetime, NoSignals>();
        builder.UseOrleans(silo =>
        {
            silo.UseSimulatedCluster(_cluster);
            silo.Configure<ClusterOptions>(static options => options.ClusterId = SimulatedWorld.ClusterName);
            silo.Configure<SiloOptions>(options => options.SiloName = name);
            silo.Services.AddSingleton<TimeProvider>(world.Plan.HasOwnClocks ? clock : new ObservedClusterClock(world, this, clock));
            silo.Services.AddSingleton<IExecutor>(process);
            silo.Services.AddSingleton(new ReadyWork(process));
            silo.Services.AddSingleton(random);
            silo.Services.AddSingleton<ScriptThreads>(new SimulatedScriptThreads(clock));
            silo.Services.AddSingleton<IHeap>(Heap);
            silo.Services.AddSingleton<IProcessorTime, NoProcessorTime>();
            if (world.Links is { } links) silo.Services.AddSingleton(links(clock));
            // By the wall clock: the supervisor has a limit by the world's.
            silo.Services.Configure<HostOptions>(static options => options.ShutdownTimeout = Timeout.InfiniteTimeSpan);
            silo.Services.AddSingleton(store);
            var options = slip?.Invoke(world.NodeOptions) ?? world.NodeOptions;
            var first = slip is null ? world.Plan.Ring : new HashRing(options.Members, options.Ring);
            silo.AddOrleansKv(options with { Joining = world.Plan.Spares.FirstOrDefault(spare => spare.Node == name) });
            silo.Services.AddSingleton(new CurrentRing(OlderRing ?? new RingSnapshot(1, first)) { Became = OnRing });
        });
        var host = _host = builder.Build();
        Service<CatalogJournal>().Applied = OnCatalog;
        await process.RunWithoutScheduler(() => host.StartAsync());
        IsUp = true;
        world.Trace.Add(world.Now, "up", name, number: life);
    }

    private ValueTask<LogNodeStore> OpenStoreAsync(SimulatedProcess process, TimeProvider clock, Random random) =>
        LogNodeStore.OpenAsync(new SimulatedStoreDirectory(Disk, process, clock), name, world.Plan.Store, clock, random, NullLogger.Instance);

    private async Task StopAsync(SimulatedProcess process, IHost host)
    {
        var stopped = process.Run(() => StopHostAsync(process, host));
        await Task.WhenAny(stopped, world.DelayAsync(StopLimit));
        if (process.IsDead) return;
        if (!stopped.IsCompleted)
        {
            Kill();
            return;
        }

        await stopped;
        process.Kill();
        Ended();
    }

    private async Task StopHostAsync(SimulatedProcess process, IHost host)
    {
        var store = _store!;
        await process.RunWithoutScheduler(() => host.StopAsync());
        await store.DisposeAsync();
    }

    /// <summary>Waits for the end of a start or stop, or of the process. What fails to start does not go on.</summary>
    private async Task EndAsync(SimulatedProcess process, Task change)
    {
        await Task.WhenAny(change, process.Death);
        if (change.IsFaulted && process == Process) Kill();
        if (change.IsCompleted) await change;
    }

    private void OnCatalog(CatalogState state)
    {
        world.History.Catalog.Versions.Add((world.Now, name, state));
        world.Trace.Add(world.Now, "catalog", name, $"level {state.Level}", state.Version);
    }

    private void OnRing(RingSnapshot ring)
    {
        world.History.Add(world.Now, name, ring);
        foreach (var former in ring.State.Former.Where(static former => former.WasRemoved))
            Service<SiloRuntime>().Membership.Remove(former.Node);
    }

    /// <summary>The host of a killed life is left to the garbage collector: to stop it would run its hooks.</summary>
    private void Ended()
    {
        IsUp = false;
        (_host, _store) = (null, null);
    }

    /// <summary>The default lifetime would stop a simulated node when the simulator's own process gets a signal.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
