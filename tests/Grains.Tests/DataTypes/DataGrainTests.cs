using System.Collections.Concurrent;
using System.Text;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Coordination.DataTypes;
using OrleansKv.Listing;
using OrleansKv.Membership;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.DataTypes;

/// <summary>Counters, registers, sets and maps on three real silos.</summary>
public sealed class DataGrainTests(DataGrainTests.ThreeNodes nodes) : IClassFixture<DataGrainTests.ThreeNodes>
{
    private static readonly BucketProperties Merging = new(
        3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Merge, Consistency.Eventual);

    private KvTestCluster Kv => nodes.Kv;

    [Fact]
    public async Task A_counter_counts_what_many_add_at_once_and_each_operation_once()
    {
        var key = await KeyAsync("counts", DataType.Counter);
        Assert.Null((await ReadAsync(key)).Value);
        await Task.WhenAll(Enumerable.Range(0, 200).Select(i => UpdateAsync(key, DataOperation.Increment(2), $"op-{i / 2}")));
        Assert.Equal(200, (await ReadAsync(key)).Value!.Number);
        Assert.Equal(190, (await UpdateAsync(key, DataOperation.Increment(-10), withValue: true)).Value!.Number);
        Assert.Equal(["190"], await Kv.ValuesAsync(key));
    }

    [Fact]
    public async Task A_busy_counter_spreads_over_several_cells_and_stays_exact()
    {
        var key = await KeyAsync("busy", DataType.Counter);
        for (var round = 0; round < 10; round++)
            await Task.WhenAll(Enumerable.Range(0, 100).Select(i => UpdateAsync(key, DataOperation.Increment(1), $"{round}-{i}")));
        Assert.Equal(1_000, (await ReadAsync(key)).Value!.Number);
        // All of the first and the last round once more, of which the first cell has some and the others the rest.
        foreach (var round in (int[])[0, 9])
            await Task.WhenAll(Enumerable.Range(0, 100).Select(i => UpdateAsync(key, DataOperation.Increment(1), $"{round}-{i}")));
        Assert.Equal(1_000, (await ReadAsync(key)).Value!.Number);
        Assert.Equal(1_001, (await UpdateAsync(key, DataOperation.Increment(1), withValue: true)).Value!.Number);

        Assert.Null((await Data.DeleteAsync(new DataDelete(key), CancellationToken.None)).Error);
        Assert.Null((await ReadAsync(key)).Value);
        Assert.Equal(3, (await UpdateAsync(key, DataOperation.Increment(3), withValue: true)).Value!.Number);
    }

    /// <summary>A share has an increment that the first cell knows too: nobody sees it there, as long as there is the first cell.</summary>
    [Fact]
    public async Task A_delete_also_takes_the_shares_of_a_counter_that_show_nothing()
    {
        var key = await KeyAsync("shared", DataType.Counter);
        await UpdateAsync(key, DataOperation.Increment(1), "twice");
        var id = OperationId.Of(OperationIds.Of("twice"), DataOperation.Increment(1)).Value;
        var operation = new CellOperation(CellOperationKind.Increment, id, 1, []) { IsAgain = true };
        var share = CellNames.ShareOf(new ObjectKey("$data:shared", "key\0c"), operation.Id);
        await PlaceAsync(key, share, operation);
        Assert.Null((await Data.DeleteAsync(new DataDelete(key), CancellationToken.None)).Error);
        await EndsAsync(key, share);
    }

    [Fact]
    public async Task A_register_has_the_value_written_last()
    {
        var key = await KeyAsync("registers", DataType.Register);
        await UpdateAsync(key, DataOperation.Assign("\"red\""), "first");
        Assert.Equal("\"blue\"", (await UpdateAsync(key, DataOperation.Assign("\"blue\""), withValue: true)).Value!.Json);
        // Sent again late, the first one changes nothing.
        Assert.Equal("\"blue\"", (await UpdateAsync(key, DataOperation.Assign("\"red\""), "first", withValue: true)).Value!.Json);
    }

