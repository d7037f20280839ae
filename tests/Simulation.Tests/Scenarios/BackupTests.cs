using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Catalog;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Deletions;
using OrleansKv.Primitives.Deletions;
using OrleansKv.Primitives.Rules;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Services.Backup;
using OrleansKv.Services.Transfer;
using OrleansKv.Simulation.World;
using OrleansKv.Storage.Log;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>The pages of a backup under faults.</summary>
public sealed class BackupTests
{
    private static readonly BucketProperties OneCopy = Scenario.Plain with { N = 1 };

    [Fact]
    public Task A_write_that_is_handed_off_between_the_reads_of_one_page_is_found() => Scenario.RunAsync(5, kv =>
    {
        kv.MakeBucket("b", OneCopy);
        var (range, nodes) = kv.Place("b", 0);
        var (home, fallback, reader) = (nodes[0], nodes[1], nodes[4]);
        var source = Describe(kv, reader);
        var links = kv.LinksAround(node => node == home);
        links.ForEach(static link => link.Cut());
        kv.Pass(20);
        kv.Write(fallback, Scenario.Put("b", 0));
        // The home is back for all but the fallback.
        NetworkLink[] last = [kv.Link(home, fallback), kv.Link(fallback, home)];
        foreach (var link in links.Except(last)) link.Mend();
        kv.Pass(20);
        Assert.Equal((false, true), (Holds(home), Holds(fallback)));
        Assert.Single(PackedRecords.Unpack(ReadPage().Records));

        // Asked first or at the same time, the home would not have the key yet, and the fallback would have it no more.
        foreach (var link in last) link.Mend();
        kv.Link(reader, fallback).ExtraDelay = TimeSpan.FromSeconds(9);
        var page = ReadPage();
        Assert.Equal((true, false), (Holds(home), Holds(fallback)));
        Assert.Single(PackedRecords.Unpack(page.Records));

        BackupPage ReadPage() => kv.At(reader, node => GrainOf(node).ReadAsync(new(source.Cluster, source.Version, range)));

        bool Holds(int at) => kv.At(at, node => node.Replica(range).ReadAsync(("b", "k0"), RingOf(kv).VersionOf(range))).Set is not null;
    });

    [Fact]
    public async Task A_page_reads_no_more_replicas_in_a_larger_cluster()
    {
        foreach (var nodes in new[] { 8, 16 })
        {
            await Scenario.RunAsync(nodes, kv =>
            {
                kv.MakeBucket("b", Scenario.Plain);
                for (var i = 0; i < 40; i++) kv.Write(0, Scenario.Put("b", i));
                var messages = kv.CountMessages(() => Assert.Equal(40, BackUp(kv).Sets.Count), "ReadHashes", "FindRanges");
                Assert.InRange(messages, 1, 2 * ((32 * BucketRules.MaxN) + nodes));
            });
        }
    }

    [Fact]
    public Task A_write_that_only_the_last_fallback_holds_is_found_or_its_absence_is_named() => Scenario.RunAsync(9, kv =>
    {
        kv.MakeBucket("b", OneCopy);
        var nodes = kv.Place("b", 0).Nodes;
        var (fallback, reader) = (nodes[^1], nodes[1]);
        // What this backup learns of the fallback must not serve the next one.
        Assert.Empty(BackUp(kv, reader).Sets);
        kv.StrandAt(fallback, "b");
        Assert.Single(BackUp(kv, reader).Sets);

        // Too late to tell what it holds, but in time for its page.
        kv.Link(reader, fallback).ExtraDelay = TimeSpan.FromSeconds(6);
        var source = Describe(kv, nodes[2]);
        var cursor = new BackupCursor(source.Cluster, source.Version, kv.Place("b", 0).Range) { Pass = Guid.NewGuid() };
        var head = kv.At(reader, node => GrainOf(node).ReadAsync(cursor)).Head!;
        Assert.True(head.Records == 1 || head.Warnings.Any(NamesFallback));

        kv.Nodes[fallback].Kill();
        Assert.Contains(BackUp(kv, nodes[2]).Warnings, NamesFallback);

        bool NamesFallback(string warning) => warning.StartsWith($"No answer from n{fallback}.", StringComparison.Ordinal);
    });

