using System.Collections.Concurrent;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Orleans.Configuration;
using OrleansKv.Admission.Queue;
using OrleansKv.Client.Api.Hosting.Connections;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Hosting;
using OrleansKv.Node.Hosting;
using OrleansKv.Node.Seeds;
using OrleansKv.Node.Stores;
using OrleansKv.Redis.Listener.Hosting;
using OrleansKv.Storage.Files;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Commands.Up;

/// <summary>A node in this process. It can be killed alone: it is cut off from everything that others could see of its end, and then thrown away.</summary>
internal sealed class LocalNode : IRunningNode
{
    private readonly TaskCompletionSource<NodeEnding> _ending = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly BreakableConnections _connections = new();
    private readonly KillableDirectory _directory;
    private readonly IHost _host;
    private readonly CancellationTokenSource _killed = new();
    private volatile bool _isSilent;

    private LocalNode(
        UpNode node, KvNodeOptions options, StoreSettings store, RunSeeds seeds, MemoryLinks links, AdmissionControl admission)
    {
        _directory = new KillableDirectory(new SystemStoreDirectory(store.DirectoryOf(node.Name)));
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        // Of a node that was killed nothing is heard, as of a process.
        UpLogging.Configure(builder.Logging, () => _isSilent);
        builder.Services.AddSingleton<IHostLifetime, LedLifetime>();
        builder.Services.AddSingleton(admission);
        builder.UseOrleans(silo =>
        {
            NodeSilo.Configure(
                silo, (UpCluster.ClusterName, UpCluster.ClusterName), node.Name, endpoints => NodeSilo.OnLoopback(endpoints, node.Ports.Silo, node.Ports.Gateway),
                reason => _ending.TrySetResult(new NodeEnding(reason, ComesBack: true)));
            _connections.AddTo(silo);
            links.AddTo(silo);
            SeedClustering.AddTo(silo, _ => seeds, reason => _ending.TrySetResult(new NodeEnding(reason, ComesBack: false)));
            MemoryLinks.MarkUsed(silo);
            silo.AddOrleansKv(options with { Joining = node.Joining });
            store.Use(silo, _directory);
            CoalescedTimers.AddToOrleans(silo);
            CoalescedTimers.AddToGrains(silo);
        });
        node.Redis?.AddTo(builder.Services, options.Coordination, store.Kind);
        BudgetedListeners.AddTo(builder.Services);
        _host = builder.Build();
        Grains = _host.Services.GetRequiredService<IGrainFactory>();
        Coordinator = _host.Services.GetRequiredService<ICoordinatorGrain>();
        Data = Grains.GetGrain<IDataGrain>(0);
        Ring = _host.Services.GetRequiredService<CurrentRing>();
    }

    public IServiceProvider Services => _host.Services;

    /// <summary>Makes references to grains that this node calls.</summary>
    public IGrainFactory Grains { get; }

    /// <summary>Runs client requests on this node.</summary>
    public ICoordinatorGrain Coordinator { get; }

    /// <summary>Runs operations of clients on this node.</summary>
    public IDataGrain Data { get; }

    /// <summary>Is cancelled when it is killed.</summary>
    public CancellationToken Killed => _killed.Token;

    public Task<NodeEnding> Ending => _ending.Task;

    public CurrentRing Ring { get; }

    public RedisListener? Listener { get; private set; }

    public static async Task<IRunningNode> StartAsync(
        UpNode node, KvNodeOptions options, StoreSettings store, RunSeeds seeds, MemoryLinks links, AdmissionControl admission,
        CancellationToken cancellationToken)
    {
        var started = new LocalNode(node, options, store, seeds, links, admission);
        try
        {
            await started._host.StartAsync(cancellationToken);
        }
        catch
        {
            // Orleans does not stop a silo that has not started, and waits for ever when one is disposed of that was stopped without it. So what has begun ends here, its ports and files too, and the rest is
            // left to the garbage collector.
            started._isSilent = true;
            await started._host.Services.GetRequiredService<ISiloLifecycleSubject>().OnStop(CancellationToken.None);
            if (RemovedNode.Find(started.Ring.Snapshot, node.Name) is { } removed) throw new NodeRemovedException(removed);
            throw;
        }
        // Its store has failed, or it was removed from the cluster: it has logged that.
        var lifetime = started._host.Services.GetRequiredService<IHostApplicationLifetime>();
        lifetime.ApplicationStopping.Register(() => started._ending.TrySetResult(new NodeEnding("It has asked for its end.", ComesBack: false)));
        started.Listener = started.Services.GetServices<IHostedService>().OfType<RedisListener>().SingleOrDefault();
        return started;
    }