    [Fact]
    public async Task A_set_has_what_was_added_and_not_removed_and_is_gone_with_its_last_element()
    {
        var key = await KeyAsync("sets", DataType.Set);
        Assert.Equal(
            ["a", "b", "c"],
            (await UpdateAsync(key, DataOperation.ChangeSet(["b", "a", "c"], []), withValue: true)).Value!.Elements.ToArray());
        Assert.Equal(
            ["a", "c"],
            (await UpdateAsync(key, DataOperation.ChangeSet([], ["b", "never"]), "remove", withValue: true)).Value!.Elements.ToArray());
        await UpdateAsync(key, DataOperation.ChangeSet(["b"], []));
        Assert.Equal(
            ["a", "b", "c"],
            (await UpdateAsync(key, DataOperation.ChangeSet([], ["b", "never"]), "remove", withValue: true)).Value!.Elements.ToArray());
        Assert.Null((await UpdateAsync(key, DataOperation.ChangeSet([], ["a", "b", "c"]), withValue: true)).Value);
        Assert.Empty(await Kv.ValuesAsync(key));
    }

    /// <summary>A removal, and beside it the add that it removed, which came late to another replica.</summary>
    [Fact]
    public async Task A_read_joins_versions_of_which_nothing_is_left_so_that_they_are_forgotten()
    {
        var key = await KeyAsync("tidied", DataType.Set);
        await UpdateAsync(key, DataOperation.ChangeSet(["a"], []), "add");
        await UpdateAsync(key, DataOperation.ChangeSet([], ["a"]));
        var cell = new ObjectKey("$data:tidied", "key\0sa");
        var id = OperationId.Of(OperationIds.Of("add"), DataOperation.ChangeSet(["a"], [])).Value;
        await PlaceAsync(key, cell, new CellOperation(CellOperationKind.Put, id, 0, []));

        Assert.Null((await ReadAsync(key)).Value);
        await EndsAsync(key, cell);
    }

    [Fact]
    public async Task An_operation_for_another_type_than_the_field_has_is_refused_whole_until_the_field_is_removed()
    {
        var (one, large) = (DataOperation.Increment(1), DataOperation.ChangeSet([.. Enumerable.Range(0, 70).Select(i => $"{i}")], []));
        DataOperation[] operations = [one, DataOperation.Assign("7"), large, Map(new FieldOperation("inner", one))];
        var bucket = (await KeyAsync("typed-fields", DataType.Map)).Bucket;
        foreach (var (first, second) in operations.SelectMany(_ => operations, static (first, second) => (first, second)))
        {
            var key = new ObjectKey(bucket, $"{first.Type}-{second.Type}");
            await UpdateAsync(key, Map(new("b", large), new("c", Map(new FieldOperation("f", first)))));
            var before = await Kv.ValuesAsync(key);
            var change = Map(new("a", one), new("c", Map(new FieldOperation("f", second))));
            var error = (await Data.UpdateAsync(new DataUpdate(key, change), CancellationToken.None)).Error;
            Assert.Equal(first.Type == second.Type ? null : KvErrorCode.InvalidArgument, error?.Code);
            if (error is null) continue;
            Assert.Contains($"the field is a {first.Type.ToString().ToLowerInvariant()},", error.Detail, StringComparison.Ordinal);
            Assert.Equal(before, await Kv.ValuesAsync(key));
            await UpdateAsync(key, DataOperation.ChangeMap([], ["c"]));
            await UpdateAsync(key, change);
        }

        static DataOperation Map(params FieldOperation[] fields) => DataOperation.ChangeMap([.. fields], []);
    }

    [Fact]
    public async Task A_map_has_fields_of_all_types_and_a_removal_takes_all_of_a_field()
    {
        var key = await KeyAsync("maps", DataType.Map);
        var operation = DataOperation.ChangeMap(
            [
                new FieldOperation("visits", DataOperation.Increment(5)),
                new FieldOperation("tags", DataOperation.ChangeSet(["a", "b"], [])),
                new FieldOperation("home", DataOperation.ChangeMap([new FieldOperation("city", DataOperation.Assign("\"Rome\""))], [])),
            ],
            []);
        await UpdateAsync(key, operation, "once");
        await UpdateAsync(key, operation, "once");
        Assert.Equal(["""{"home":{"city":"Rome"},"tags":["a","b"],"visits":5}"""], await Kv.ValuesAsync(key));
        await UpdateAsync(key, DataOperation.ChangeMap([], ["tags", "home"]));
        Assert.Equal(["""{"visits":5}"""], await Kv.ValuesAsync(key));
        Assert.Null((await Kv.DeleteAsync(key)).Error);
        Assert.Empty(await Kv.ValuesAsync(key));
    }

