using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Services.Reaping;
using OrleansKv.Storage;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>When expired keys leave the stores, with the default settings.</summary>
public sealed class ExpiryTests
{
    private const int TwoRounds = 130;

    /// <summary>A removal that overlaps an exchange leaves the last copy. That takes the next exchange, and two more rounds.</summary>
    private const int WithRepeat = TwoRounds + 60 + TwoRounds;

    private static readonly BucketProperties Linearizable =
        Scenario.Plain with { Conflict = ConflictPolicy.LastWriteWins, Consistency = Consistency.Linearizable };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Expired_keys_leave_within_two_rounds_whether_read_or_not_and_deleted_ones_stay(bool isLinearizable) =>
        Scenario.RunAsync(3, kv =>
        {
            kv.MakeBucket("b", isLinearizable ? Linearizable : Scenario.Plain);
            kv.Write(0, Expiring(0));
            kv.Write(1, Expiring(1));
            kv.Write(2, Expiring(2) with { Context = kv.Write(2, Scenario.Put("b", 2)).Context });
            kv.Write(0, Expiring(3) with { Ttl = TimeSpan.FromHours(1) });
            kv.Write(0, Expiring(4));
            var delete = new DeleteRequest(("b", "k4"), null, null, null, null, null);
            Assert.Null(kv.At(0, node => node.Coordinator.DeleteAsync(delete, default)).Error);
            kv.Pass(3);
            kv.At(0, node => node.Coordinator.GetAsync(new GetRequest(("b", "k1"), null, null), default));

            kv.Pass(TwoRounds);

            Assert.All([0, 1, 2], node => Assert.Equal(["k3", "k4"], Held(kv, node)));
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task New_keys_leave_within_seconds_while_many_are_written(bool isLinearizable) => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", isLinearizable ? Linearizable : Scenario.Plain);
        for (var i = 0; i < 50; i++) kv.Write(i % 3, Expiring(i));
        kv.Pass(10);
        Assert.Equal(50, Held(kv, 0).Count);

        PassBusy(kv, 8);

        Assert.All([0, 1, 2], node => Assert.Empty(Held(kv, node)));
    });

    [Fact]
    public Task A_value_that_replaced_another_outlasts_a_late_copy_of_that() => Scenario.RunAsync(3, kv =>
    {
        var (old, range) = (kv.Write(0, Scenario.Put("b", 0)), KeySpace.RangeOf("b", "k0", 32));
        var version = kv.Nodes[0].Service<CurrentRing>().Snapshot.VersionOf(range);
        kv.Pass(1);
        var late = kv.At(0, node => node.Replica(range).ReadAsync(("b", "k0"), version)).Set!;
        kv.Write(0, Expiring(0) with { Context = old.Context });
        PassBusy(kv, 58);

        kv.At(1, node => node.Replica(range).MergeAsync(new MergeCommand(("b", "k0"), late, ConflictPolicy.Siblings, version)));
        PassBusy(kv, 12);

        Assert.Empty(Held(kv, 1));
    });

    [Fact]
    public Task With_a_node_down_only_the_linearizable_keys_of_other_nodes_leave_until_it_is_back() => Scenario.RunAsync(5, kv =>
    {
        kv.MakeBucket("lin", Linearizable);
        for (var i = 0; i < 60; i++) kv.Write(0, Expiring(i, i % 2 == 0 ? "b" : "lin"));
        kv.Pass(1);
        var (plain, shared) = (Held(kv, 0), Held(kv, 0, "lin").Intersect(Held(kv, 4, "lin")).ToList());
        Assert.InRange(shared.Count, 1, Held(kv, 0, "lin").Count - 1);

        kv.Nodes[4].Kill();
        kv.Pass(WithRepeat);
        Assert.Equal(plain, Held(kv, 0));
        Assert.Equal(shared, Held(kv, 0, "lin"));

        kv.Run(kv.Nodes[4].StartAsync);
        kv.Pass(WithRepeat);
        Assert.All([0, 4], node => Assert.Empty(Held(kv, node).Concat(Held(kv, node, "lin"))));
    });

    [Fact]
    public Task An_expired_register_stays_while_it_owes_an_answer() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Linearizable);
        var put = Expiring(0) with { IdempotencyKey = "once" };
        var first = kv.Write(0, put);
        PassBusy(kv, 20);
        Assert.Equal(first.Revision, kv.Write(1, put).Revision);

        foreach (var node in kv.Nodes) node.Clock.Offset = TimeSpan.FromMinutes(10);
        kv.Pass(TwoRounds);
        Assert.Empty(Held(kv, 0));
    });

    private static PutRequest Expiring(int key, string bucket = "b") => Scenario.Put(bucket, key) with { Ttl = TimeSpan.FromSeconds(2) };

    /// <summary>Each second, the nodes admit what counts as a round's worth of new keys.</summary>
    private static void PassBusy(Scenario kv, int seconds)
    {
        var large = new ObjectKey("other", new string('k', ReapGrain.BytesPerRound / sizeof(char)));
        for (; seconds > 0; seconds--)
        {
            foreach (var node in kv.Nodes) node.Service<NodeMemory>().Admits(large, mayUseReserve: false);
            kv.Pass(1);
        }
    }

    private static List<string> Held(Scenario kv, int at, string bucket = "b") => kv.At(at, async node =>
    {
        List<StoredKey> keys = [];
        for (var range = 0; range < 32; range++)
            keys.AddRange(await (await node.Service<INodeStore>().OpenRangeAsync(range, default)).ListAsync());
        return keys.Where(each => each.Key.Bucket == bucket).Select(static each => each.Key.Key).Order(StringComparer.Ordinal).ToList();
    });
}
