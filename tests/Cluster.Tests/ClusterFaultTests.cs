using System.Diagnostics;
using OrleansKv.Tool.Cluster;

namespace OrleansKv.Cluster;

/// <summary>What clients of five silos, and of a front door, see of a process that fails.</summary>
[Collection(ProcessCollection.Name)]
public class ClusterFaultTests(ProcessCluster cluster) : IAsyncLifetime
{
    /// <summary>Each test begins with all nodes there, and seen by all.</summary>
    public Task InitializeAsync() => cluster.AwaitWholeAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_silo_that_is_killed_costs_no_request_at_the_others_and_no_write()
    {
        await using var load = Load.Start(OthersThan(5));
        await load.AwaitAsync(500);
        await cluster.DoAsync("kill", "node-5");
        await load.AwaitAsync(2_000);
        await cluster.DoAsync("restart", "node-5");
        await load.AwaitAsync(1_000);
        Assert.Empty(load.Errors);
        Assert.Empty(await load.StopAndFindLostAsync(cluster.UrlOf(5)));
    }

    /// <summary>Without load, because requests would keep a waiting node busy.</summary>
    [Fact]
    public async Task A_silo_that_is_killed_waits_for_no_time_out_when_it_starts_again()
    {
        await cluster.DoAsync("kill", "node-5");
        var node = new ClusterProcess(cluster.Data, "node-5");
        var idle = await IdleWatch.MeasureAsync(() => cluster.DoAsync("restart", node.Name), () => node.Id);
        // It does wait for the replies of the others.
        Assert.InRange(idle, TimeSpan.Zero, TimeSpan.FromSeconds(5));
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_silo_that_is_frozen_costs_no_request_at_the_others_and_no_write()
    {
        await using var load = Load.Start(OthersThan(4));
        await load.AwaitAsync(500);
        await cluster.DoAsync("freeze", "node-4");
        var watch = Stopwatch.StartNew();
        await ProcessCluster.EventuallyAsync("the freeze lasted for 12 s", () => Task.FromResult(watch.Elapsed > TimeSpan.FromSeconds(12)));
        await load.AwaitAsync(100);
        // With a database the others have declared it dead: it ends itself, and is started again.
        await cluster.DoAsync("thaw", "node-4");
        await cluster.AwaitReadyAsync(4);
        await load.AwaitAsync(1_000);
        Assert.Empty(load.Errors);
        Assert.Empty(await load.StopAndFindLostAsync(cluster.UrlOf(1)));
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_silo_that_is_told_to_stop_costs_no_request_at_the_others()
    {
        await using var load = Load.Start(OthersThan(3));
        await load.AwaitAsync(500);
        await cluster.DoAsync("stop", "node-3");
        await load.AwaitAsync(1_000);
        await cluster.DoAsync("restart", "node-3");
        await load.AwaitAsync(1_000);
        Assert.Empty(load.Errors);
        Assert.Empty(await load.StopAndFindLostAsync(cluster.UrlOf(3)));
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task After_a_crash_of_all_silos_one_that_stays_away_does_not_hold_up_the_others()
    {
        foreach (var node in Enumerable.Range(1, ProcessCluster.Nodes)) await cluster.DoAsync("kill", $"node-{node}");
        var watch = Stopwatch.StartNew();
        await Task.WhenAll(Enumerable.Range(2, ProcessCluster.Nodes - 1).Select(node => cluster.DoAsync("restart", $"node-{node}")));
        // 15 s, and what starting so many at once takes on a busy machine.
        Assert.InRange(watch.Elapsed, TimeSpan.Zero, TimeSpan.FromSeconds(15) + cluster.StartTime);
        await cluster.DoAsync("restart", "node-1");
    }

    /// <summary>The front door does without any one node too.</summary>
    private Uri[] OthersThan(int node) => [cluster.FrontDoor, .. Enumerable.Range(1, ProcessCluster.Nodes).Where(other => other != node).Select(cluster.UrlOf)];
}
