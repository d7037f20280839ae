using System.Collections.Concurrent;
using System.Text;
using OrleansKv.Client;
using OrleansKv.Cluster.Catalog;

namespace OrleansKv.Cluster;

/// <summary>Appends to one partition while its replicas, which are processes, are killed.</summary>
public sealed class AppendTests : IAsyncLifetime
{
    private const int Callers = 16, AppendsPerStep = 300;

    private readonly ProcessCluster _cluster = new() { Size = 3 };
    private readonly ConcurrentDictionary<string, long> _acknowledged = new();
    private bool _isOver;

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    [Trait("Part", "slow")]
    public async Task Acknowledged_appends_appear_once_and_in_order_after_each_node_and_then_all_were_killed()
    {
        await _cluster.AwaitWholeAsync();
        await new Api(_cluster.UrlOf(1)).AwaitPutAsync("buckets/log", new { consistency = "linearizable", partitionBy = "/" });
        string[] nodes = ["node-1", "node-2", "node-3"];
        await using var client = new KvClient(new KvClientOptions { Endpoints = [.. Enumerable.Range(1, 3).Select(_cluster.UrlOf)] });
        var callers = Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => AppendAsync(client, caller)));
        foreach (var victims in nodes.Chunk(1).Append(nodes))
        {
            await AwaitAppendsAsync();
            await Task.WhenAll(victims.Select(node => _cluster.DoAsync("kill", node)));
            if (victims.Length == 1) await AwaitAppendsAsync();
            await Task.WhenAll(victims.Select(node => _cluster.DoAsync("restart", node)));
            await _cluster.AwaitWholeAsync();
        }

        await AwaitAppendsAsync();
        Volatile.Write(ref _isOver, true);
        await callers;

        var entries = await client.ListValuesAsync("log", new() { Prefix = "p/" }).ToListAsync();
        var values = entries.ConvertAll(static entry => Encoding.ASCII.GetString(entry.Value.Bytes.Span));
        Assert.All(entries, static (entry, i) => Assert.Equal($"p/{i + 1:D20}", entry.Key));
        Assert.Equal(values.Count, values.Distinct().Count());
        Assert.All(_acknowledged, each => Assert.Equal(each.Key, values[(int)each.Value - 1]));
        var byCaller = values.Where(_acknowledged.ContainsKey).GroupBy(static value => value.Split(' ')[0]);
        Assert.All(byCaller, static own => Assert.Equal(own.Order(StringComparer.Ordinal), own));
    }

    private Task AwaitAppendsAsync()
    {
        var enough = _acknowledged.Count + AppendsPerStep;
        return ProcessCluster.EventuallyAsync("appends are acknowledged", () => Task.FromResult(_acknowledged.Count >= enough));
    }

    private async Task AppendAsync(KvClient client, int caller)
    {
        for (var i = 0; !Volatile.Read(ref _isOver); i++)
        {
            var value = $"{caller} {i:D9}";
            var append = client.AppendAsync("log", "p", Encoding.ASCII.GetBytes(value));
            // The client has tried all nodes. The value may be there or not, but only once.
            if (await Record.ExceptionAsync(() => append) is { } failure) Assert.IsType<KvException>(failure);
            else _acknowledged[value] = (await append).Number;
        }
    }
}