    [Fact]
    public async Task Lists_and_locations_know_values_and_nobody_sees_their_cells()
    {
        var key = await KeyAsync("listed", DataType.Set);
        foreach (var name in (string[])["a", "ab", "b", "gone"])
            await UpdateAsync(
                new ObjectKey(key.Bucket, name), DataOperation.ChangeSet([.. Enumerable.Range(0, 20).Select(i => $"{i}")], []));
        Assert.Null((await Kv.DeleteAsync(new ObjectKey(key.Bucket, "gone"))).Error);

        var lists = Kv.Grains.GetGrain<IListingGrain>(0);
        var (names, next) = (new List<string>(), (string?)null);
        do
        {
            var page = await lists.ListKeysAsync(new KeyListRequest(key.Bucket, After: next, Limit: 1), CancellationToken.None);
            Assert.Null(page.Error);
            names.AddRange(page.Names);
            next = page.Next;
        }
        while (next is not null);
        Assert.Equal(["a", "ab", "b"], names.Order(StringComparer.Ordinal));
        var values = await lists.ListValuesAsync(new KeyListRequest(key.Bucket, "b"), CancellationToken.None);
        Assert.StartsWith(
            "[\"0\",\"1\",\"10\"", Encoding.UTF8.GetString(values.Keys.Single().Versions.Single().Value.AsSpan()),
            StringComparison.Ordinal);
        var buckets = await lists.ListBucketsAsync(null, null, CancellationToken.None);
        Assert.Contains(key.Bucket, buckets.Names);
        Assert.DoesNotContain(buckets.Names, static name => name.Contains('$', StringComparison.Ordinal));
        Assert.Contains(
            (await Kv.LocateAsync(new ObjectKey(key.Bucket, "a"))).Replicas, static replica => replica.State == ReplicaState.Present);
    }