    [Theory]
    [InlineData(false, 4)]
    [InlineData(true, 4)]
    [InlineData(false, 10)]
    [Trait("Part", "slow")]
    public Task Every_backup_during_a_ring_change_has_each_key_once(bool isCanceled, int size) =>
        Scenario.RunAsync(size, spares: 1, test: kv =>
    {
        kv.MakeBucket("one", OneCopy);
        kv.MakeBucket("agreed", BucketLookup.Linearizable);
        string[] buckets = ["b", "one", "agreed"];
        var (written, phases) = (new List<ObjectKey>(), new HashSet<MovePhase>());
        for (var i = 0; i < 60; i++) Write();
        var id = kv.At(1, node => node.Plans.StageAsync([new(RingChangeKind.Join, $"n{size}"), new(RingChangeKind.Leave, "n0")]))
            .Plans[0].Plan.Id;
        Assert.Null(kv.At(1, node => node.Plans.CommitAsync(id)).Refusal);
        for (var i = 0; i == 0 || RingOf(kv).IsMoving; i++)
        {
            Assert.InRange(i, 0, 500);
            Write();
            var backup = BackUp(kv, 1 + (i % 3), range =>
            {
                var phase = RingOf(kv).LayoutOf(range).Phase;
                if (phases.Add(phase) && phase == MovePhase.Switching && isCanceled)
                    Assert.Null(kv.At(1, node => node.Plans.CancelAsync(id)).Refusal);
            });
            Assert.Empty(backup.Gaps);
            Assert.Empty(written.Except(backup.Sets.Keys));
            if (phases.Contains(MovePhase.Draining)) kv.Pass(1);
        }

        Assert.Superset(new HashSet<MovePhase> { MovePhase.Filling, MovePhase.Switching, MovePhase.Draining }, phases);

        void Write()
        {
            var put = Scenario.Put(buckets[written.Count % 3], written.Count);
            kv.Write(1, put);
            written.Add(put.Key);
        }
    });

    [Fact]
    public Task A_dead_node_is_a_gap_only_where_it_was_needed_and_a_wiped_one_proves_nothing() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("one", OneCopy);
        kv.MakeBucket("fast", Scenario.Plain with { W = 1 });
        kv.MakeBucket("local", Scenario.Plain with { W = new(QuorumKind.LocalQuorum, 0) });
        for (var i = 0; i < 40; i++) kv.Write(0, Scenario.Put("b", i));
        Assert.Empty(BackUp(kv).Warnings);
        var backup = BackUp(kv, 0, range =>
        {
            if (range == 5) kv.Nodes[2].Kill(isHostGone: true);
        });
        Assert.Equal(40, backup.Sets.Count);
        Assert.Equal(
            ["Too few replicas of 'fast' (n=3, w=1): n2 did not answer.", "Too few replicas of 'one' (n=1, w=1): n2 did not answer."],
            backup.Gaps.Order(StringComparer.Ordinal));

