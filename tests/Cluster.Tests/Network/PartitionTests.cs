using System.Diagnostics;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Network;

/// <summary>Packets between running nodes are dropped.</summary>
public sealed class PartitionTests(ITestOutputHelper output) : NetworkTest(output)
{
    [NetworkFact]
    [Trait("Part", "slow")]
    [Trait("Part", "real")]
    public async Task A_node_that_restarts_on_the_small_side_of_a_short_split_takes_writes()
    {
        // The last replicas would wait up to a minute for their exchange. The long split runs with the default.
        Settings = ["--Kv:AntiEntropy:Interval=00:00:10"];
        await RestartInSplitAsync(before: 1);
        // A slow machine may compute for longer than the grace before the node listens. Only its waits count here.
        var (small, watch) = (Nodes[3..], Stopwatch.StartNew());
        foreach (var node in small) node.Writer.CountAfter(TimeSpan.FromHours(1));
        var idle = await IdleWatch.MeasureAsync(() => Task.WhenAll(small.Select(AwaitServingAsync)), () => Nodes[4].ProcessId);
        Say($"Both nodes take writes after {watch.Elapsed.TotalSeconds:0.0} s. The new process was idle for {idle.TotalSeconds:0.0} s.");
        Assert.InRange(idle, TimeSpan.Zero, Writer.Grace / 2);
        var grace = Math.Max(2, (int)(Writer.Grace - watch.Elapsed).TotalSeconds);
        foreach (var node in small) node.Writer.CountAfter(TimeSpan.FromSeconds(grace));
        await EndSplitAsync(after: grace + 7);
    }

    [NetworkFact]
    [Trait("Part", "slow")]
    public async Task A_node_that_restarts_on_the_small_side_of_a_long_split_takes_writes()
    {
        await RestartInSplitAsync(before: 25);
        await EndSplitAsync(after: 45);
    }

    [NetworkFact]
    [Trait("Part", "slow")]
    public async Task Nodes_and_front_doors_take_writes_in_a_split_and_keys_keep_the_values_of_both_sides()
    {
        await StartAsync();
        var (early, late) = (AddFrontDoor("early-door", "node-1,node-2"), AddFrontDoor("late-door", "node-1,node-4"));
        early.Start();
        await AwaitServingAsync(early);
        Begin(() => Router.Cut(Nodes[..3], [.. Nodes[3..], early, late]));
        await PassAsync(seconds: 20);
        late.Start();
        var keys = Enumerable.Range(0, 50).Select(static i => $"key-{i}").ToArray();
        foreach (var key in keys)
        {
            Assert.Null(await Nodes[0].PutAsync("both", key, "large"));
            Assert.Null(await Nodes[4].PutAsync("both", key, "small"));
        }

        await PassAsync(seconds: 50);
        await HealAndCheckAsync();
        await AwaitEqualReplicasAsync(keys.Select(static key => $"both/{key}"));
        foreach (var key in keys) Assert.Equal(["large", "small"], await early.GetAsync("both", key));
    }

    [NetworkFact]
    [Trait("Part", "slow")]
    public async Task A_node_that_restarts_while_one_of_its_links_is_down_takes_writes()
    {
        await StartAsync();
        Begin(() => Router.Cut([Nodes[0]], [Nodes[4]]));
        await PassAsync(seconds: 25);
        Nodes[4].Restart();
        await PassAsync(seconds: 45);
        await HealAndCheckAsync();
    }

    [NetworkFact]
    [Trait("Part", "slow")]
    public async Task All_nodes_take_writes_while_packets_pass_one_way_only()
    {
        await StartAsync();
        Begin(() => Router.Drop(from: Nodes[3..], to: Nodes[..3]));
        await PassAsync(seconds: 70);
        await HealAndCheckAsync();
    }

    [NetworkFact]
    [Trait("Part", "slow")]
    public async Task All_nodes_take_writes_while_a_link_flaps()
    {
        await StartAsync();
        Begin(Cut);
        // Some outages end before the failure detector notices them, and some after.
        foreach (var seconds in (int[])[5, 3, 1, 12, 2, 7])
        {
            await PassAsync(seconds);
            Router.Heal();
            await PassAsync(seconds);
            Cut();
        }

        await PassAsync(seconds: 10);
        await HealAndCheckAsync();

        void Cut() => Router.Cut([Nodes[0]], [Nodes[4]]);
    }

    [NetworkFact]
    [Trait("Part", "slow")]
    public async Task The_later_of_two_processes_with_one_name_ends_when_the_split_between_them_heals()
    {
        await StartAsync();
        var twin = AddNode("twin", Nodes[4].Name);
        Begin(() => Router.Cut([.. Nodes[..3], twin], Nodes[3..]));
        twin.Start();
        await PassAsync(seconds: 20);
        twin.AssertNotEnded();
        await AwaitServingAsync(twin);
        Router.Heal();
        await ProcessCluster.EventuallyAsync("the later process ends", () => Task.FromResult(twin.ExitCode is not null));
        Assert.Equal(1, twin.ExitCode);
        await HealAndCheckAsync();
    }

    private async Task RestartInSplitAsync(int before)
    {
        await StartAsync();
        Begin(() => Router.Cut(Nodes[..3], Nodes[3..]));
        await PassAsync(before);
        // Its neighbour reaches fewer than W nodes until it is back.
        Nodes[3].Writer.CountAfter(Writer.Grace);
        Nodes[4].Restart();
    }

    private async Task EndSplitAsync(int after)
    {
        await PassAsync(after);
        // The split is real: two nodes cannot make three copies.
        Assert.NotNull(await Nodes[3].PutAsync("probes", "split", "", "w=all"));
        await HealAndCheckAsync();
    }
}
