using OrleansKv.Commands.Up;
using OrleansKv.Hosting;
using OrleansKv.Node.Seeds;
using OrleansKv.Node.Stores;

namespace OrleansKv.Tool.Drill.Consensus;

/// <summary>Running nodes, numbered from 0, and the faults that they can suffer.</summary>
internal interface IFaultyNodes
{
    /// <summary>A client of each node's own front door. No cut comes between the two.</summary>
    IReadOnlyList<HttpClient> Doors { get; }

    /// <summary>Cuts these directions of links, and heals all others.</summary>
    Task CutAsync(IReadOnlyList<(int From, int To)> links);

    Task KillAsync(int node);

    Task StartAsync(int node, CancellationToken cancellationToken);

    Task FreezeAsync(int node);

    Task ThawAsync(int node);
}

/// <summary>A process on loopback for each node. Unlike in <c>kv up</c>, clients also reach a node that is cut off.</summary>
internal sealed class DrillNodes : IFaultyNodes, IAsyncDisposable
{
    private readonly NodePorts[] _ports;
    private readonly ChildNode?[] _running;
    private readonly StreamWriter[] _logs;
    private readonly KvNodeOptions _options;
    private readonly StoreSettings _store;
    private readonly RunSeeds _seeds;

    public DrillNodes(int count, DirectoryInfo directory)
    {
        var ports = NodePorts.Find(2 * count);
        (_ports, _running) = (ports[..count], new ChildNode?[count]);
        _options = new KvNodeOptions { Members = UpCluster.Members(count) };
        _store = new StoreSettings(StoreKind.Log) { Data = directory.CreateSubdirectory("data") };
        _seeds = UpCluster.SeedsOf(_ports, Guid.NewGuid().ToString("N"));
        _logs = [.. _options.Members.Select(member =>
            new StreamWriter(Path.Combine(directory.FullName, $"{member.Node}.log")) { AutoFlush = true })];
        Doors = [.. ports[count..].Select(static spare =>
            new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://127.0.0.1:{spare.Silo}") })];
    }

    public IReadOnlyList<HttpClient> Doors { get; }

    public Task CutAsync(IReadOnlyList<(int From, int To)> links) => Task.WhenAll(_running.Select((child, node) => child!.CutLinksAsync(
        links.Where(link => link.From == node).Select(link => _ports[link.To].Silo),
        links.Where(link => link.To == node).Select(link => _ports[link.From].Silo))));

    public Task KillAsync(int node) => Interlocked.Exchange(ref _running[node], null)?.KillAsync() ?? Task.CompletedTask;

    public async Task StartAsync(int node, CancellationToken cancellationToken)
    {
        var name = _options.Members[node].Node;
        var start = ChildNode.StartInfo(new UpNode(name, _ports[node], null), _options, _store, _seeds);
        start.Environment["ASPNETCORE_URLS"] = Doors[node].BaseAddress!.OriginalString;
        _running[node] = await ChildNode.StartAsync(name, start, _logs[node], cancellationToken);
    }

    public Task FreezeAsync(int node) => _running[node]!.PauseAsync();

    public Task ThawAsync(int node) => _running[node]!.ResumeAsync();

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, _running.Length).Select(KillAsync));
        foreach (var log in _logs) await log.DisposeAsync();
        foreach (var door in Doors) door.Dispose();
    }
}