        kv.Nodes[1].Kill();
        Assert.Contains("n1, n2 did not answer", Assert.Single(kv.At(0, static node => GrainOf(node).DescribeAsync()).Source!.Gaps));
        kv.Nodes[1].Wipe();
        kv.Run(kv.Nodes[1].StartAsync);
        kv.Pass(10);
        Assert.Contains(
            "Too few replicas of buckets with the default properties (n=3, w=2): n1 is being refilled, n2 did not answer.",
            BackUp(kv).Gaps);
    });

    [Fact]
    [Trait("Part", "slow")]
    public Task A_register_that_only_a_minority_accepted_loses_to_what_was_chosen_later() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", BucketLookup.Linearizable);
        var nodes = kv.Place("b", 0).Nodes;
        Pause(kv);
        kv.Write(nodes[0], Put(1));
        var links = kv.LinksAround(node => node == nodes[0]);
        links.ForEach(static link => link.Cut());
        Assert.NotNull(kv.At(nodes[0], node => node.Coordinator.PutAsync(Put(2), default)).Error);
        kv.Pass(15);
        kv.Write(nodes[1], Put(3));
        links.ForEach(static link => link.Mend());
        kv.Nodes[nodes[1]].Kill();
        kv.Pass(15);
        var backup = BackUp(kv, nodes[0]);
        Assert.Empty(backup.Gaps);
        Assert.Equal(3, RegisterRecords.ProposalOf(Assert.Single(backup.Sets).Value)!.Content.Value[0]);

        static PutRequest Put(byte value) => new(("b", "k0"), [value], null, null, null, null, null);
    });

    [Fact]
    [Trait("Part", "slow")]
    public Task Keys_that_wait_for_their_sweep_and_buckets_that_are_made_later_are_left_out() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("agreed", BucketLookup.Linearizable);
        foreach (var bucket in new[] { "b", "agreed", "kept" }) kv.Write(0, Scenario.Put(bucket, 0));
        kv.Pass(1);
        // Only the merging node knows of the deletions, so the others still hold the values.
        var now = kv.Nodes[0].Clock.UtcNow.ToUnixTimeMilliseconds();
        foreach (var bucket in new[] { "b", "agreed" })
            kv.Nodes[0].Service<DeletionTable>().Learn([new Deletion(bucket, bucket, DeletionScope.Keys, null, now)]);
        var backup = BackUp(kv, 0, range =>
        {
            if (range > 0) return;
            kv.MakeBucket("later", OneCopy);
            kv.Write(0, Scenario.Put("later", 0));
        });
        // The sweep of a register leaves a tombstone.
        Assert.Equal("kept", Assert.Single(backup.Sets, static each => !each.Value.Siblings[0].Content.IsTombstone).Key.Bucket);
    });

    [Fact]
    [Trait("Part", "slow")]
    public Task A_record_that_no_replica_can_read_is_a_gap() => Scenario.RunAsync(3, kv =>
    {
        kv.Write(0, Scenario.Put("b", 0) with { W = 3 });
        Pause(kv);
        kv.Nodes[0].Disk.FailingReads = 1_000;
        var backup = BackUp(kv);
        Assert.Equal((1, 0), (backup.Sets.Count, backup.Gaps.Count));
        foreach (var node in kv.Nodes) node.Disk.FailingReads = 1_000;
        Assert.Contains(BackUp(kv).Gaps, static gap => gap.StartsWith("The key 'k0' of 'b' is damaged", StringComparison.Ordinal));
    });

    [Fact]
    [Trait("Part", "slow")]
    public Task Pages_are_bounded_and_replicas_that_differ_lose_no_key_at_their_ends() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("one", OneCopy);
        var keys = new[] { "b", "one" }.SelectMany(static bucket => Enumerable.Range(0, 100_000).Select(i => new ObjectKey(bucket, $"k{i}"))
            .Where(static key => KeySpace.RangeOf(key.Bucket, key.Key, 32) == 0).Take(1_100)).ToList();
        foreach (var (i, key) in keys.Index()) kv.Write(0, new(key, [.. new byte[i < 8 ? 900_000 : 1]], null, null, null, null, null));
        Assert.Equal(keys.Count, BackUp(kv).Sets.Count);
    });

    [Fact]
    [Trait("Part", "slow")]
    public Task The_age_is_the_same_on_all_nodes_survives_their_restart_and_never_grows_by_an_older_backup() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("one", OneCopy);
        var (cluster, now) = (Describe(kv, 0).Cluster, kv.Nodes[0].Clock.UtcNow.ToUnixTimeMilliseconds());
        Assert.NotNull(kv.At(0, node => GrainOf(node).CompleteAsync("other", now)));
        Assert.Equal(0, kv.Nodes[0].Service<BackupAge>().Seconds);
        kv.Nodes[2].Kill();
        foreach (var began in new[] { long.MaxValue, now - 500_000 })
            Assert.Null(kv.At(0, node => GrainOf(node).CompleteAsync(cluster, began)));
        Assert.Equal(1, kv.Nodes[0].Service<BackupAge>().Seconds);
        foreach (var node in kv.Nodes[..2]) node.Kill();
        kv.Pass(100);
        kv.Run(() => Task.WhenAll(kv.Nodes.Select(static node => node.StartAsync())));
        kv.Pass(5);
        Assert.All(kv.Nodes, static node => Assert.InRange(node.Service<BackupAge>().Seconds, 104, 120));
    });

    [Fact]
    [Trait("Part", "slow")]
    public Task A_page_of_another_cluster_or_beyond_the_ranges_is_refused() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("one", OneCopy);
        var source = Describe(kv, 0);
        var good = new BackupCursor(source.Cluster, source.Version, 31, ulong.MaxValue);
        BackupCursor[] cursors = [good, good with { Range = 32 }, good with { Cluster = "other" }, good with { Catalog = 1_000 }];
        Assert.Equal(
            [null, KvErrorCode.InvalidArgument, KvErrorCode.InvalidArgument, KvErrorCode.QuorumNotMet],
            cursors.Select(cursor => kv.At(0, node => GrainOf(node).ReadAsync(cursor)).Error?.Code));
    });

    [Fact]
    [Trait("Part", "slow")]
    public Task The_only_replica_of_a_zone_is_a_local_quorum() => Scenario.RunAsync(3, zones: 3, test: kv =>
    {
        kv.MakeBucket("local", Scenario.Plain with { W = new(QuorumKind.LocalQuorum, 0) });
        kv.Nodes[2].Kill();
        Assert.Equal(["Too few replicas of 'local' (n=3, local quorum): n2 did not answer."], BackUp(kv).Gaps);
    });

    [Fact]
    public Task A_node_that_missed_a_restore_and_has_no_hints_denies_no_key_while_its_repair_stalls() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Scenario.Plain);
        kv.Write(0, Scenario.Put("b", 0));
        var set = Assert.Single(BackUp(kv).Sets).Value;
        var records = Enumerable.Range(1, 1_000).Select(i => new KeyVersions(("b", $"k{i}"), set)).ToList();
        using var body = new MemoryStream();
        LooseRecords.Write(records, body);
        kv.Nodes[2].Kill();
        kv.Pass(15);
        Assert.Null(kv.At(0, node => node.Service<IGrainFactory>().GetGrain<IRestoreGrain>(0).RestoreAsync(new([.. body.ToArray()]))));
        Assert.False(Lags("n1"));

        // A restart drops the hints of home replicas, as an overflow would.
        foreach (var node in kv.Nodes[..2]) node.Kill();
        kv.Run(() => Task.WhenAll(kv.Nodes.Select(static node => node.StartAsync())));
        Pause(kv);
        kv.Pass(5);
        Assert.False(Denies(0));
        kv.Pass(20);
        Assert.False(Lags("n2"));

        Repair(keys: 400);
        kv.Pass(20);
        Assert.True(Lags("n2"));
        Assert.DoesNotContain(Enumerable.Range(1, 50), Denies);
        Repair(keys: null);
        kv.Pass(20);
        Assert.False(Lags("n2"));

        bool Lags(string name) => kv.Nodes[0].Service<Peers>() is var peers && peers.CallsTo(name).MayLag(peers.Time);

        bool Denies(int key) => kv.At(2, node => node.Coordinator.GetAsync(new(("b", $"k{key}"), 1, null), default)).Siblings.IsEmpty;

        void Repair(int? keys) => kv.At(2, async node =>
        {
            var grain = node.Service<IGrainFactory>().GetGrain<IAntiEntropyGrain>("n2");
            await grain.SetPausedAsync(false);
            while ((await grain.GetStatusAsync()).KeysRepaired < keys)
                await Task.Delay(TimeSpan.FromMilliseconds(1), node.Service<Peers>().Time);
            await grain.SetPausedAsync(keys is not null);
            return true;
        });
    });

    private static IBackupGrain GrainOf(SimulatedNode node) => node.Service<IGrainFactory>().GetGrain<IBackupGrain>(0);

    private static RingSnapshot RingOf(Scenario kv) => kv.Nodes[1].Service<CurrentRing>().Snapshot;

    private static CatalogRecord Describe(Scenario kv, int at) => kv.At(at, static node => GrainOf(node).DescribeAsync()).Source!.Catalog;

    private static void Pause(Scenario kv) =>
        kv.At(0, static node => node.Service<IGrainFactory>().GetGrain<IRepairGrain>(0).SetPausedAsync(true));

    private static Taken BackUp(Scenario kv, int at = 0, Action<int>? beforeRange = null)
    {
        var (source, taken, failures, pass) = (Describe(kv, at), new Taken([], [], []), 0, Guid.NewGuid());
        for (var range = 0; range < 32; range++)
        {
            beforeRange?.Invoke(range);
            for (ulong? next = 0; next is { } from;)
            {
                var cursor = new BackupCursor(source.Cluster, source.Version, range, from) { Pass = pass };
                var (error, head, records) = kv.At(at, node => GrainOf(node).ReadAsync(cursor));
                Assert.True(error is null || ++failures < 20, error?.Detail);
                if (head is null) continue;
                Assert.InRange(records.Sum(static chunk => chunk.Value.Length), 0, ReplicaBackup.PageBytes);
                foreach (var (key, set) in PackedRecords.Unpack(records)) taken.Sets.Add(key, set);
                taken.Gaps.UnionWith(head.Gaps);
                taken.Warnings.UnionWith(head.Warnings);
                next = head.Next;
            }
        }

        return taken;
    }

    private sealed record Taken(Dictionary<ObjectKey, VersionSet> Sets, HashSet<string> Gaps, HashSet<string> Warnings);
}
