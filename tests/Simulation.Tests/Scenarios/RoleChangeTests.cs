using OrleansKv.Coordination;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Membership;
using OrleansKv.Simulation.Faults;
using OrleansKv.Topology.Membership;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>Roles move after a crash or a drain. Slow links stand for a new process, which answers late while it compiles.</summary>
public sealed class RoleChangeTests
{
    private static readonly BucketProperties Last = Scenario.Plain with { Conflict = ConflictPolicy.LastWriteWins };

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public Task A_crashed_node_is_ready_at_once_but_mints_only_when_it_keeps_up(int nodes) => Scenario.RunAsync(nodes, kv =>
    {
        var starting = RestartSlowly(kv);
        for (var i = 0; i < 400; i++)
        {
            kv.Write(1, Scenario.Put("last", i), within: 100);
            kv.Pass(TimeSpan.FromMilliseconds(10));
        }

        Assert.True(starting.IsCompletedSuccessfully);
        Delay(kv, TimeSpan.Zero);
        kv.Pass(2);
        Assert.All(kv.Nodes, static node => Assert.Equal(RoleRank.Holds, node.Service<Peers>().RoleOf("n0")));
    }, health: new() { Enabled = false });

    [Fact]
    public Task A_node_that_stops_while_it_warms_up_does_not_ask_for_its_roles_any_more() => Scenario.RunAsync(3, kv =>
    {
        var starting = RestartSlowly(kv);
        kv.Run(() => starting);
        kv.Run(kv.Nodes[0].StopAsync);
        Assert.True(kv.Nodes[1].Service<Peers>().Nodes.Resigned.IsStopping("n0"));
    }, health: new() { Enabled = false });

    [Fact]
    public Task A_condition_has_one_winner_while_a_crashed_node_takes_over_from_a_drained_one() => Scenario.RunAsync(3, kv =>
    {
        SetDrained(kv, "n1", isDrained: true);
        SetDrained(kv, "n2", isDrained: true);
        var starting = RestartSlowly(kv);
        kv.Run(() => starting);
        var races = new List<Task<PutResult>[]>();
        for (var i = 0; i < 1_000; i++)
        {
            var create = Scenario.Put("last", i) with { Precondition = BulkPut.Absent };
            races.Add([.. kv.Nodes.Select(node => node.Process!.Run(() => node.Coordinator.PutAsync(create, default).AsTask()))]);
            kv.Pass(TimeSpan.FromMilliseconds(20));
        }

        kv.Pass(10);
        Assert.Equal(RoleRank.Holds, kv.Nodes[1].Service<Peers>().RoleOf("n0"));
        Assert.All(races, static race => Assert.Single(race, static put => put.Result.Error is null));
    }, health: new() { Enabled = false });

    [Fact]
    public Task A_proposer_that_gets_a_role_again_does_not_pause_as_in_a_duel() => Scenario.RunAsync(3, kv =>
    {
        const int Keys = 60, OneWay = 20;
        kv.MakeBucket("registers", Scenario.Plain with { Consistency = Consistency.Linearizable });
        for (var from = 0; from < 3; from++)
            kv.LinksAround(node => node == from).ForEach(static link => link.ExtraDelay = TimeSpan.FromMilliseconds(OneWay));
        var first = SlowestWrite(isDrained: true);
        SlowestWrite(isDrained: false);
        // One round finds that the old term is lost, and the coordinator asks again.
        Assert.InRange(SlowestWrite(isDrained: true), 0, first + (5 * OneWay));

        double SlowestWrite(bool isDrained)
        {
            SetDrained(kv, "n0", isDrained);
            kv.Pass(2);
            var time = kv.Nodes[1].Service<Peers>().Time;
            return Enumerable.Range(0, Keys).Max(key =>
            {
                var began = time.GetTimestamp();
                kv.Write(1, Scenario.Put("registers", key));
                return time.GetElapsedTime(began).TotalMilliseconds;
            });
        }
    }, health: new() { Enabled = false });

    private static void SetDrained(Scenario kv, string node, bool isDrained) =>
        kv.Run(async () => Assert.Equal(DrainOutcome.Done, await Drain.SetAsync(kv.Nodes[0], node, isDrained)));

    private static Task RestartSlowly(Scenario kv)
    {
        kv.MakeBucket("last", Last);
        kv.Nodes[0].Kill();
        kv.Pass(20);
        Delay(kv, TimeSpan.FromMilliseconds(150));
        var starting = Task.CompletedTask;
        kv.Run(() => Task.FromResult(starting = kv.Nodes[0].StartAsync()));
        return starting;
    }

    private static void Delay(Scenario kv, TimeSpan delay) =>
        kv.LinksAround(static node => node == 0).ForEach(link => link.ExtraDelay = delay);
}
