using System.Collections.Immutable;
using OrleansKv.Coordination;
using OrleansKv.Hosting;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.World;
using OrleansKv.Storage.Log;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Tests.Runs;

/// <summary>How long changes of the ring take, in simulated time, with the settings and the ring that a cluster has.</summary>
public sealed class PlanTimeTests
{
    private const int Clients = 16;

    /// <summary>By how much a change may be off what was foretold, and at each look what is left.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(3);

    [Theory]
    [Trait("Part", "slow")]
    [InlineData(RingChangeKind.Join, "n6", 6_000)]
    [InlineData(RingChangeKind.Leave, "n5", 6_000)]
    [InlineData(RingChangeKind.Leave, "n5", 0)]
    public async Task A_change_takes_as_long_as_its_plan_says_and_says_what_is_left(RingChangeKind kind, string node, int keys)
    {
        var (expected, taken, left) = await WorldThread.Start(() => CarryOut(new RingChange(kind, node), keys));
        Assert.InRange(taken, expected - Tolerance, expected + Tolerance);
        // In its first seconds a plan has little to go by.
        Assert.All(left.Where(static look => look.At > TimeSpan.FromSeconds(2)), look => Assert.InRange(look.Left, taken - look.At - Tolerance, taken - look.At + Tolerance));
    }

    /// <summary>Changes the ring of a cluster that has some keys, and returns what was foretold, what it took, and what was said to be left every second.</summary>
    private static (TimeSpan Expected, TimeSpan Taken, List<(TimeSpan At, TimeSpan Left)> Left) CarryOut(RingChange change, int keys)
    {
        var options = new KvNodeOptions { Members = [.. Enumerable.Range(1, 5).Select(static i => new RingMember($"n{i}", 1, $"zone-{i}"))] };
        var plan = SimulationPlan.Create(new SimulationOptions { Seed = 1, Faults = ImmutableSortedSet<string>.Empty }) with
        {
            NodeOptions = options,
            Ring = new HashRing(options.Members, options.Ring),
            Spares = [new RingMember("n6", 1, "zone-6")],
            Store = new LogStoreOptions(),
        };
        var world = new SimulatedWorld(plan, null);
        Run(world, () => Task.WhenAll(world.Nodes.Select(static each => each.StartAsync())));
        var (process, coordinator, plans) = (world.Nodes[0].Process!, world.Nodes[0].Coordinator, world.Nodes[0].Plans);
        Run(world, () => process.Run(() => Task.WhenAll(Enumerable.Range(0, Clients).Select(client => PutAsync(coordinator, client, keys)))));
        // Until nobody is a client any more, for whom exchanges would go slowly.
        Run(world, () => world.DelayAsync(TimeSpan.FromSeconds(15)));

        var staged = Run(world, () => process.Run(() => plans.StageAsync([change]).AsTask())).Plans[0];
        Run(world, () => process.Run(() => plans.CommitAsync(staged.Plan.Id).AsTask()));
        var committed = world.Now;
        var left = new List<(TimeSpan At, TimeSpan Left)>();
        while (true)
        {
            var view = Run(world, () => process.Run(() => plans.GetAsync(staged.Plan.Id).AsTask())).Plans[0];
            if (view.Plan.Status == RingPlanStatus.Done) return (TimeSpan.FromSeconds(staged.ExpectedSeconds), world.Now - committed, left);
            left.Add((world.Now - committed, TimeSpan.FromSeconds(view.ExpectedSeconds)));
            Run(world, () => world.DelayAsync(TimeSpan.FromSeconds(1)));
        }
    }

    /// <summary>Writes a client's share of the keys, one after the other.</summary>
    private static async Task PutAsync(ICoordinatorGrain coordinator, int client, int keys)
    {
        for (var i = client; i < keys; i += Clients)
            Assert.Null((await coordinator.PutAsync(new PutRequest(new ObjectKey("b", $"k{i}"), [1], null, null, null, null, null), CancellationToken.None)).Error);
    }

    private static void Run(SimulatedWorld world, Func<Task> run) => Run(world, async () =>
    {
        await run();
        return true;
    });

    private static T Run<T>(SimulatedWorld world, Func<Task<T>> run)
    {
        var task = world.Outside.Run(run);
        Assert.True(world.Loop.RunUntil(() => task.IsCompleted, world.Now + TimeSpan.FromMinutes(10)));
        return task.GetAwaiter().GetResult();
    }
}
