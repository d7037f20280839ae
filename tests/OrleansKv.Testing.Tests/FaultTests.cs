using System.Diagnostics;
using OrleansKv.Client;

namespace OrleansKv.Testing;

/// <summary>What nodes do to each other when their network fails.</summary>
public sealed class FaultTests
{
    private static readonly KvPutOptions Everywhere = new()
    {
        W = ClusterTests.All,
        Sloppy = false,
        Timeout = TimeSpan.FromMilliseconds(500),
    };

    /// <summary>For a write that is to reach all it can, however busy the machine is.</summary>
    private static readonly KvPutOptions EverywhereInTime = Everywhere with { Timeout = TimeSpan.FromSeconds(5) };

    [Fact]
    [Trait("Part", "long")]
    public async Task A_node_that_is_cut_off_misses_writes_until_the_cut_is_healed()
    {
        await using var cluster = await KvTestCluster.StartAsync();
        await PutAsync(cluster, EverywhereInTime);
        cluster.Cut("node-3");
        // Through a node that is not cut off: a call that was on its way to the other one would get no answer at all.
        var failure = await Assert.ThrowsAsync<KvException>(
            () => cluster.ClientOf("node-1").PutAsync("b", "k", "v"u8.ToArray(), EverywhereInTime));
        Assert.True(failure.Got == 2, failure.ToString() + failure.InnerException);
        // The two others are a quorum.
        await cluster.ClientOf("node-1").PutAsync("b", "k", "v"u8.ToArray(), new KvPutOptions { Sloppy = false });
        // The one that is cut off is none.
        var read = new KvGetOptions { Sloppy = false, Timeout = TimeSpan.FromMilliseconds(500) };
        await Assert.ThrowsAsync<KvException>(() => cluster.ClientOf("node-3").GetAsync("b", "k", read));

        cluster.Heal();
        await UntilAsync(() => PutAsync(cluster, Everywhere));
    }

    [Fact]
    public async Task Nodes_that_are_cut_off_together_reach_each_other()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { Nodes = 5 });
        cluster.Cut("node-1", "node-2", "node-3");
        var majority = cluster.ClientOf("node-1");
        await majority.PutAsync("b", "k", "v"u8.ToArray());
        Assert.True((await majority.GetAsync("b", "k")).IsFound);
    }

    [Fact]
    public async Task All_that_a_slow_node_is_sent_arrives_later()
    {
        await using var cluster = await KvTestCluster.StartAsync();
        await PutAsync(cluster, EverywhereInTime);
        var delay = TimeSpan.FromMilliseconds(100);
        cluster.Slow("node-2", delay);
        // Timers go by this clock. By the stopwatch, which is finer, they can end a little early.
        var started = Environment.TickCount64;
        await PutAsync(cluster, EverywhereInTime);
        Assert.True(TimeSpan.FromMilliseconds(Environment.TickCount64 - started) >= delay * 2);
    }

    private static Task<KvWriteResult> PutAsync(KvTestCluster cluster, KvPutOptions options) =>
        cluster.Client.PutAsync("b", "k", "v"u8.ToArray(), options);

    /// <summary>Tries until it succeeds.</summary>
    private static async Task UntilAsync(Func<Task> attempt)
    {
        var started = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                await attempt();
                return;
            }
            catch (KvException) when (Stopwatch.GetElapsedTime(started) < Eventually.Patience)
            {
                // Not yet.
            }
        }
    }
}
