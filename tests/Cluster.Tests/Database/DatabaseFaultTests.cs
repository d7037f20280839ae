using System.Diagnostics;

namespace OrleansKv.Cluster.Database;

/// <summary>The same faults with AdoNet clustering, and those of its database.</summary>
[Collection(DatabaseCollection.Name)]
[Trait("Part", "slow")]
public sealed class DatabaseFaultTests(DatabaseCluster cluster) : ClusterFaultTests(cluster)
{
    /// <summary>Silos read the database every 5 s.</summary>
    private static readonly TimeSpan Away = TimeSpan.FromSeconds(12);

    [Fact]
    public async Task Without_its_database_the_cluster_goes_on_and_says_so()
    {
        Uri[] all = [cluster.FrontDoor, .. Enumerable.Range(1, ProcessCluster.Nodes).Select(cluster.UrlOf)];
        await using var load = Load.Start(all, clients: 12);
        await load.AwaitAsync(500);
        await cluster.DoAsync("kill", "postgres");
        var watch = Stopwatch.StartNew();
        foreach (var url in new[] { cluster.FrontDoor, cluster.UrlOf(1) })
            await ProcessCluster.EventuallyAsync($"{url} is degraded", () => IsAsync(url, "degraded"));
        await ProcessCluster.EventuallyAsync($"it was away for {Away}", () => Task.FromResult(watch.Elapsed > Away));
        await load.AwaitAsync(500);
        await cluster.DoAsync("restart", "postgres");
        foreach (var url in new[] { cluster.FrontDoor, cluster.UrlOf(1) })
            await ProcessCluster.EventuallyAsync($"{url} is well again", () => IsAsync(url, "ok"));
        await load.AwaitAsync(500);
        Assert.Empty(load.Errors);
        Assert.Empty(await load.StopAndFindLostAsync(cluster.UrlOf(2)));

        // The cluster recovers whole: who comes is taken in again.
        await cluster.DoAsync("kill", "node-2");
        await cluster.DoAsync("restart", "node-2");
    }

    [Fact]
    public async Task A_silo_that_is_told_to_stop_without_its_database_ends_before_an_orchestrator_would_kill_it()
    {
        await cluster.DoAsync("kill", "postgres");
        var watch = Stopwatch.StartNew();
        await cluster.DoAsync("stop", "node-4");
        Assert.InRange(watch.Elapsed, TimeSpan.Zero, TimeSpan.FromSeconds(30));
        await cluster.DoAsync("restart", "postgres");
        await cluster.DoAsync("restart", "node-4");
    }

    private static async Task<bool> IsAsync(Uri url, string status)
    {
        using var http = new HttpClient { BaseAddress = url };
        using var answer = await http.GetAsync("/health/ready");
        return (await answer.Content.ReadAsStringAsync()).Contains($"\"status\":\"{status}\"", StringComparison.Ordinal);
    }
}
