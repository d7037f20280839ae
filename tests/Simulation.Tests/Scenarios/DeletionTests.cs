using System.Collections.Immutable;
using System.Text;
using OrleansKv.Backup;
using OrleansKv.Catalog;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Catalog;
using OrleansKv.DataTypes;
using OrleansKv.Deletions;
using OrleansKv.Listing;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Primitives.Deletions;
using OrleansKv.Replicas;
using OrleansKv.Services.Backup;
using OrleansKv.Services.Deletions;
using OrleansKv.Simulation.Deletions;
using OrleansKv.Storage;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>Emptying and dropping the bucket "b" under faults.</summary>
public sealed class DeletionTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly ObjectKey Key = new("b", "k0");
    private static readonly BucketProperties Counters = Scenario.Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Counter };

    [Fact]
    public Task What_only_an_absent_node_holds_goes_although_all_restart_and_the_called_node_is_wiped() => Scenario.RunAsync(3, kv =>
    {
        kv.Write(2, Scenario.Put("b", 0));
        var links = Isolate(kv, 2);
        kv.Write(2, Scenario.Put("b", 1) with { W = 1 });
        Assert.Null(Start(kv));
        kv.Write(2, Scenario.Put("b", 2) with { W = 1 });
        Assert.Equal((DeletionState.Waiting, "n2"), (Status(kv).State, Status(kv).PendingNodes.Single()));

        foreach (var node in kv.Nodes) node.Kill();
        kv.Nodes[0].Wipe();
        links.ForEach(static link => link.Mend());
        foreach (var node in kv.Nodes.Reverse()) kv.Run(node.StartAsync);
        kv.Pass(20);
        Assert.Equal(DeletionState.Done, Status(kv).State);
        Assert.All([0, 1, 2], at => Assert.Equal(["k2"], Keys(kv, at)));
    });

    [Fact]
    public Task A_record_that_the_sweep_could_not_read_is_removed_after_a_restart() => Scenario.RunAsync(3, kv =>
    {
        var node = kv.Nodes[2];
        for (var i = 0; i < 20; i++) kv.Write(0, Scenario.Put("b", i) with { W = 3 });
        node.Disk.FailingReads = 1;
        // Half of all reads come from the page cache, and do not fail.
        Assert.Contains(Enumerable.Range(0, 20), i => kv.At(2, async at =>
        {
            var range = await at.Service<INodeStore>().OpenRangeAsync(KeySpace.RangeOf("b", $"k{i}", 32), default);
            return await Record.ExceptionAsync(() => range.ReadAsync(new ObjectKey("b", $"k{i}")).AsTask()) is RecordDamagedException;
        }));
        Assert.Null(Start(kv));
        // No pause: repair is not to replace the record first.
        Assert.Contains(Enumerable.Range(0, 1_000), _ => Status(kv).State == DeletionState.Done);
        node.Kill();
        kv.Run(node.StartAsync);
        kv.Pass(1);
        Assert.False(kv.At(2, static at => at.Service<IGrainFactory>().GetGrain<ICatalogGrain>(at.Name).HasKeysAsync("b", 0, at.Name)));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task A_node_that_was_cut_off_learns_the_deletion_with_its_first_quorum(bool lists) => Scenario.RunAsync(3, kv =>
    {
        kv.Write(2, Scenario.Put("b", 0));
        var links = Isolate(kv, 2);
        Assert.Null(Start(kv));
        links.ForEach(static link => link.Mend());
        if (lists) Assert.Empty(Keys(kv, 2));
        else Assert.True(kv.At(2, node => node.Coordinator.GetAsync(new(Key, null, null), default)) is { Error: null, Siblings: [] });
    });

    [Fact]
    public Task An_increment_on_a_cut_off_node_counts_without_bringing_the_old_count_back() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Counters);
        Increment(kv, 2, 100);
        kv.Pass(1);
        var links = Isolate(kv, 2);
        Assert.Null(Start(kv));
        Increment(kv, 2, 1);
        Increment(kv, 0, 10);
        links.ForEach(static link => link.Mend());
        kv.Pass(10);
        Assert.Equal(11, kv.At(2, node => node.Data.ReadAsync(new DataRead(Key, 3), default)).Value!.Number);
    });

    [Theory]
    [InlineData(Consistency.Eventual)]
    [InlineData(Consistency.Linearizable)]
    public Task Clocks_of_nodes_that_answer_may_differ_up_to_the_drift_limit(Consistency consistency) => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Scenario.Plain with { Consistency = consistency });
        kv.Nodes[1].Clock.Offset = TimeSpan.FromSeconds(61);
        Assert.Contains("clock of node n1", Start(kv)!.Detail, StringComparison.Ordinal);
        kv.Nodes[1].Clock.Offset = TimeSpan.FromSeconds(59);
        kv.Pass(3);
        for (var i = 0; i < 5; i++) kv.Write(1, Scenario.Put("b", i));
        Assert.Null(Start(kv));
        for (var i = 5; i < 9; i++) kv.Write(2, Scenario.Put("b", i));
        Assert.Equal(["k5", "k6", "k7", "k8"], Keys(kv, 0));
    }, hasOwnClocks: true);

    [Fact]
    public Task A_minority_deletes_nothing() => Scenario.RunAsync(3, kv =>
    {
        kv.Write(0, Scenario.Put("b", 0));
        kv.Nodes[2].Kill();
        kv.Nodes[1].Kill();
        Assert.Equal(FailureOutcome.NotDone, Start(kv)!.Outcome);
        kv.Run(kv.Nodes[1].StartAsync);
        kv.Pass(3);
        Assert.Equal(["k0"], Keys(kv, 0));
    });

    [Fact]
    public Task A_full_table_refuses_deletions_until_finished_ones_are_forgotten_and_a_drop_outlasts_that() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Counters);
        var now = kv.Nodes[0].Clock.UtcNow;
        var others = Enumerable.Range(1, DeletionTable.Capacity - 1)
            .Select(i => new Deletion($"{i}", "x", default, $"{i}", now.ToUnixTimeMilliseconds()));
        Assert.Null(kv.At(0, async node => await node.Service<ClusterCatalog>()
            .ChangeAsync(state => state.Delete(others, DeletionTable.Capacity), now.AddSeconds(5))));
        Assert.Null(Start(kv, DeletionScope.Bucket));
        Assert.Equal(KvErrorCode.Overloaded, Start(kv)!.Code);
        kv.Pass(3);
        foreach (var node in kv.Nodes) node.Clock.Offset = TimeSpan.FromMinutes(1);
        kv.Pass(3);
        foreach (var node in kv.Nodes) node.Kill();
        foreach (var node in kv.Nodes) kv.Run(node.StartAsync);
        kv.Pass(3);
        Assert.All(kv.Nodes, static node => Assert.Empty(node.Service<DeletionTable>().All));
        Assert.Empty(Buckets(kv));
        Assert.Null(Start(kv));
    });

    [Theory]
    [InlineData(Consistency.Strong, true)]
    [InlineData(Consistency.Linearizable, false)]
    [InlineData(Consistency.Linearizable, true)]
    public Task A_backup_brings_back_what_was_deleted(Consistency consistency, bool drops) => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Scenario.Plain with { Consistency = consistency, Ttl = Hour });
        kv.Write(0, Scenario.Put("b", 0));
        kv.Pass(1);
        var (metadata, catalog) = (new BackupMetadata(), kv.Nodes[0].Service<NodeCatalog>().State.Snapshot());
        var state = ImmutableArray.Create(NodeStates.Serialize(new CatalogJournal.Kept { Record = catalog }));
        metadata.Learn(new[] { state }.ToLookup(static _ => CatalogJournal.Name));
        var (name, properties) = Assert.Single(metadata.Properties);
        BackupRecords[] backup = [Copy(kv, name, properties), Copy(kv, Key)];
        Assert.Null(Start(kv, drops ? DeletionScope.Bucket : DeletionScope.Keys));
        Assert.Empty(Keys(kv, 1));
        foreach (var records in backup)
            Assert.Null(kv.At(1, node => node.Service<IGrainFactory>().GetGrain<IRestoreGrain>(0).RestoreAsync(records)));
        kv.Pass(3);
        Assert.Equal(["k0"], Keys(kv, 2));
        Assert.Equal((consistency, Hour), (Properties(kv, 2).Consistency, Properties(kv, 2).Ttl));
    });

    [Fact]
    public Task A_dropped_linearizable_bucket_keeps_only_its_consistency_and_is_listed_once_it_is_used() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Scenario.Plain with { Consistency = Consistency.Linearizable, Ttl = Hour });
        var first = kv.Write(2, Scenario.Put("b", 0));
        kv.Pass(1);
        kv.Nodes[2].Kill();
        kv.Nodes[1].Clock.Offset = TimeSpan.FromSeconds(30);
        Assert.Null(Start(kv, DeletionScope.Bucket));
        Assert.Empty(Buckets(kv));
        kv.Run(kv.Nodes[2].StartAsync);
        kv.Pass(5);
        Assert.Equal(DeletionState.Done, Status(kv).State);
        Assert.Empty(Buckets(kv));
        foreach (var node in kv.Nodes) node.Kill();
        kv.Nodes[0].Wipe();
        foreach (var node in kv.Nodes) kv.Run(node.StartAsync);
        kv.Pass(10);
        Assert.Empty(Buckets(kv));
        Assert.True(Properties(kv, 0) is { Consistency: Consistency.Linearizable, Ttl: null });

        Assert.True(kv.Write(2, Scenario.Put("b", 0) with { Ttl = Hour, Precondition = BulkPut.Absent }).Revision > first.Revision);
        Assert.Equal(["b"], Buckets(kv));
        Assert.Null(Start(kv, DeletionScope.Bucket));
        Assert.Empty(Buckets(kv));
        kv.MakeBucket("b", Properties(kv, 0));
        Assert.Equal(["b"], Buckets(kv));
    }, hasOwnClocks: true);

    [Fact]
    public Task A_bulk_put_if_absent_writes_keys_that_are_not_swept_yet() => Scenario.RunAsync(3, kv =>
    {
        kv.Write(0, Scenario.Put("b", 0) with { W = 3 });
        StartWithoutSweep(kv);
        Assert.Null(PutIfAbsent());
        Assert.Equal(KvErrorCode.PreconditionFailed, PutIfAbsent()?.Code);

        RequestError? PutIfAbsent() => kv.At(0, node => node.Coordinator.AsReference<IBulkGrain>()
            .PutManyAsync(new("b", [new("k0", [2], IfAbsent: true), new("k1", [2])]), default)).Results[0].Error;
    });

    [Theory]
    [InlineData(1)]
    [InlineData(500)]
    public Task Elements_that_are_not_swept_yet_count_for_no_limit_and_no_expiry(int length) => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Counters with { Type = DataType.Set });
        Assert.Null(Add(Hour, new('a', length), new('b', length), new('c', length)).Error);
        StartWithoutSweep(kv);
        Assert.True(kv.At(1, node => node.Data.ReadAsync(new(Key), default)) is { Error: null, Value: null });
        Assert.Null(Add(null, "x").Error);
        Assert.Equal(("1", "false", "true"), (Part(new([], IsCount: true)), Part(new([], new('a', length))), Part(new([], "x"))));
        Assert.True(kv.At(1, node => node.Data.ReadAsync(new(Key), default)).Value is { Elements: ["x"], ExpiresAt: null });
        Assert.All(kv.Nodes, static node => Assert.Empty(node.Service<DeletionJournal>().Swept));

        kv.Nodes[2].Kill();
        kv.Pass(3);
        Assert.Equal(DeletionState.Waiting, Status(kv).State);
        Assert.Null(Add(null, "y", "z").Error);
        Assert.NotNull(Add(null, "one too many").Error);

        DataResult Add(TimeSpan? ttl, params string[] elements) =>
            kv.At(0, node => node.Data.SendAsync(new DataUpdate(Key, DataOperation.ChangeSet([.. elements], [])) { Ttl = ttl }, default));

        string Part(DataPart part) => Encoding.ASCII.GetString(
            kv.At(2, node => node.Data.ReadPartAsync(new(Key, null, null), part, default)).Siblings[0].Content.Value.AsSpan());
    }, limits: new() { MaxElements = 3, MaxBytes = 1024 });

    [Fact]
    public Task A_counter_ends_when_a_deletion_leaves_only_expiring_increments() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Counters);
        Increment(kv, 2, 100);
        kv.Pass(1);
        var links = Isolate(kv, 2);
        Assert.Null(Start(kv));
        Increment(kv, 2, 1, TimeSpan.FromSeconds(40));
        links.ForEach(static link => link.Mend());
        kv.Pass(10);
        Assert.Equal(1, kv.At(2, node => node.Data.ReadAsync(new DataRead(Key, 3), default)).Value!.Number);
        kv.Pass(35);
        Assert.Empty(Keys(kv, 0));
    });

    [Fact]
    public Task A_later_backup_of_another_cluster_keeps_its_whole_counts() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Counters);
        Increment(kv, 0, 100);
        var cutoff = kv.Nodes[0].Clock.UtcNow.ToUnixTimeMilliseconds();
        kv.Pass(2);
        Increment(kv, 0, 1);
        kv.Pass(1);
        var cell = new ObjectKey(CellNames.BucketOf("b"), CellNames.PrefixOf(Key.Key) + CellNames.LastPart(DataType.Counter, ""));
        var emptied = new DeletionTable();
        emptied.Learn([new Deletion("id", "b", DeletionScope.Keys, null, cutoff)]);
        Assert.Equal(1, Cells.ReadCounter(emptied.Apply(cell, Held(kv, cell).Set)).Total().Number);
        Assert.Equal(101, Cells.ReadCounter(emptied.Apply(cell, emptied.Revive(cell, Held(kv, cell).Set))).Total().Number);
    });

    [Fact]
    public Task The_log_shrinks_without_further_writes() => Scenario.RunAsync(3, kv =>
    {
        for (var i = 0; i < 16; i++) kv.Write(0, Scenario.Put("b", i) with { Value = [.. new byte[256 << 10]] });
        Assert.InRange(kv.Nodes[0].Service<INodeStore>().DataBytes!.Value, 4 << 20, 5 << 20);
        Assert.Null(Start(kv));
        kv.Pass(5);
        Assert.All(kv.Nodes, static node => Assert.InRange(node.Service<INodeStore>().DataBytes!.Value, 0, 100_000));
    });

    private static List<World.NetworkLink> Isolate(Scenario kv, int node)
    {
        var links = kv.LinksAround(each => each == node);
        links.ForEach(static link => link.Cut());
        return links;
    }

    private static RequestError? Start(Scenario kv, DeletionScope scope = DeletionScope.Keys) =>
        kv.At(0, node => DeletionWorkload.GrainOf(node).StartAsync("b", scope, null)).Error;

    private static DeletionStatus Status(Scenario kv) => kv.At(1, node => DeletionWorkload.GrainOf(node).ListAsync("b")).Deletions.Single();

    /// <summary>The sweeps begin only with the nodes' next tick.</summary>
    private static void StartWithoutSweep(Scenario kv)
    {
        kv.Pass(1);
        var deletion = new Deletion("id", "b", DeletionScope.Keys, null, kv.Nodes[0].Clock.UtcNow.ToUnixTimeMilliseconds());
        foreach (var node in kv.Nodes) node.Service<DeletionTable>().Learn([deletion]);
    }

    private static void Increment(Scenario kv, int at, long amount, TimeSpan? ttl = null) => Assert.Null(
        kv.At(at, node => node.Data.SendAsync(new DataUpdate(Key, DataOperation.Increment(amount), W: 1) { Ttl = ttl }, default)).Error);

    private static BucketProperties Properties(Scenario kv, int at) =>
        kv.At(at, node => node.Coordinator.GetBucketAsync("b", default)).Properties!;

    private static string[] Buckets(Scenario kv)
    {
        var page = kv.At(0, node => node.Lists.ListBucketsAsync(null, null, default));
        Assert.Null(page.Error);
        return [.. page.Names];
    }

    private static string[] Keys(Scenario kv, int at)
    {
        var page = kv.At(at, node => node.Lists.ListKeysAsync(new KeyListRequest("b"), default));
        Assert.Equal((null, null), (page.Error, page.Next));
        return [.. page.Names.Order(StringComparer.Ordinal)];
    }

    private static (int Range, VersionSet Set) Held(Scenario kv, ObjectKey key)
    {
        var ring = kv.Nodes[0].Service<CurrentRing>().Snapshot;
        var range = KeySpace.RangeOf(key.Bucket, key.Key, ring.KeyRanges);
        return (range, kv.At(0, node => node.Replica(range).ReadAsync(key, ring.VersionOf(range))).Set!);
    }

    private static BackupRecords Copy(Scenario kv, ObjectKey key, VersionSet? given = null)
    {
        var (range, set) = Held(kv, key);
        var (buffer, length) = RecordCodec.Set(range, key, given ?? set, maxBytes: 1 << 20);
        RecordFormat.Place(buffer, storeId: 0, position: 0, allBeforeIsDurable: false);
        return new BackupRecords([.. buffer[..length]]);
    }
}