    [Fact]
    public async Task What_does_not_fit_the_bucket_is_refused_with_the_reason()
    {
        var key = await KeyAsync("typed", DataType.Counter);
        await UpdateAsync(key, DataOperation.Increment(1));
        await RefusedAsync(key, DataOperation.ChangeSet(["a"], []), "the type 'counter', and the operation is for a set");
        await RefusedAsync(new ObjectKey("untyped", "k"), DataOperation.Increment(1), "The bucket has no type");
        await RefusedAsync(key with { Key = "a\0b" }, DataOperation.Increment(1), "NUL");
        await RefusedAsync(key, DataOperation.Increment(long.MaxValue), "would leave the numbers");
        Assert.Contains("changed by operations", (await Kv.PutAsync(key, "5")).Error!.Detail, StringComparison.Ordinal);
        var longId = new DataUpdate(key, DataOperation.Increment(1), new string('x', 65));
        Assert.Equal(KvErrorCode.InvalidArgument, (await Data.UpdateAsync(longId, CancellationToken.None)).Error!.Code);

        var set = Merging with { Type = DataType.Set };
        foreach (var other in (BucketProperties[])[set, Merging, Merging with { N = 1, Type = DataType.Counter }])
            Assert.Equal(KvErrorCode.BucketInUse, await PutBucketAsync(key.Bucket, other));
        foreach (var bad in (BucketProperties[])
            [set with { Ttl = TimeSpan.FromTicks(1) }, set with { Conflict = ConflictPolicy.Siblings },
                Merging with { Type = (DataType)9 }])
            Assert.Equal(KvErrorCode.InvalidArgument, await PutBucketAsync("bad", bad));

        async Task<KvErrorCode?> PutBucketAsync(string bucket, BucketProperties properties) =>
            (await Kv.Coordinator.PutBucketAsync(bucket, properties, CancellationToken.None)).Error?.Code;

        async Task RefusedAsync(ObjectKey at, DataOperation operation, string reason)
        {
            var error = (await Data.UpdateAsync(new DataUpdate(at, operation), CancellationToken.None)).Error;
            Assert.Equal(KvErrorCode.InvalidArgument, error?.Code);
            Assert.Contains(reason, error!.Detail, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [Trait("Part", "long")]
    public async Task A_repeated_removal_succeeds_only_when_enough_replicas_have_it(int r, bool isWhole)
    {
        var stores = new ConcurrentDictionary<string, FaultyNodeStore>(StringComparer.Ordinal);
        await using var kv = await KvTestCluster.StartAsync(
            3, static options => options, node => stores[node] = new FaultyNodeStore(new Actor(node, 1)));
        var properties = Merging with { Type = DataType.Set, R = r, W = 3 };
        Assert.Null((await kv.Coordinator.PutBucketAsync("sets", properties, CancellationToken.None)).Error);
        var (key, data) = (new ObjectKey("sets", "k"), kv.Grains.GetGrain<IDataGrain>(0));
        Assert.Null(await ChangeAsync(["a"], []));

        stores["Silo_2"].BeforeWrite = static (cell, _) =>
            cell.Bucket == "$data:sets" ? throw new IOException("No space.") : Task.CompletedTask;
        for (var i = 0; i < 6; i++) Assert.NotNull(await ChangeAsync([], ["a"]));
        stores["Silo_2"].BeforeWrite = static (_, _) => Task.CompletedTask;
        await Eventually.TrueAsync(async () => await ChangeAsync([], ["a"]) is null, "the removal succeeds");

        async Task<RequestError?> ChangeAsync(string[] add, string[] remove)
        {
            if (isWhole && add is []) return (await data.DeleteAsync(new DataDelete(key), CancellationToken.None)).Error;
            var change = DataOperation.ChangeSet([.. add], [.. remove]);
            return (await data.UpdateAsync(new DataUpdate(key, change, W: 3), CancellationToken.None)).Error;
        }
    }

    /// <summary>The limit of elements, and an add to a large set that costs no more bytes than one to a small set.</summary>
    [Fact]
    public async Task An_add_to_a_large_set_writes_one_small_cell_on_each_replica_and_the_limit_of_elements_holds()
    {
        var stores = new ConcurrentDictionary<string, FaultyNodeStore>(StringComparer.Ordinal);
        await using var kv = await KvTestCluster.StartAsync(
            3, static options => options with { DataTypes = new DataTypeOptions { MaxElements = 2_001 } },
            node => stores[node] = new FaultyNodeStore(new Actor(node, 1)));
        Assert.Null((await kv.Coordinator.PutBucketAsync("sets", Merging with { Type = DataType.Set }, CancellationToken.None)).Error);
        var (key, data) = (new ObjectKey("sets", "large"), kv.Grains.GetGrain<IDataGrain>(0));
        foreach (var some in Enumerable.Range(0, 2_000).Chunk(1_000))
            Assert.Null(await ChangeAsync([.. some.Select(i => $"element-{i}")], []));

        var written = new ConcurrentBag<(string Key, long Bytes)>();
        foreach (var store in stores.Values)
            store.BeforeWrite = (cell, set) =>
            {
                if (cell.Bucket == "$data:sets") written.Add((cell.Key, set.ValueBytes()));
                return Task.CompletedTask;
            };
        Assert.Null(await ChangeAsync(["one more"], []));
        Assert.Equal(3, written.Count);
        Assert.All(written, static each => Assert.Equal("large\0sone more", each.Key));
        Assert.All(written, static each => Assert.InRange(each.Bytes, 1, 50));

        Assert.Equal(KvErrorCode.ValueTooLarge, (await ChangeAsync(["too many"], []))?.Code);
        Assert.Null(await ChangeAsync(["element-1"], ["element-2"]));
        Assert.Null(await ChangeAsync(["now there is room"], []));
        Assert.Equal(2_001, (await data.ReadAsync(new DataRead(key), CancellationToken.None)).Value!.Elements.Length);

        async Task<RequestError?> ChangeAsync(string[] add, string[] remove)
        {
            var change = DataOperation.ChangeSet([.. add], [.. remove]);
            return (await data.UpdateAsync(new DataUpdate(key, change, W: 3), CancellationToken.None)).Error;
        }
    }

    /// <summary>Gives all home replicas a version of a cell that another replica made, which knew of nothing else.</summary>
    private async Task PlaceAsync(ObjectKey key, ObjectKey cell, CellOperation operation)
    {
        var dot = new Dot(new Actor("elsewhere", 1), 1);
        var now = new HybridTimestamp(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() << HybridTimestamp.LogicalBits);
        var (_, content) = Cells.Apply(cell, VersionSet.Empty, null, operation, dot, now, TimeSpan.FromMinutes(10));
        var set = new VersionSet(CausalContext.Empty.With(dot, now), [new VersionedValue(dot, now, content!)]);
        foreach (var home in await Kv.HomesAsync(key))
            Assert.Equal(
                WriteStatus.Stored, await (await ReplicaAsync(key, home)).MergeAsync(new MergeCommand(cell, set, ConflictPolicy.Merge, 1)));
    }

    private async Task EndsAsync(ObjectKey key, ObjectKey cell)
    {
        var replica = await ReplicaAsync(key, (await Kv.HomesAsync(key))[0]);
        await Eventually.TrueAsync(
            async () => (await replica.ReadAsync(cell, 1)).Set is { Siblings: [{ Content.ExpiresAt: not null }] },
            "one version is left, which expires");
    }

    private async Task<IKeyRangeGrain> ReplicaAsync(ObjectKey key, string node)
    {
        var ranges = (await Kv.Cluster.GetClusterAsync()).KeyRanges;
        return Kv.Grains.GetGrain<IKeyRangeGrain>($"{KeySpace.RangeOf(key.Bucket, key.Key, ranges)}@{node}");
    }

    private IDataGrain Data => Kv.Grains.GetGrain<IDataGrain>(0);

    [Fact]
    public async Task A_repeated_delete_fails_while_one_disk_has_the_tombstone_and_the_other_never_had_the_counter()
    {
        var stores = new ConcurrentDictionary<string, FaultyNodeStore>(StringComparer.Ordinal);
        await using var kv = await KvTestCluster.StartAsync(
            3, static options => options, node => stores[node] = new FaultyNodeStore(new Actor(node, 1)));
        kv.EntersByFirstNode = true;
        Assert.Null((await kv.Coordinator.PutBucketAsync("counts", Merging with { Type = DataType.Counter }, default)).Error);
        var (key, data) = (new ObjectKey("counts", "k"), kv.Grains.GetGrain<IDataGrain>(0));
        stores["Silo_2"].BeforeWrite = RefuseCells;
        Assert.Null((await data.UpdateAsync(new DataUpdate(key, DataOperation.Increment(5)), default)).Error);
        stores["Silo_1"].BeforeWrite = RefuseCells;
        Assert.NotNull(await DeleteAsync());

        await kv.KillAsync("Silo_1");
        Assert.NotNull(await DeleteAsync());
        stores["Silo_2"].BeforeWrite = null;
        await Eventually.TrueAsync(async () => await DeleteAsync() is null, "the delete succeeds");

        async Task<RequestError?> DeleteAsync() => (await data.DeleteAsync(new DataDelete(key), default)).Error;

        static Task RefuseCells(ObjectKey cell, VersionSet _) =>
            cell.Bucket == "$data:counts" ? throw new IOException("No space.") : Task.CompletedTask;
    }

    private async Task<ObjectKey> KeyAsync(string bucket, DataType type)
    {
        Assert.Null((await Kv.Coordinator.PutBucketAsync(bucket, Merging with { Type = type }, CancellationToken.None)).Error);
        return new ObjectKey(bucket, "key");
    }

    private async Task<DataResult> UpdateAsync(ObjectKey key, DataOperation operation, string? id = null, bool withValue = false)
    {
        var result = await Data.UpdateAsync(new DataUpdate(key, operation, id, WithValue: withValue), CancellationToken.None);
        Assert.Null(result.Error);
        return result;
    }

    private async Task<DataResult> ReadAsync(ObjectKey key)
    {
        var result = await Data.ReadAsync(new DataRead(key), CancellationToken.None);
        Assert.Null(result.Error);
        return result;
    }

    public sealed class ThreeNodes : IAsyncLifetime
    {
        internal KvTestCluster Kv { get; private set; } = null!;

        public async Task InitializeAsync() => Kv = await KvTestCluster.StartAsync(3);

        public async Task DisposeAsync() => await Kv.DisposeAsync();
    }
}
