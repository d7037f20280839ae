using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json;
using OrleansKv.Tool.Drill;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Network;

/// <summary>Gives each test five nodes on machines of their own. The first two are the seeds.</summary>
public abstract class NetworkTest : IAsyncLifetime
{
    private const int TicksPerSecond = 10;
    private const int LogLinesShown = 40;
    private readonly string _directory = Directory.CreateTempSubdirectory("orleanskv-network-").FullName;
    private readonly PeriodicTimer _pace = new(TimeSpan.FromSeconds(1.0 / TicksPerSecond));
    private readonly List<Server> _servers = [];
    private readonly ITestOutputHelper _output;
    private readonly Process _cleaner;
    private Server[] _watched = [];
    private Task _writing = Task.CompletedTask;
    private string _members = "";
    private volatile int _ticks;

    protected NetworkTest(ITestOutputHelper output)
    {
        _output = output;
        // After a killed run, the first attempt races with the nodes' last writes.
        _cleaner = Shell.Start("""exec setsid sh -c 'read -r _; rm -rf "$0" || rm -rf "$0"' "$1" 2>/dev/null""", _directory);
    }

    internal Router Router { get; } = new();

    internal Server[] Nodes { get; private set; } = [];

    /// <summary>The nodes' arguments about access. Their addresses are not on loopback.</summary>
    internal string[] Access { get; set; } = ["--Kv:Access:OpenToAnyone=true"];

