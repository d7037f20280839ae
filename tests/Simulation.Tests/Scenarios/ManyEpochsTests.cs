using OrleansKv.Coordination;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Tests.Scenarios;

public sealed class ManyEpochsTests
{
    private static readonly PutRequest Put = Scenario.Put("b", 0);

    [Theory]
    [Trait("Part", "slow")]
    [InlineData(1, true)]
    [InlineData(20, false)]
    [InlineData(20, true)]
    public Task Thirty_restarts_that_each_add_an_actor_make_no_sibling(int writes, bool isOneAway) => Scenario.RunAsync(3, kv =>
    {
        kv.Write(2, Put);
        if (isOneAway) kv.Run(kv.Nodes[2].StopAsync);
        for (var restart = 0; restart < 30; restart++)
        {
            var at = restart % (isOneAway ? 2 : 3);
            kv.Run(kv.Nodes[at].StopAsync);
            kv.Run(kv.Nodes[at].StartAsync);
            kv.Pass(15);
            BeginEpoch(kv, at);
            for (var i = 0; i < writes; i++) Update(kv, at);
        }

        kv.Run(kv.Nodes[2].EnsureRunningAsync);
        kv.Pass(70);
        AssertEqualReplicas(kv, actors: 31);
    });

    [Fact]
    public Task A_key_of_more_actors_than_the_limit_needs_no_repair_after_a_write() => Scenario.RunAsync(3, static kv =>
    {
        kv.Write(0, Put);
        for (var i = 0; i < ContextPruning.MaxStored + 30; i++)
        {
            BeginEpoch(kv, i % 3);
            Update(kv, i % 3);
        }

        kv.Pass(1);
        AssertEqualReplicas(kv, ContextPruning.MaxStored);
    });

    /// <summary>As after a handoff. An orderly restart alone keeps the epoch.</summary>
    private static void BeginEpoch(Scenario kv, int at)
    {
        var counter = kv.At(at, static node => node.Service<INodeStore>().OpenRangeAsync(0, default)).Counter;
        counter.Renew(counter.Actor);
    }

    private static void Update(Scenario kv, int at)
    {
        var read = kv.At(at, static node => node.Coordinator.GetAsync(new GetRequest(Put.Key, null, null), default));
        Assert.Single(read.Siblings);
        var written = kv.Write(at, Put with { Context = read.Context });
        Assert.InRange(Math.Max(read.Context!.Length, written.Context!.Length), 1, ContextTokens.PrunedAbove);
    }

    private static void AssertEqualReplicas(Scenario kv, int actors)
    {
        var sets = Enumerable.Range(0, 3).Select(at => kv.At(at, ReadAsync).Set!).ToList();
        Assert.Single(sets[0].Siblings);
        Assert.Equal(actors, sets[0].Context.Vector.Length);
        Assert.All(sets, set => Assert.True(VersionSets.AreEqual(sets[0], set)));

        static ValueTask<ReadReply> ReadAsync(Simulation.World.SimulatedNode node)
        {
            var ring = node.Service<CurrentRing>().Snapshot;
            var range = KeySpace.RangeOf(Put.Key.Bucket, Put.Key.Key, ring.KeyRanges);
            return node.Replica(range).ReadAsync(Put.Key, ring.VersionOf(range));
        }
    }
}
