using OrleansKv.AntiEntropy;
using OrleansKv.Coordination;
using OrleansKv.Hosting;
using OrleansKv.Ring;
using OrleansKv.Simulation.World;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>Nodes that join by themselves, and tell the ring their real zones. The founders are n0 to n2, all in zone-0.</summary>
public sealed class AutoJoinTests
{
    private const int Keys = 64;

    [Fact]
    public Task Nodes_that_start_some_seconds_apart_make_one_plan_and_are_complete_when_it_is_done() => RunAsync(kv =>
    {
        foreach (var node in new[] { 3, 4, 5 })
        {
            Start(kv, node);
            kv.Pass(10);
            Assert.Contains("waits to join", LackOf(kv, node));
        }

        ServeUntil(kv, () => RingOf(kv).IsChanging());
        kv.Pass(1);
        Assert.Equal((null, "This node is joining the ring."), (LackOf(kv, 0), LackOf(kv, 3)));
        ServeUntil(kv, () => HasSettledWith(kv, 6));

        Assert.Equal(["n3", "n4", "n5"], Assert.Single(RingOf(kv).Plans).Changes.Select(static change => change.Node).Order());
    });

    [Fact]
    public Task A_node_without_the_setting_waits_for_an_operator_and_is_complete() => RunAsync(kv =>
    {
        kv.Pass(120);
        Assert.Empty(RingOf(kv).Plans);
        Assert.Null(LackOf(kv, 3));
    });

    [Fact]
    public Task The_ring_follows_the_real_zones_of_founders_in_the_plan_of_a_join() => RunAsync(kv =>
    {
        foreach (var node in Enumerable.Range(0, 6))
        {
            Start(kv, node, zone: $"real-{node % 3}");
            kv.Pass(8);
        }

        ServeUntil(kv, () => HasSettledWith(kv, 6));

        Assert.Equal(6, Assert.Single(RingOf(kv).Plans).Changes.Length);
        Assert.All(RingOf(kv).Target().Members, static member => Assert.Equal($"real-{(member.Node[1] - '0') % 3}", member.Zone));
        // A zone that is no longer known changes nothing.
        Start(kv, 1);
        kv.Pass(60);
        Assert.Single(RingOf(kv).Plans);
    });

    [Fact]
    public Task A_plan_of_real_zones_ends_even_if_it_moves_no_range() => RunAsync(kv =>
    {
        foreach (var node in Enumerable.Range(0, 3))
        {
            Start(kv, node, zone: "real");
            kv.Pass(8);
        }

        kv.Pass(60);

        Assert.Equal(RingPlanStatus.Done, Assert.Single(RingOf(kv).Plans).Status);
    });

    [Fact]
    public Task No_plan_begins_while_a_member_is_down() => RunAsync(kv =>
    {
        kv.Nodes[2].Kill();
        Start(kv, 3);
        kv.Pass(120);
        Assert.Empty(RingOf(kv).Plans);

        kv.Run(kv.Nodes[2].StartAsync);
        kv.Pass(10);
        ServeUntil(kv, () => HasSettledWith(kv, 4));
    });

    [Theory]
    [Trait("Part", "slow")]
    [InlineData(false)]
    [InlineData(true)]
    public Task Nodes_that_have_left_stay_out_and_join_again_at_their_next_start(bool areWiped) => RunAsync(kv =>
    {
        int[] later = [3, 4, 5];
        foreach (var node in later) Start(kv, node);
        ServeUntil(kv, () => HasSettledWith(kv, 6));
        Leave(kv, later);
        ServeUntil(kv, () => !RingOf(kv).IsChanging());
        kv.Pass(120);
        Assert.Equal(3, RingOf(kv).Target().Members.Length);
        Assert.Contains("told to leave", LackOf(kv, 3));

        foreach (var node in later) Start(kv, node, isWiped: areWiped);

        ServeUntil(kv, () => HasSettledWith(kv, 6));
    });

    [Fact]
    public Task Nodes_that_return_with_empty_disks_vote_as_soon_as_reads_go_to_them() => RunAsync(kv =>
    {
        int[] later = [3, 4, 5];
        foreach (var node in later) Start(kv, node);
        ServeUntil(kv, () => HasSettledWith(kv, 6));
        Leave(kv, later);
        ServeUntil(kv, () => !RingOf(kv).IsChanging());
        foreach (var node in later) Start(kv, node, isWiped: true);
        while (!RingOf(kv).Ranges.Any(static run => run.Phase == MovePhase.Switching)) kv.Pass(TimeSpan.FromMilliseconds(0.1));

        // With much data, the next exchange of a range is minutes away.
        foreach (var node in later) kv.Run(() => kv.Nodes[node].Process!.Run(() => PauseAsync(kv.Nodes[node])));

        var rounds = 0;
        ServeUntil(kv, () => rounds++ == Keys);

        static Task PauseAsync(SimulatedNode node) =>
            node.Service<IGrainFactory>().GetGrain<IAntiEntropyGrain>(node.Name).SetPausedAsync(true).AsTask();
    });