    public Task AwaitReadyAsync() => NodeReadiness.WaitAsync(_host.Services, CancellationToken.None);

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        // What is broken off warns of all that it leaves undone; nothing of that is lost.
        await using (cancellationToken.Register(() => _isSilent = true)) await _host.StopAsync(cancellationToken);
        _host.Dispose();
    }

    public Task KillAsync()
    {
        _isSilent = true;
        // Not on this thread: the requests that go on elsewhere must not hold up the kill.
        _ = _killed.CancelAsync();
        _directory.Kill();
        _connections.Break();
        return StopAsync(new CancellationToken(canceled: true));
    }
}

/// <summary>
/// Carries the messages between the silos of one process through memory, which saves the system calls. Silos still connect by a socket:
/// it tells both ends when the connection closes. Every silo of the cluster must use the same instance. Clients keep to their sockets.
/// </summary>
internal sealed class MemoryLinks
{
    /// <summary>As with Orleans' sockets, a writer never waits. Its thread reads at once: the reader only hands messages on.</summary>
    private static readonly PipeOptions Options =
        new(readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false);

    private readonly ConcurrentDictionary<(EndPoint? Caller, EndPoint? Listener), (Pipe There, Pipe Back)> _links = new();

    /// <summary>Takes in a silo's connections to other silos.</summary>
    public void AddTo(ISiloBuilder silo) => silo.Configure<SiloConnectionOptions>(options =>
    {
        options.ConfigureSiloOutboundConnection(builder => builder.Use(next => connection => RunAsync(connection, next, isCaller: true)));
        options.ConfigureSiloInboundConnection(builder => builder.Use(next => connection => RunAsync(connection, next, isCaller: false)));
    });

    /// <summary>The sockets of links look idle. Call it after the seeds were added: only a caller that speaks gets past those.</summary>
    public static void MarkUsed(ISiloBuilder silo) => silo.Services.PostConfigure<SiloConnectionOptions>(static options =>
        options.ConfigureSiloInboundConnection(static builder => builder.Use(static next => connection =>
        {
            ConnectionBudget.MarkUsed(connection);
            return next(connection);
        })));

    /// <summary>Runs one end of a connection. Both ends know the two addresses, and find their link by them.</summary>
    internal async Task RunAsync(ConnectionContext connection, ConnectionDelegate next, bool isCaller)
    {
        var (own, other) = (connection.LocalEndPoint, connection.RemoteEndPoint);
        var addresses = isCaller ? (own, other) : (other, own);
        var link = _links.GetOrAdd(addresses, static _ => (new Pipe(Options), new Pipe(Options)));
        var ends = isCaller ? new DuplexPipe(link.Back.Reader, link.There.Writer) : new DuplexPipe(link.There.Reader, link.Back.Writer);
        _ = WatchAsync(connection.Transport, ends.Input);
        connection.Transport = ends;
        try
        {
            await next(connection);
        }
        finally
        {
            _links.TryRemove(KeyValuePair.Create(addresses, link));
        }
    }

    /// <summary>Nothing comes through the socket: its read ends when the connection does. The link's read must end with it.</summary>
    private static async Task WatchAsync(IDuplexPipe socket, PipeReader link)
    {
        try
        {
            await socket.Input.ReadAsync();
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            // The connection broke. The silo sees that as the end of its read.
        }
        finally
        {
            link.CancelPendingRead();
            await socket.Input.CompleteAsync();
            await socket.Output.CompleteAsync();
        }
    }
}
