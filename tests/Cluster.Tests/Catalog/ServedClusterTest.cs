using System.Net;
using OrleansKv.Cluster.Restarts;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Catalog;

/// <summary>A test with three nodes that use seeds, and a cluster of one node to link to.</summary>
public abstract class ServedClusterTest : IAsyncLifetime
{
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("orleanskv-catalog-");
    private readonly ServedNode _far;

    protected ServedClusterTest(ITestOutputHelper output)
    {
        var port = TestPorts.Free(2 * ServedNode.Ports);
        Output = output;
        Nodes = [.. Enumerable.Range(0, ServedNode.Count).Select(index => new ServedNode(index, port, _data.FullName))];
        _far = new(0, port + ServedNode.Ports, Path.Combine(_data.FullName, "far")) { Settings = { ["Kv__Members"] = "node-1" } };
    }

    private protected ITestOutputHelper Output { get; }

    private protected ServedNode[] Nodes { get; }

    private protected string? Key { get; set; }

    private protected Api[] Apis => [.. Nodes.Select(node => new Api(node.Http.BaseAddress!, Key))];

    private protected Api Far => new(_far.Http.BaseAddress!);

    private protected string Log => string.Join('\n', Nodes.SelectMany(static node => node.Log));

    public Task InitializeAsync() => _far.StartAsync();

    public async Task DisposeAsync()
    {
        Output.WriteLine(Log);
        foreach (var node in Nodes.Append(_far)) await node.DisposeAsync();
        _data.Delete(recursive: true);
    }

    private protected async Task StartAllAsync(string? released)
    {
        foreach (var node in Nodes) node.Released = released;
        await Task.WhenAll(Nodes.Select(static node => node.StartAsync()));
        await AwaitWholeAsync();
    }

    /// <summary>Waits until each node can read from all and write to all, and all count in quorums.</summary>
    private protected Task AwaitWholeAsync() => Task.WhenAll(Apis.Select(static api => ProcessCluster.EventuallyAsync(
        $"{api.Url} reaches all", async () => await api.StatusAsync("buckets/b/keys/none?r=all&sloppy=false") == HttpStatusCode.NotFound
            && await api.SendAsync(HttpMethod.Put, $"buckets/b/keys/{Guid.NewGuid()}?w=all&sloppy=false", 1)
                is { Status: < HttpStatusCode.MultipleChoices })));

    private protected Task<string> RunAsync(int node, string command, params string[] arguments) =>
        new ChildProgram(["dotnet", ProcessCluster.Program("Tool", "kv"), command, "--url", $"{Apis[node].Url}", .. arguments])
        {
            Environment = { ["KV_KEY"] = Key },
        }.SucceedAsync();
}
