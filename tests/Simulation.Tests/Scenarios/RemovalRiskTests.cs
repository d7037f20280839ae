using OrleansKv.Coordination.Buckets;
using OrleansKv.Ring;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>Plans that give up dead nodes of a cluster of five.</summary>
public sealed class RemovalRiskTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Giving_up_two_nodes_at_once_needs_their_names(bool replaces) => Scenario.RunAsync(5, kv =>
    {
        kv.MakeBucket("locks", BucketLookup.Linearizable with { N = 3 });
        kv.MakeBucket("everywhere", Scenario.Plain with { N = 5 });
        Kill(kv, 3, 4);
        var (id, risk) = Stage(kv, Removal(3), replaces ? new(RingChangeKind.Replace, "n4", By: "n5") : Removal(4));
        Assert.Equal(["n3", "n4"], risk!.Dead.ToArray());
        Assert.Equal([null, "locks"], risk.Buckets.Select(static each => each.Bucket));
        Assert.Contains("may lose acknowledged writes", Commit(kv, id), StringComparison.Ordinal);
        Assert.Contains("gives up n3, n4", Commit(kv, id, "n3"), StringComparison.Ordinal);
        Assert.False(kv.Nodes[0].Service<CurrentRing>().Snapshot.IsRemoved("n3"));
        Assert.Null(Commit(kv, id, "n4", "n3"));
    }, spares: 1);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_second_removal_is_a_risk_until_the_first_has_been_copied(bool isCopied) => Scenario.RunAsync(5, kv =>
    {
        Kill(kv, isCopied ? [4] : [3, 4]);
        var first = Stage(kv, Removal(4));
        Assert.Null(first.Risk);
        Assert.Null(Commit(kv, first.Id));
        kv.Pass(90);
        if (isCopied) Kill(kv, 3);
        var second = Stage(kv, Removal(3));
        Assert.Equal(isCopied ? null : "n4", second.Risk?.Incomplete.Single());
        Assert.Equal(isCopied, Commit(kv, second.Id) is null);
    });

    [Fact]
    public Task A_disk_that_is_lost_after_the_plan_was_staged_makes_it_a_risk() => Scenario.RunAsync(5, kv =>
    {
        Kill(kv, 4);
        var (id, risk) = Stage(kv, Removal(4));
        Assert.Null(risk);
        kv.Nodes[3].Kill();
        kv.Nodes[3].Wipe();
        kv.Run(kv.Nodes[3].StartAsync);
        kv.Pass(30);
        Assert.Contains("the copies of n3 are not restored", Commit(kv, id), StringComparison.Ordinal);
        Assert.Null(Commit(kv, id, "n4"));
    });

    [Fact]
    public Task A_node_with_the_only_copy_of_a_write_is_not_removed_automatically() => Scenario.RunAsync(5, kv =>
    {
        kv.MakeBucket("fast", Scenario.Plain with { W = 1 });
        Kill(kv, 4);
        kv.Pass(660);
        Assert.Empty(kv.Nodes[0].Service<CurrentRing>().Snapshot.State.Plans);
        Assert.Equal("fast", Assert.Single(Stage(kv, Removal(4)).Risk!.Buckets).Bucket);
    }, removeAfter: TimeSpan.FromMinutes(10));

    private static RingChange Removal(int node) => new(RingChangeKind.Remove, $"n{node}");

    private static void Kill(Scenario kv, params int[] nodes)
    {
        foreach (var node in nodes) kv.Nodes[node].Kill();
        kv.Pass(30);
    }

    private static (string Id, PlanRisk? Risk) Stage(Scenario kv, params RingChange[] changes)
    {
        var reply = kv.At(0, node => node.Plans.StageAsync([.. changes]));
        Assert.Null(reply.Refusal);
        return (reply.Plans[0].Plan.Id, reply.Plans[0].Risk);
    }

    private static string? Commit(Scenario kv, string id, params string[] dead) => kv.At(0, node =>
        dead.Length == 0 ? node.Plans.CommitAsync(id) : node.Plans.AsReference<IRecoveryGrain>().CommitAtRiskAsync(id, [.. dead])).Refusal;
}
