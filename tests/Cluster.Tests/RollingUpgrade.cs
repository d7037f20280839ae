using System.Net;
using System.Text.Json;
using OrleansKv.Cluster.Catalog;

namespace OrleansKv.Cluster;

/// <summary>
/// Moves the processes of a cluster between an earlier release and this one, under a load that must see no error. Process 0 is the front
/// door. Old and new processes take turns in changing metadata.
/// </summary>
internal sealed class RollingUpgrade(ProcessCluster cluster, string released) : IAsyncDisposable
{
    private readonly Metadata _metadata = new();
    private readonly List<string> _written = [];

    private IEnumerable<int> Nodes => Enumerable.Range(1, cluster.Size);

    /// <summary>Starts all processes with the earlier release.</summary>
    public async Task StartAsync()
    {
        cluster.Released = released;
        await cluster.InitializeAsync();
        await cluster.AwaitWholeAsync();
        await _metadata.ChangeAsync(ApiOf(0));
        await ApiOf(0).PutAsync("buckets/counts", new { consistency = "linearizable" });
    }

    /// <summary>Restarts processes with this release. After each, the load goes on until all nodes are at the feature level.</summary>
    public Task UpgradeAsync(int level, params int[] processes) => ReplaceAsync(programs: null, level, processes);

    public Task RollBackAsync(params int[] processes) => ReplaceAsync(released, level: 2, processes);

    /// <summary>Returns why the earlier release does not start.</summary>
    public async Task<string> FailToRollBackAsync(int node)
    {
        cluster.Released = released;
        return (await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.DoAsync("restart", $"node-{node}"))).Message;
    }

    public Task AddRestorePointAsync(int at) => new ChildProgram(
        "dotnet", ProcessCluster.Program("Tool", "kv"), "backup", Path.Combine(cluster.Data, "points"), "--repository",
        "--url", $"{cluster.UrlOf(at)}")
    {
        Environment = { ["KV_KEY"] = cluster.Key },
    }.SucceedAsync();

    /// <summary>Checks that every process has all metadata, and that no write is lost.</summary>
    public async Task CheckAsync()
    {
        await _metadata.CheckAsync(Nodes.Append(0).Select(ApiOf));
        Assert.Empty(await Load.FindLostAsync(_written, cluster.FrontDoor, cluster.Key));
    }

    public async ValueTask DisposeAsync() => await cluster.DisposeAsync();

    private Api ApiOf(int process) => new(cluster.UrlOf(process), cluster.Key);

    private async Task ReplaceAsync(string? programs, int level, int[] processes)
    {
        cluster.Released = programs;
        foreach (var process in processes)
        {
            await using var load = Load.Start([.. Nodes.Append(0).Except([process]).Select(cluster.UrlOf)], accessKey: cluster.Key);
            await using var transfers = new TransferLoad([.. Nodes.Except([process]).Select(cluster.UrlOf)], "counts", cluster.Key);
            await load.AwaitAsync(300);
            await cluster.DoAsync("restart", process == 0 ? "front-door" : $"node-{process}");
            await cluster.AwaitWholeAsync();
            await ProcessCluster.EventuallyAsync($"all nodes are at level {level}", async () => (await LevelsAsync()).Min() >= level);
            await Task.WhenAll(load.AwaitAsync(300), _metadata.ChangeAsync(ApiOf(process - (process % 2))));
            Assert.Empty(await load.StopAndFindLostAsync(cluster.UrlOf(process)));
            Assert.True(load.Errors.Count == 0, string.Join('\n', load.Errors));
            _written.AddRange(load.Acknowledged);
            await transfers.StopAndCheckAsync();
            await CountByTransactionsAsync();
            await AskForPartitionsAsync(areAllowed: level >= 3);
            Assert.Equal(Nodes.Select(_ => level), await LevelsAsync());
        }
    }

    /// <summary>An earlier release would place the keys elsewhere. So no node, old or new, takes the property before all know it.</summary>
    private async Task AskForPartitionsAsync(bool areAllowed)
    {
        foreach (var node in Nodes)
        {
            var (status, body) = await ApiOf(node).SendAsync(HttpMethod.Put, $"buckets/{Guid.NewGuid():n}", new { partitionBy = "/" });
            Assert.True(areAllowed ? status == HttpStatusCode.OK : status is HttpStatusCode.BadRequest or HttpStatusCode.Conflict, body);
        }
    }

    private Task<int[]> LevelsAsync() => Task.WhenAll(Nodes.Select(async node =>
        JsonElement.Parse(await ApiOf(node).GetAsync("cluster")).GetProperty("catalog").GetProperty("featureLevel").GetInt32()));

    /// <summary>Each node increments each key alone and all together, so coordinators and proposers of both releases meet.</summary>
    private async Task CountByTransactionsAsync()
    {
        var steps = Enumerable.Range(0, 12).Select(static _ => new { op = "increment", bucket = "counts", key = Guid.NewGuid(), by = 1 })
            .ToArray();
        foreach (var node in Nodes)
        {
            foreach (var operations in steps.Chunk(1).Append(steps)) await ApiOf(node).PostAsync("transactions", new { operations });
        }

        foreach (var step in steps) Assert.Equal($"{2 * cluster.Size}", await ApiOf(0).GetAsync($"buckets/counts/keys/{step.key}"));
    }
}
