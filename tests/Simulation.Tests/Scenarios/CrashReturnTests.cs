using OrleansKv.Coordination;
using OrleansKv.Membership;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>A new process answers late until it has compiled its code. Slow links stand for that here.</summary>
public sealed class CrashReturnTests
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