    /// <summary>More arguments for the nodes.</summary>
    internal string[] Settings { get; set; } = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        try
        {
            await StopWritersAsync();
            Report();
        }
        finally
        {
            foreach (var server in _servers) server.Dispose();
            Router.Dispose();
            Shell.End(_cleaner);
        }
    }

    /// <summary>Starts the nodes, and their writers once the cluster is whole.</summary>
    /// <param name="zones">A letter for each node.</param>
    internal async Task StartAsync(string zones = "aaaaa")
    {
        await StartNodesAsync(zones);
        _writing = Task.Run(WriteAsync);
        await PassAsync(seconds: 1);
    }

    internal async Task StartNodesAsync(string zones = "aaaaa")
    {
        _members = string.Join(',', zones.Select(static (zone, i) => $"node-{i + 1}/{zone}"));
        _watched = Nodes = [.. zones.Select((_, i) => AddNode($"node-{i + 1}", $"node-{i + 1}"))];
        PublishNames();
        foreach (var node in Nodes) node.Start();
        await AwaitWholeAsync("the start");
    }

    internal Server AddNode(string host, string name) => Add(host, address =>
    [
        ProcessCluster.Program("Silo", "OrleansKv.Silo"), "serve", "--name", name, "--members", _members,
        "--seeds", "node-1,node-2", "--address", address, "--data", Path.Combine(_directory, host), .. Access, .. Settings,
    ]);

    /// <summary>Starts a second cluster, without writers.</summary>
    internal async Task<Server[]> StartOtherClusterAsync(int size)
    {
        var (names, nodes) = (Enumerable.Range(1, size).Select(static i => $"other-{i}").ToList(), new List<Server>());
        nodes.AddRange(names.Select(name => Add(name, address =>
        [
            ProcessCluster.Program("Silo", "OrleansKv.Silo"), "serve", "--name", name, "--members", string.Join(',', names),
            "--seeds", nodes[0].Machine.Address, "--address", address, "--data", Path.Combine(_directory, name),
            .. Access, .. Settings,
        ])));
        foreach (var node in nodes) node.Start();
        await Task.WhenAll(nodes.Select(AwaitServingAsync));
        return [.. nodes];
    }

    internal Server AddFrontDoor(string host, string seeds)
    {
        var program = ProcessCluster.Program("Client.Api", "OrleansKv.Client.Api");
        var door = Add(host, address => [program, $"--Kv:Clustering:Seeds={seeds}", $"--urls=http://{address}:8080"]);
        _watched = [.. _watched, door];
        return door;
    }

    /// <summary>Writes the file that the servers see as <c>/etc/hosts</c>.</summary>
    internal void PublishNames() => File.WriteAllLines(
        Path.Combine(_directory, "hosts"),
        [$"127.0.0.1 localhost {Environment.MachineName}", .. Nodes.Select(static node => $"{node.Machine.Address} {node.Name}")]);

    internal void Begin(Action fault)
    {
        Say("The fault begins.");
        foreach (var server in _watched) server.Writer.BeginFault();
        fault();
    }

    /// <summary>Lets the writers write for so long.</summary>
    internal async Task PassAsync(int seconds)
    {
        var began = _ticks;
        // Second by second, since a fault may last longer than one wait may.
        for (var second = 1; second <= seconds; second++)
            await AwaitAsync("the writers go on", () => Task.FromResult(_ticks >= began + (second * TicksPerSecond)));
    }

    internal Task AwaitServingAsync(Server server) =>
        AwaitAsync($"{server.Name} takes writes", async () => await server.PutAsync("probes", $"{Guid.NewGuid()}", "") is null);

    /// <summary>Heals the network, and checks what is promised for every fault.</summary>
    internal async Task HealAndCheckAsync()
    {
        Say("The network heals.");
        Router.Heal();
        await AwaitWholeAsync("the healing");
        await PassAsync(seconds: 3);
        await AwaitAsync("100 writes count everywhere", () => Task.FromResult(_watched.All(static at => at.Writer.Counted.Count() >= 100)));
        await StopWritersAsync();

        var writes = _watched.SelectMany(static server => server.Writer.Writes).ToArray();
        // Before any read, which would repair them.
        await AwaitEqualReplicasAsync(writes.Select(static write => $"{write.Bucket}/{write.Key}"));
        await Parallel.ForEachAsync(
            writes.Where(static write => write.Error is null),
            new ParallelOptions { MaxDegreeOfParallelism = 16 },
            async (write, _) => Assert.Equal([write.Key], await Nodes[0].GetAsync(write.Bucket, write.Key)));
        foreach (var server in _watched)
        {
            server.AssertNotEnded();
            var share = server.Writer.Counted.Average(static write => write.Error is null ? 1 : 0);
            Assert.True(share >= 0.99, $"{server.Name} {server.Writer}");
        }
    }

    /// <param name="keys">Each as <c>bucket/key</c>.</param>
    internal async Task AwaitEqualReplicasAsync(IEnumerable<string> keys)
    {
        var watch = Stopwatch.StartNew();
        var replicas = new ReplicaComparison(keys, async (key, token) =>
            ClusterControl.IsEqual(await Nodes[0].Http.GetFromJsonAsync<JsonElement>($"/v1/cluster/locate/{key}", token)));
        await AwaitAsync("all replicas are equal", async () =>
        {
            await replicas.CompareAsync(CancellationToken.None);
            return replicas.Unequal == 0;
        });
        Say($"The replicas of {replicas.Total} keys were equal after {watch.Elapsed.TotalSeconds:0.0} s more.");
    }

    internal void Say(string line) => _output.WriteLine($"{DateTime.Now:HH:mm:ss.fff} {line}");

    internal Server Add(string host, Func<string, string[]> command)
    {
        _servers.Add(new Server(host, Router.AddMachine(), _directory, command));
        return _servers[^1];
    }

    internal Task AwaitAsync(string what, Func<Task<bool>> holds) => ProcessCluster.EventuallyAsync(what, () =>
    {
        foreach (var server in _watched) server.AssertNotEnded();
        return holds();
    });

    internal async Task AwaitWholeAsync(string since)
    {
        var watch = Stopwatch.StartNew();
        await Task.WhenAll(Nodes.Select(node => AwaitAsync($"{node.Name} writes to all home replicas after {since}", async () =>
        {
            // So many keys in a row have their home replicas on all nodes.
            for (var i = 0; i < 20; i++)
                if (await node.PutAsync("probes", $"{Guid.NewGuid()}", "", "w=all&sloppy=false") is not null) return false;
            return true;
        })));
        Say($"w=all&sloppy=false worked at every node {watch.Elapsed.TotalSeconds:0.0} s after {since}.");
    }

    /// <summary>An open loop: a node that stalls gets as many writes as one that answers, so its share shows the stall.</summary>
    private async Task WriteAsync()
    {
        var writes = new List<Task>();
        for (; await _pace.WaitForNextTickAsync(); _ticks++)
            writes.AddRange(_watched.Where(static server => server.ShouldServe).Select(server => server.Writer.WriteAsync(_ticks)));
        await Task.WhenAll(writes);
    }

    private Task StopWritersAsync()
    {
        _pace.Dispose();
        return _writing;
    }

    private void Report()
    {
        foreach (var server in _watched)
        {
            _output.WriteLine($"{server.Name} {server.Writer}; {server.ReadLog().Length} log lines");
            foreach (var write in server.Writer.Counted.Where(static write => write.Error is not null).Take(3))
                _output.WriteLine($"  {write.Began:HH:mm:ss.fff} {write.Bucket}/{write.Key}: {write.Error}");
        }

        foreach (var server in _servers)
            foreach (var line in server.ReadLog().TakeLast(LogLinesShown)) _output.WriteLine($"{server.Name} | {line}");
    }
}
