using System.Diagnostics;

namespace OrleansKv.Cluster;

/// <summary>A machine whose processors others are busy with is no dead machine, and a process that has ended is noticed at once.</summary>
[Collection(ProcessCollection.Name)]
[Trait("Part", "slow")]
public class LoadedMachineTests(ProcessCluster cluster) : IAsyncLifetime
{
    private const int BusyForEachProcessor = 10;
    private const int Clients = 8;

    /// <summary>Half of the time that a replica has to answer.</summary>
    private static readonly TimeSpan Noticeable = TimeSpan.FromSeconds(1);

    public Task InitializeAsync() => cluster.AwaitWholeAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task Nodes_that_get_little_processor_time_start_and_are_not_declared_dead()
    {
        // With a database, a node that the others declare dead ends itself, and is another process then.
        var others = (await ProcessesAsync()).Where(static line => !line.StartsWith("node-2:", StringComparison.Ordinal)).ToArray();
        Assert.Equal(ProcessCluster.Nodes, others.Length);
        var busy = Enumerable.Range(0, BusyForEachProcessor * Environment.ProcessorCount)
            .Select(static _ => new ChildProgram("sh", "-c", "while :; do :; done").Start()).ToArray();
        try
        {
            await cluster.DoAsync("restart", "node-2");
            var started = (await ProcessesAsync()).Single(static line => line.StartsWith("node-2:", StringComparison.Ordinal));
            var watch = Stopwatch.StartNew();
            await ProcessCluster.EventuallyAsync("30 s under load have passed", () => Task.FromResult(watch.Elapsed > TimeSpan.FromSeconds(30)));
            Assert.Equal([.. others.Append(started).Order()], (await ProcessesAsync()).Order());
        }
        finally
        {
            foreach (var process in busy)
            {
                process.Kill();
                process.Dispose();
            }
        }
    }

    [Fact]
    public async Task Requests_that_begin_a_second_after_a_kill_do_not_wait_for_the_dead_node()
    {
        await cluster.DoAsync("kill", "node-3");
        try
        {
            var killed = Stopwatch.StartNew();
            var slowest = await Task.WhenAll(Enumerable.Range(0, Clients).Select(client => SlowestAsync(client, killed)));
            Assert.InRange(slowest.Max(), TimeSpan.Zero, Noticeable);
        }
        finally
        {
            await cluster.DoAsync("restart", "node-3");
        }
    }

    /// <summary>Writes and reads for some seconds; returns how long the slowest request took of those that began late enough.</summary>
    private async Task<TimeSpan> SlowestAsync(int client, Stopwatch killed)
    {
        using var http = new HttpClient { BaseAddress = cluster.FrontDoor };
        var slowest = TimeSpan.Zero;
        for (var i = 0; killed.Elapsed < TimeSpan.FromSeconds(6); i++)
        {
            var (key, began) = ($"/v1/buckets/kill/keys/{client}-{i}", killed.Elapsed);
            using (var put = await http.PutAsync(key, new StringContent("after"))) put.EnsureSuccessStatusCode();
            using (var get = await http.GetAsync(key)) get.EnsureSuccessStatusCode();
            var took = killed.Elapsed - began;
            if (began > TimeSpan.FromSeconds(1) && took > slowest) slowest = took;
        }

        return slowest;
    }

    /// <summary>The silos and the front door with their process ids, without how well they are.</summary>
    private async Task<string[]> ProcessesAsync() =>
        [.. (await cluster.AskAsync("status")).Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line.Split(',')[0])];
}
