using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Deletions;
using OrleansKv.Listing;
using OrleansKv.Replicas;
using OrleansKv.Simulation.Deletions;
using OrleansKv.Storage;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>Listings, sets and sweeps of the bucket "b", which all scan the index by name.</summary>
public sealed class IndexScanTests
{
    private static readonly ObjectKey Key = new("b", "k0");
    private static readonly BucketProperties Sets = Scenario.Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Set };

    [Fact]
    public Task A_key_that_is_damaged_on_the_replica_that_lists_is_listed() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Scenario.Plain with { R = 1, W = 3 });
        kv.Write(0, Scenario.Put("b", 0));
        Damage(kv, Key);
        Assert.Equal("k0", Assert.Single(List(kv).Names));
    });

    [Fact]
    public Task A_listing_names_a_key_whose_only_copy_is_damaged_and_goes_on() => Scenario.RunAsync(1, kv =>
    {
        kv.MakeBucket("b", Scenario.Plain with { N = 1 });
        kv.Write(0, Scenario.Put("b", 0));
        Damage(kv, Key);
        for (var i = 1; i < 200; i++) kv.Write(0, Scenario.Put("b", i));
        Assert.Equal(200, List(kv).Names.Length);
        List<ValuePage> pages = [];
        while (pages is [] or [.., { Next: not null }])
            pages.Add(kv.At(0, node => node.Lists.ListValuesAsync(new("b", After: pages.LastOrDefault()?.Next), default)));
        var failed = Assert.Single(pages, static page => page.Error is not null);
        Assert.Equal((KvErrorCode.ValueDamaged, "k0"), (failed.Error!.Code, failed.Keys.Single().Key));
        Assert.Equal(200, pages.Sum(static page => page.Keys.Length));
    });

    [Fact]
    public Task A_damaged_key_that_a_sweep_has_skipped_is_not_listed() => Scenario.RunAsync(3, kv =>
    {
        kv.Write(0, Scenario.Put("b", 0) with { W = 3 });
        Damage(kv, Key);
        Delete(kv, null);
        kv.Pass(3);
        var page = List(kv);
        Assert.Equal((null, 0), (page.Error, page.Names.Length));
    });

    [Fact]
    public Task An_element_that_is_damaged_on_the_replica_that_reads_is_in_its_set() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Sets with { R = 1, W = 3 });
        Add(kv, Key, ["x", "y"]);
        Damage(kv, ("$data:b", "k0\0sx"));
        var read = kv.At(0, node => node.Data.ReadAsync(new DataRead(Key), default));
        Assert.Equal((null, 2), (read.Error, read.Value?.Elements.Length));
    });

    [Fact]
    public Task A_sweep_removes_all_pages_of_its_prefixes_and_nothing_else() => Scenario.RunAsync(1, kv =>
    {
        kv.MakeBucket("b", Sets with { N = 1 });
        foreach (var some in Enumerable.Range(0, 2_100).Select(static i => $"{i}").Chunk(100)) Add(kv, Key, some);
        foreach (var name in (string[])["j", "k1", "l", "m"]) Add(kv, ("b", name), ["x"]);
        foreach (var prefix in (string[])["m", "k1", "k"]) Delete(kv, prefix);
        kv.Pass(20);
        Assert.Equal(2, kv.Nodes[0].Service<INodeStore>().Index!.Ranges.Sum(static range => range.TotalsOf("$data:b").Keys));
        Assert.Equal(["j", "l"], List(kv).Names.Order(StringComparer.Ordinal));
    });

    private static NamePage List(Scenario kv) => kv.At(0, node => node.Lists.ListKeysAsync(new KeyListRequest("b"), default));

    private static void Add(Scenario kv, ObjectKey key, string[] elements) =>
        Assert.Null(kv.At(0, node => node.Data.SendAsync(new DataUpdate(key, DataOperation.ChangeSet([.. elements], [])), default)).Error);

    private static void Delete(Scenario kv, string? prefix) => Assert.Null(kv.At(0, node =>
        DeletionWorkload.GrainOf(node).StartAsync("b", prefix is null ? DeletionScope.Keys : DeletionScope.Prefix, prefix)).Error);

    /// <summary>As a compaction marks it: the replica has not heard of the damage.</summary>
    private static void Damage(Scenario kv, ObjectKey key) => kv.At(0, async node =>
    {
        var keys = node.Service<INodeStore>().Index![KeySpace.RangeOf(key.Bucket, key.Key, 32)];
        await keys.Index.ChangeAsync(() => keys.Set(key, keys.Find(key)!.Value.AsDamaged()));
        return true;
    });
}
