using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Deletions;
using OrleansKv.Membership;
using OrleansKv.Primitives.Deletions;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Reaping;
using OrleansKv.Ring;
using OrleansKv.Simulation.World.Disk;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>Nodes that start on a disk from before the others reaped. Even keys are deleted meanwhile, odd ones stay.</summary>
[Trait("Part", "long")]
public sealed class OldCopyTests
{
    private const int Keys = 12;

    private static readonly string[] Buckets = ["plain", "lww", "counter", "set"];

    private static readonly ReapingOptions Often = new()
    {
        Interval = TimeSpan.FromSeconds(1),
        ConfirmedFor = TimeSpan.FromSeconds(1),
        Grace = TimeSpan.FromSeconds(2),
    };

    [Theory]
    [InlineData(3, false)]
    [InlineData(3, true)]
    [InlineData(5, false)]
    public Task A_node_on_an_old_copy_never_shows_what_was_reaped(int nodes, bool isCopy) => RunAsync(nodes, kv =>
    {
        Fill(kv);
        var files = kv.Nodes[0].Disk.Copy(keepsStamps: !isCopy);
        DeleteAndReap(kv);
        kv.Nodes[0].Kill();
        kv.Nodes[0].Disk.Restore(files);
        kv.Run(kv.Nodes[0].StartAsync);
        for (var second = 0; second < 10; second++, kv.Pass(1))
            Assert.DoesNotContain(AllKeys(), each => each.Key % 2 == 0 && Shows(kv, 0, each.Bucket, each.Key, 1) == true);
        AssertClean(kv);
    });

    [Fact]
    public Task A_value_that_was_replaced_by_one_that_expired_stays_away() => RunAsync(3, kv =>
    {
        Fill(kv);
        var snapshot = kv.Nodes[0].Disk.TakeSnapshot();
        kv.Write(1, Scenario.Put("lww", 0) with { Ttl = TimeSpan.FromSeconds(1) });
        kv.Pass(15);
        Assert.False(kv.Holds(1, "lww", 0));
        Revert(kv, (0, snapshot));
        kv.Pass(90);
        Assert.All([0, 1, 2], node => Assert.Equal((false, true), (kv.Holds(node, "lww", 0), kv.Holds(node, "lww", 1))));
    });

    [Fact]
    public Task The_keys_of_a_forgotten_prefix_deletion_stay_away() => RunAsync(3, kv =>
    {
        Fill(kv);
        var snapshot = kv.Nodes[0].Disk.TakeSnapshot();
        Assert.Null(kv.At(1, static node =>
            node.Service<IGrainFactory>().GetGrain<IClusterGrain>(0).StartDeletionAsync("plain", DeletionScope.Prefix, "k2")).Error);
        kv.Pass(120);
        Assert.Empty(kv.Nodes[1].Service<DeletionTable>().All);
        Revert(kv, (0, snapshot));
        kv.Pass(90);
        Assert.All([0, 1, 2], node => Assert.Equal((false, true), (kv.Holds(node, "plain", 2), kv.Holds(node, "plain", 3))));
    });

    [Theory]
    [InlineData(3, 1)]
    [InlineData(3, 2)]
    [InlineData(5, 2)]
    public Task Writes_of_old_nodes_that_are_cut_off_stay_without_what_they_were_written_beside(int nodes, int old) => RunAsync(nodes, kv =>
    {
        Fill(kv);
        var snapshots = kv.Nodes[..old].Select(static (node, i) => (i, node.Disk.TakeSnapshot())).ToArray();
        DeleteAndReap(kv);
        var links = kv.LinksAround(node => node < old);
        links.ForEach(static link => link.Cut());
        Revert(kv, snapshots);
        kv.Pass(30);
        // Key 0 was reaped, and the old nodes cannot know.
        kv.Write(0, Scenario.Put("plain", 0) with { Value = [2], W = 1 });
        kv.Write(0, Scenario.Put("plain", Keys) with { W = 1 });
        var increment = new DataUpdate(("counter", "k0"), DataOperation.Increment(1), W: 1);
        Assert.Null(kv.At(0, node => node.Data.UpdateAsync(increment, default)).Error);
        kv.Pass(5);
        links.ForEach(static link => link.Mend());

        AssertClean(kv, from: 1);
        Assert.Equal(2, Assert.Single(Assert.Single(Get(kv, nodes - 1, "plain", 0, 3).Siblings).Content.Value));
        Assert.Equal(1, kv.At(nodes - 1, static node => node.Data.ReadAsync(new(("counter", "k0"), 3), default)).Value!.Number);
        Assert.True(Shows(kv, nodes - 1, "plain", Keys, 3));
    });

