using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Reaping;
using OrleansKv.Services.Reaping;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>Reaping in clusters in which n0 asks all nodes for the rounds of the others.</summary>
public sealed class ReapSurveyTests
{
    private static readonly ReapingOptions Often = new() { Interval = TimeSpan.FromSeconds(1), ConfirmedFor = TimeSpan.FromSeconds(1) };
    private static readonly BucketProperties Expiring = Scenario.Plain with { Ttl = TimeSpan.FromSeconds(1) };

    [Theory]
    [InlineData(12)]
    [InlineData(24)]
    public Task A_round_takes_no_more_messages_in_a_larger_cluster(int nodes) => Scenario.RunAsync(nodes, kv =>
    {
        const int Seconds = 4, SurveysPerSecond = 8;
        var messages = kv.CountMessages(() => kv.Pass(Seconds), "IReapGrain", "IReapSurveyGrain");
        // Two calls to each node for a survey, and one from it for its round.
        Assert.InRange(messages / (nodes * Seconds), 1, 2 * ((2 * SurveysPerSecond) + 1));
    }, reaping: Often);

    [Fact]
    public Task A_round_gets_no_answers_from_before_it_began() => Scenario.RunAsync(6, kv =>
    {
        Assert.False(Survey(kv, 3).IsRestoring);
        kv.Nodes[4].Service<RestoreActivity>().Note();
        Assert.True(Survey(kv, 3).IsRestoring);
    });

    [Fact]
    public Task A_copy_on_a_fallback_is_in_the_survey_of_its_range() => Scenario.RunAsync(6, kv =>
    {
        kv.MakeBucket("b", Scenario.Plain with { N = 1 });
        var (range, nodes) = kv.Place("b", 0);
        kv.StrandAt(nodes[^1], "b");
        Assert.Equal(new(range, $"n{nodes[^1]}"), Assert.Single(Survey(kv, nodes[1], range).Holders));
    });

    [Fact]
    public Task A_link_that_only_the_asking_node_lacks_holds_up_no_other_round() => Scenario.RunAsync(6, kv =>
    {
        kv.Link(0, 5).Cut();
        Assert.Empty(Survey(kv, 3).Absent);
    });

    [Fact]
    public Task With_the_asking_node_dead_registers_are_reaped_and_plain_keys_wait() => Scenario.RunAsync(6, kv =>
    {
        kv.MakeBucket("plain", Expiring);
        kv.MakeBucket("agreed", BucketLookup.Linearizable with { Ttl = Expiring.Ttl });
        var (plain, agreed) = (WriteWithoutFirstNode("plain"), WriteWithoutFirstNode("agreed"));
        kv.Nodes[0].Kill(isHostGone: true);
        kv.Pass(30);
        Assert.Equal((true, false), (IsHeld("plain", plain), IsHeld("agreed", agreed)));
        kv.Run(kv.Nodes[0].StartAsync);
        kv.Pass(20);
        Assert.False(IsHeld("plain", plain));

        int WriteWithoutFirstNode(string bucket)
        {
            var key = Enumerable.Range(0, 100).First(key => !kv.Place(bucket, key).Nodes[..3].Contains(0));
            kv.Write(1, Scenario.Put(bucket, key));
            return key;
        }

        bool IsHeld(string bucket, int key) => kv.Holds(kv.Place(bucket, key).Nodes[0], bucket, key);
    }, reaping: Often);

    private static ReapSurvey Survey(Scenario kv, int at, params int[] ranges) => kv.At(at, node => new ValueTask<ReapSurvey>(
        new ReapSurveys(node.Service<Peers>(), new(), node.Service<NodeHorizon>())
            .TakeAsync(node.Service<CurrentRing>().Snapshot, [.. ranges], TimeSpan.FromSeconds(1))));
}
