using OrleansKv.Cluster.Catalog;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Restarts;

[Trait("Part", "slow")]
public sealed class SnapshotTests(ITestOutputHelper output) : ServedClusterTest(output)
{
    private static readonly string[] Buckets = ["linearizable", "strong"];

    [Fact]
    public async Task A_node_whose_files_went_back_in_place_counts_for_nothing_until_it_is_refilled()
    {
        var (a, b, c) = (Nodes[0], Nodes[1], Nodes[2]);
        await StartAllAsync(released: null);
        foreach (var bucket in Buckets) await Apis[0].PutAsync($"buckets/{bucket}", new { consistency = bucket });
        await WriteAsync("first");
        var snapshot = TakeSnapshot(b.Store);
        for (var i = 0; i < 20; i++) await WriteAsync($"key-{i}");
        await c.StopAsync();
        await WriteAsync("last");
        await Task.WhenAll(a.KillAsync(), b.KillAsync());
        foreach (var path in Directory.GetFiles(b.Store, "*.log").Except(snapshot.Keys)) File.Delete(path);
        foreach (var (path, bytes) in snapshot) await File.WriteAllBytesAsync(path, bytes);

        await Task.WhenAll(b.StartAsync(), c.StartAsync());
        foreach (var api in Apis[1..])
            foreach (var bucket in Buckets)
                Assert.InRange((int)await api.StatusAsync($"buckets/{bucket}/keys/last?timeout=1000"), 503, 504);

        await a.StartAsync();
        await Eventually.TrueAsync(
            () => Task.FromResult(Log.Contains("node-2 has all ranges filled again", StringComparison.Ordinal)), "node-2 is refilled");
        await a.KillAsync();
        foreach (var bucket in Buckets) await Apis[2].AwaitAsync($"buckets/{bucket}/keys/last", "value");
        var warning = Assert.Single(Log.Split('\n'), static line => line.Contains("after a snapshot", StringComparison.Ordinal));
        Assert.StartsWith(b.Name, warning, StringComparison.Ordinal);
        Assert.DoesNotContain("is a copy", Log, StringComparison.Ordinal);
    }

    private Task WriteAsync(string key) =>
        Task.WhenAll(Buckets.Select(bucket => Apis[0].AwaitPutAsync($"buckets/{bucket}/keys/{key}", "value")));

    private static Dictionary<string, byte[]> TakeSnapshot(string store)
    {
        try
        {
            return Directory.GetFiles(store, "*.log").ToDictionary(static path => path, File.ReadAllBytes);
        }
        catch (FileNotFoundException)
        {
            // Compaction has just removed a segment.
            return TakeSnapshot(store);
        }
    }
}
