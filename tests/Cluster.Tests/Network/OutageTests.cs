using System.Net.Http.Json;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Network;

/// <summary>Whole nodes are away, and return.</summary>
[Trait("Part", "slow")]
public sealed class OutageTests(ITestOutputHelper output) : NetworkTest(output)
{
    [NetworkFact]
    public async Task A_node_that_was_frozen_for_two_minutes_goes_on()
    {
        await StartAsync();
        Begin(Nodes[2].Freeze);
        await PassAsync(seconds: 120);
        Nodes[2].Thaw();
        await HealAndCheckAsync();
    }

    [NetworkFact]
    public async Task Nodes_take_writes_and_restart_while_all_seeds_are_down()
    {
        await StartAsync();
        Begin(() => PowerOff(Nodes[..2]));
        await PassAsync(seconds: 25);
        Nodes[4].Restart();
        await PassAsync(seconds: 45);
        foreach (var seed in Nodes[..2]) seed.Start();
        await HealAndCheckAsync();
    }

    [NetworkFact]
    public async Task Two_nodes_that_are_no_seeds_take_writes_when_they_alone_return()
    {
        await StartAsync();
        Begin(() => PowerOff(Nodes[..3]));
        foreach (var node in Nodes[3..]) node.Kill();
        foreach (var node in Nodes[3..]) node.Start();
        await PassAsync(seconds: 25);
        foreach (var node in Nodes[..3]) node.Start();
        await HealAndCheckAsync();
    }

    [NetworkFact]
    public async Task Nodes_that_all_return_on_new_addresses_find_each_other_by_the_names_of_the_seeds()
    {
        await StartAsync();
        Begin(() => PowerOff(Nodes));
        foreach (var node in Nodes)
        {
            // The old address stays silent, and refuses no connection.
            node.Machine.Namespace.Run("ip route flush all");
            node.Machine = Router.AddMachine();
            node.Start();
            // Alone, it reaches fewer than W nodes.
            node.Writer.CountAfter(TimeSpan.FromDays(1));
        }

        // Names lag behind until each node has looked them up, so that a node that resolves them only once finds nobody.
        foreach (var node in Nodes)
            await AwaitAsync($"{node.Name} listens", async () => await ProcessCluster.StatusAsync(node.Http) != null);
        PublishNames();
        // Nodes that run already need less than the whole grace to find each other.
        foreach (var node in Nodes) node.Writer.CountAfter(TimeSpan.FromSeconds(7));
        await HealAndCheckAsync();
    }

    [NetworkFact]
    public async Task A_silent_node_costs_the_others_bounded_memory_and_few_log_lines_under_full_load()
    {
        await StartAsync();
        var others = Nodes[..4];
        // Overwrites of few keys, so that the data itself does not grow.
        (await Nodes[0].Http.PutAsJsonAsync("/v1/buckets/full", new { conflict = "lww" })).EnsureSuccessStatusCode();
        await SaturateAsync(others, seconds: 15);
        var before = others.Select(static node => (Node: node, Memory: node.PeakMebibytes(), Lines: node.ReadLog().Length)).ToArray();
        Begin(() => Router.Cut(others, [Nodes[4]]));
        // Alone, it reaches fewer than W nodes.
        Nodes[4].Writer.CountAfter(TimeSpan.FromDays(1));
        await SaturateAsync(others, seconds: 70);
        Assert.All(before, was =>
        {
            var (memory, lines) = (was.Node.PeakMebibytes(), was.Node.ReadLog().Length - was.Lines);
            Say($"{was.Node.Name}: peak memory went from {was.Memory} to {memory} MiB, with {lines} log lines.");
            Assert.InRange(memory, 1, was.Memory + 256);
            Assert.InRange(lines, 0, 50);
        });
        Nodes[4].Writer.CountAfter(Writer.Grace);
        await HealAndCheckAsync();
    }

    /// <summary>Kills nodes so that no peer is told by a reset connection.</summary>
    private void PowerOff(Server[] nodes)
    {
        Router.Cut(nodes, Nodes);
        foreach (var node in nodes) node.Kill();
    }

    private async Task SaturateAsync(Server[] nodes, int seconds)
    {
        var (value, time, taken) = (new string('x', 32 << 10), PassAsync(seconds), 0L);
        await Task.WhenAll(Enumerable.Range(0, 32).Select(client => Task.Run(async () =>
        {
            for (var i = 0; !time.IsCompleted; i++)
                if (await nodes[client % nodes.Length].PutAsync("full", $"{client}-{i % 16}", value) is null)
                    Interlocked.Increment(ref taken);
        })));
        await time;
        Say($"Full load: {taken} writes, {(taken * value.Length) >> 20} MiB in {seconds} s.");
        Assert.NotEqual(0, taken);
    }
}