    [Fact]
    public Task An_old_node_that_reaches_only_another_one_hears_of_it_from_that() => RunAsync(3, kv =>
    {
        Fill(kv);
        var snapshots = kv.Nodes[..2].Select(static (node, i) => (i, node.Disk.TakeSnapshot())).ToArray();
        DeleteAndReap(kv);
        kv.Nodes[2].Kill();
        Revert(kv, snapshots);
        kv.Pass(20);
        kv.Link(0, 2).Cut();
        kv.Link(2, 0).Cut();
        kv.Run(kv.Nodes[2].StartAsync);
        kv.Pass(150);
        Assert.All([1, 2], node => Assert.False(kv.Holds(node, "plain", 0)));
        kv.Link(0, 2).Mend();
        kv.Link(2, 0).Mend();
        AssertClean(kv);
    });

    [Fact]
    public Task A_node_that_crashes_in_its_recovery_withholds_its_keys_even_if_it_is_then_alone() => RunAsync(3, kv =>
    {
        Fill(kv);
        var snapshot = kv.Nodes[0].Disk.TakeSnapshot();
        DeleteAndReap(kv);
        Revert(kv, (0, snapshot));
        for (var looks = 0; Enumerable.Range(0, 32).All(kv.Nodes[0].Service<RangeCompleteness>().IsWithheld); looks++)
        {
            Assert.InRange(looks, 0, 30_000);
            kv.Pass(TimeSpan.FromMilliseconds(1));
        }

        Assert.True(kv.Nodes[0].Service<NodeHorizon>().State.IsBehind);
        foreach (var node in kv.Nodes) node.Kill();
        kv.Run(kv.Nodes[0].StartAsync);
        kv.Pass(30);
        Assert.DoesNotContain(AllKeys(), each => each.Key % 2 == 0 && Shows(kv, 0, each.Bucket, each.Key, 1) == true);
        kv.Run(() => Task.WhenAll(kv.Nodes[1].StartAsync(), kv.Nodes[2].StartAsync()));
        AssertClean(kv);
    });

    [Fact]
    public Task A_new_disk_that_was_filled_from_an_old_copy_passes_nothing_on() => RunAsync(3, kv =>
    {
        Fill(kv);
        var snapshot = kv.Nodes[0].Disk.TakeSnapshot();
        DeleteAndReap(kv);
        foreach (var node in kv.Nodes) node.Kill();
        kv.Nodes[1].Wipe();
        Revert(kv, (0, snapshot));
        kv.Run(kv.Nodes[1].StartAsync);
        kv.Pass(90);
        Assert.True(kv.Holds(1, "plain", 0));
        kv.Run(kv.Nodes[2].StartAsync);
        AssertClean(kv);
    });

    [Fact]
    public Task An_old_copy_keeps_the_keys_of_which_it_has_the_last_copy() => RunAsync(3, kv =>
    {
        Fill(kv);
        kv.MakeBucket("single", Scenario.Plain with { N = 1 });
        kv.MakeBucket("pair", Scenario.Plain with { N = 2 });
        var onlyOld = Enumerable.Range(0, 100).First(key => !kv.Place("pair", key).Nodes[..2].Contains(2));
        kv.Write(0, Scenario.Put("pair", onlyOld));
        for (var key = 0; key < Keys; key++) kv.Write(0, Scenario.Put("single", key));
        var snapshots = kv.Nodes[..2].Select(static (node, i) => (i, node.Disk.TakeSnapshot())).ToArray();
        DeleteAndReap(kv);
        Revert(kv, snapshots);
        AssertClean(kv);
        Assert.True(Shows(kv, 2, "pair", onlyOld, 2));
        Assert.All(Enumerable.Range(0, Keys), key => Assert.True(Shows(kv, 2, "single", key, 1)));
    });

    [Fact]
    public Task A_replica_with_a_damaged_log_cannot_say_that_a_key_was_reaped() => RunAsync(3, kv =>
    {
        Fill(kv);
        kv.MakeBucket("pair", Scenario.Plain with { N = 2 });
        var shared = Enumerable.Range(0, 100).Where(key => !kv.Place("pair", key).Nodes[..2].Contains(2)).ToList();
        foreach (var key in shared) kv.Write(0, Scenario.Put("pair", key) with { Value = [.. new byte[4_000]] });
        var snapshot = kv.Nodes[0].Disk.TakeSnapshot();
        DeleteAndReap(kv);
        kv.Nodes[0].Kill();
        kv.Nodes[1].Kill();
        var disk = kv.Nodes[1].Disk;
        for (var flips = 0; flips < 40; flips++) disk.FlipBit();
        disk.Index = new();
        kv.Run(kv.Nodes[1].StartAsync);
        Revert(kv, (0, snapshot));
        kv.Pass(100);
        Assert.All(shared, key => Assert.True(Shows(kv, 2, "pair", key, 2)));
    });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public Task A_cold_copy_of_all_nodes_starts_with_all_that_it_had(int nodes) => RunAsync(nodes, kv =>
    {
        Fill(kv);
        DeleteAndReap(kv);
        kv.Write(0, Scenario.Put("plain", Keys));
        foreach (var node in kv.Nodes) kv.Run(node.StopAsync);
        foreach (var node in kv.Nodes) node.Disk.Restore(node.Disk.Copy());
        kv.Run(() => Task.WhenAll(kv.Nodes.Select(static node => node.StartAsync())));
        Assert.All(kv.Nodes, static node => Assert.False(node.Service<NodeHorizon>().State.IsBehind));
        AssertClean(kv);
        Assert.True(Shows(kv, 0, "plain", Keys, nodes));
    });