    [Fact]
    public Task A_node_that_is_refused_keeps_no_other_out() => RunAsync(hasOwnClocks: true, test: kv =>
    {
        kv.Nodes[4].Clock.Error = TimeSpan.FromMinutes(5);
        Start(kv, 3);
        Start(kv, 4);
        ServeUntil(kv, () => HasSettledWith(kv, 4));
        kv.Pass(60);

        Assert.Equal("n3", Assert.Single(Assert.Single(RingOf(kv).Plans).Changes).Node);
    });

    [Fact]
    public Task A_node_that_restarts_while_it_leaves_stays_out() => RunAsync(kv =>
    {
        Start(kv, 3);
        ServeUntil(kv, () => HasSettledWith(kv, 4));
        Leave(kv, 3);
        kv.Pass(TimeSpan.FromMilliseconds(200));
        Start(kv, 3);
        kv.Pass(180);

        Assert.Equal((false, 3), (RingOf(kv).IsChanging(), RingOf(kv).Target().Members.Length));
    });

    [Fact]
    [Trait("Part", "slow")]
    public Task A_founder_that_has_left_joins_again_with_an_empty_disk() => RunAsync(kv =>
    {
        Start(kv, 3);
        ServeUntil(kv, () => HasSettledWith(kv, 4));
        Leave(kv, 2);
        ServeUntil(kv, () => !RingOf(kv).IsChanging());

        Start(kv, 2, isWiped: true);

        ServeUntil(kv, () => HasSettledWith(kv, 4));
    });

    [Fact]
    public Task A_node_with_an_empty_disk_is_complete_only_when_it_has_all_keys() => RunAsync(kv =>
    {
        kv.Nodes[1].Kill();
        Start(kv, 2, isWiped: true);
        for (var second = 0; second < 60; second++, kv.Pass(1)) Assert.Contains("refilled", LackOf(kv, 2));

        kv.Run(kv.Nodes[1].StartAsync);
        for (var looks = 0; LackOf(kv, 2) is not null; looks++, kv.Pass(TimeSpan.FromMilliseconds(50))) Assert.InRange(looks, 0, 2_000);

        Assert.All(Enumerable.Range(0, Keys), key => Assert.True(kv.Holds(2, "strong", key)));
    });

    [Fact]
    public Task In_a_cold_start_the_first_node_is_complete_alone() => RunAsync(kv =>
    {
        foreach (var node in kv.Nodes) node.Kill();
        Start(kv, 0);
        kv.Pass(5);
        Assert.Null(LackOf(kv, 0));
    });

    private static Task RunAsync(Action<Scenario> test, bool hasOwnClocks = false) =>
        Scenario.RunAsync(3, kv => test(Filled(kv)), spares: 3, hasOwnClocks: hasOwnClocks);

    private static Scenario Filled(Scenario kv)
    {
        kv.MakeBucket("strong", Scenario.Plain with { Consistency = Consistency.Strong, Conflict = ConflictPolicy.LastWriteWins });
        kv.MakeBucket("linearizable", Scenario.Plain with { Consistency = Consistency.Linearizable });
        for (var key = 0; key < Keys; key++)
            foreach (var bucket in new[] { "strong", "linearizable" }) kv.Write(0, Scenario.Put(bucket, key));
        return kv;
    }

    private static void Start(Scenario kv, int node, string? zone = null, bool isWiped = false)
    {
        kv.Nodes[node].Kill();
        if (isWiped) kv.Nodes[node].Wipe();
        kv.Run(async () => Assert.True(await kv.Nodes[node].TryRestartAsync(options => options with { AutoJoin = true, Zone = zone })));
    }

    private static void Leave(Scenario kv, params int[] nodes)
    {
        var staged = kv.At(0, node => node.Plans.StageAsync([.. nodes.Select(static i => new RingChange(RingChangeKind.Leave, $"n{i}"))]));
        Assert.Null(kv.At(0, node => node.Plans.CommitAsync(staged.Plans[0].Plan.Id)).Refusal);
    }

    /// <summary>Every read and write must succeed meanwhile.</summary>
    private static void ServeUntil(Scenario kv, Func<bool> holds)
    {
        for (var round = 0; !holds(); round++, kv.Pass(TimeSpan.FromMilliseconds(20)))
        {
            Assert.InRange(round, 0, 10_000);
            foreach (var put in new[] { Scenario.Put("strong", round % Keys), Scenario.Put("linearizable", round % Keys) })
            {
                var read = kv.At(0, node => node.Coordinator.GetAsync(new(put.Key, null, null), default));
                Assert.Equal((null, 1), (read.Error, read.Siblings.Length));
                kv.Write(0, put);
            }
        }
    }

    private static RingState RingOf(Scenario kv) => kv.Nodes[0].Service<CurrentRing>().Snapshot.State;

    private static bool HasSettledWith(Scenario kv, int members) => RingOf(kv) is var ring
        && ring.Target().Members.Length == members && !ring.IsChanging()
        && Enumerable.Range(0, members).All(node => LackOf(kv, node) is null);

    private static string? LackOf(Scenario kv, int at) =>
        kv.At(at, static node => ValueTask.FromResult(node.Service<HealthChecks>().Check())).Lack;
}