    [Fact]
    public Task Nodes_that_join_while_keys_are_reaped_are_never_behind() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("short", Scenario.Plain with { Ttl = TimeSpan.FromSeconds(1) });
        var staged = kv.At(0, static node => node.Plans.StageAsync([new(RingChangeKind.Join, "n3"), new(RingChangeKind.Join, "n4")]));
        for (var key = 0; key < 600; key++, kv.Pass(TimeSpan.FromMilliseconds(50)))
        {
            if (key == 200) Assert.Null(kv.At(0, node => node.Plans.CommitAsync(staged.Plans[0].Plan.Id)).Refusal);
            kv.Write(0, Scenario.Put("short", key));
            Assert.All(kv.Nodes, static node => Assert.False(node.Service<NodeHorizon>().State.IsBehind));
        }

        Assert.NotEqual(ReapHorizon.None, kv.Nodes[4].Service<NodeHorizon>().State.Reached);
    }, spares: 2, reaping: Often);

    [Fact]
    public Task A_cluster_with_nothing_to_reap_stores_no_further_horizon() => RunAsync(3, kv =>
    {
        Fill(kv);
        DeleteAndReap(kv);
        var state = kv.Nodes[0].Service<NodeHorizon>().State;
        kv.Pass(30);
        Assert.Equal(state, kv.Nodes[0].Service<NodeHorizon>().State);
    });

    private static Task RunAsync(int nodes, Action<Scenario> test) =>
        Scenario.RunAsync(nodes, test, limits: new() { Remember = TimeSpan.FromSeconds(10) }, reaping: Often);

    private static IEnumerable<(string Bucket, int Key)> AllKeys() =>
        from bucket in Buckets from key in Enumerable.Range(0, Keys) select (bucket, key);

    private static void Fill(Scenario kv)
    {
        kv.MakeBucket("plain", Scenario.Plain);
        kv.MakeBucket("lww", Scenario.Plain with { Conflict = ConflictPolicy.LastWriteWins });
        kv.MakeBucket("counter", Scenario.Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Counter });
        kv.MakeBucket("set", Scenario.Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Set });
        foreach (var (bucket, key) in AllKeys())
        {
            var operation = bucket == "counter" ? DataOperation.Increment(100) : DataOperation.ChangeSet(["element"], []);
            if (bucket is "plain" or "lww") kv.Write(0, Scenario.Put(bucket, key));
            else Assert.Null(kv.At(0, node => node.Data.UpdateAsync(new((bucket, $"k{key}"), operation), default)).Error);
        }

        kv.Pass(2);
    }

    private static void DeleteAndReap(Scenario kv)
    {
        foreach (var (bucket, key) in AllKeys().Where(static each => each.Key % 2 == 0))
            Assert.Null(kv.At(0, node => node.Coordinator.DeleteAsync(new((bucket, $"k{key}"), null, null, null, null), default)).Error);
        kv.Pass(5);
        for (var seconds = 0; Enumerable.Range(0, kv.Nodes.Length).Any(at => StatusOf(at).Pending > 0); seconds++, kv.Pass(1))
            Assert.InRange(seconds, 0, 300);
        kv.Pass(5);

        ReapStatus StatusOf(int at) =>
            kv.At(at, static node => node.Service<IGrainFactory>().GetGrain<IReapGrain>(node.Name).GetStatusAsync());
    }

    private static void Revert(Scenario kv, params (int Node, DiskSnapshot Snapshot)[] snapshots)
    {
        foreach (var (node, snapshot) in snapshots)
        {
            kv.Nodes[node].Kill();
            kv.Nodes[node].Disk.Revert(snapshot);
        }

        kv.Run(() => Task.WhenAll(snapshots.Select(each => kv.Nodes[each.Node].StartAsync())));
    }

    /// <summary>After a round of repair, all replicas together have the odd keys and no others, and every node counts again.</summary>
    private static void AssertClean(Scenario kv, int from = 0)
    {
        kv.Pass(100);
        Assert.All(kv.Nodes, static node => Assert.False(node.Service<RangeCompleteness>().IsRefilling));
        Assert.All(AllKeys().Where(each => each.Key >= from), each =>
            Assert.Equal(each.Key % 2 == 1, Shows(kv, 0, each.Bucket, each.Key, Math.Min(3, kv.Nodes.Length))));
    }

    private static GetResult Get(Scenario kv, int at, string bucket, int key, int r) =>
        kv.At(at, node => node.Coordinator.GetAsync(new((bucket, $"k{key}"), r, null), default));

    /// <summary>Null if the read fails.</summary>
    private static bool? Shows(Scenario kv, int at, string bucket, int key, int r) =>
        Get(kv, at, bucket, key, r) is { Error: null } result ? !result.Siblings.IsEmpty : null;
}
