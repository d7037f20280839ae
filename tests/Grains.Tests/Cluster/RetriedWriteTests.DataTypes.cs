using OrleansKv.Coordination;
using OrleansKv.Coordination.DataTypes;
using OrleansKv.DataTypes;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Cluster;

public sealed partial class RetriedWriteTests
{
    [Fact]
    public async Task Another_operation_under_a_used_id_is_refused_and_a_retry_succeeds_once()
    {
        (DataOperation First, DataOperation Other)[] pairs =
        [
            (Increment(5), Increment(7)),
            (DataOperation.Assign("5"), DataOperation.Assign("7")),
            (Add("a"), Add("b")),
            (Add("a"), Add("a", "b")),
            (Add("a"), DataOperation.ChangeSet([], ["a"])),
            (Field("x", Increment(5)), Field("x", Increment(7))),
            (Field("x", Increment(5)), Field("y", Increment(5))),
            (Field("x", Increment(5)), DataOperation.ChangeMap([], ["x"])),
        ];
        foreach (var (first, other) in pairs)
        {
            var key = await ValueOfAsync(first.Type);
            Assert.Null(await UpdateAsync(key, first, "id"));
            var value = Assert.Single(await _kv.ValuesAsync(key));
            for (var node = 0; node < 3; node++) AssertReused(await UpdateAsync(key, other, "id"));
            AssertReused((await DeleteAsync(key, "id")).Error);
            for (var node = 0; node < 3; node++) Assert.Null(await UpdateAsync(key, first, "id"));
            Assert.Equal([value], await _kv.ValuesAsync(key));
        }
    }

    [Fact]
    public async Task A_counter_that_has_spread_over_several_cells_refuses_too()
    {
        var key = await ValueOfAsync(DataType.Counter);
        for (var round = 0; round < 4; round++)
            await Task.WhenAll(Enumerable.Range(0, 100).Select(i => UpdateAsync(key, Increment(1), $"{round}-{i}")));
        foreach (var id in (string[])["0-0", "3-0", "3-99"]) AssertReused(await UpdateAsync(key, Increment(7), id));
        Assert.Equal(["400"], await _kv.ValuesAsync(key));
    }

    [Fact]
    public async Task The_deleted_counter_of_a_busy_field_ignores_a_late_first_attempt_and_counts_anew()
    {
        var key = await ValueOfAsync(DataType.Map);
        for (var round = 0; round < 4; round++)
            await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => UpdateAsync(key, Field("n", Increment(1)), id: null)));
        var retried = Field("n", Increment(5));
        Assert.Null(await UpdateAsync(key, retried, "id"));
        Assert.Null(await UpdateAsync(key, DataOperation.ChangeMap([], ["n"]), id: null));

        // What a replica would hold that had taken the first attempt, and missed everything since.
        var cell = new ObjectKey(CellNames.BucketOf(key.Bucket), $"{CellNames.PrefixOf(key.Key)}mn\0c");
        var first = new CellOperation(CellOperationKind.Increment, OperationId.Of(OperationIds.Of("id"), retried).Value, 5, []);
        var (dot, now) = (new Dot(new("away", 1), 1), new HybridTimestamp(1));
        var content = Cells.Apply(cell, VersionSet.Empty, null, first, dot, now, TimeSpan.FromMinutes(10)).Content!;
        var late = new VersionSet(CausalContext.Empty.With(dot, now), [new(dot, now, content)]);
        foreach (var home in await _kv.HomesAsync(key))
            Assert.Equal(WriteStatus.Stored, await ReplicaOf(key, home).MergeAsync(new(cell, late, ConflictPolicy.Merge, 1)));

        Assert.Empty(await _kv.ValuesAsync(key));
        Assert.Null(await UpdateAsync(key, Field("n", Increment(2)), id: null));
        Assert.Equal(["""{"n":2}"""], await _kv.ValuesAsync(key));
    }

    [Fact]
    public async Task The_order_of_elements_does_not_make_another_operation()
    {
        var key = await ValueOfAsync(DataType.Set);
        Assert.Null(await UpdateAsync(key, Add("a", "b"), "id"));
        Assert.Null(await UpdateAsync(key, Add("b", "a"), "id"));
    }

    [Fact]
    public async Task A_retried_delete_of_a_value_leaves_what_was_added_since()
    {
        DataOperation[] operations = [Increment(5), DataOperation.Assign("5"), Add("new"), Field("new", Add("a"))];
        foreach (var (operation, hasValue) in operations.SelectMany(static each => new[] { (each, false), (each, true) }))
        {
            var key = await ValueOfAsync(operation.Type);
            var old = operation.Type switch { DataType.Set => Add("old"), DataType.Map => Field("old", Add("a")), _ => operation };
            if (hasValue) Assert.Null(await UpdateAsync(key, old, id: null));
            Assert.Null((await DeleteAsync(key, "id")).Error);
            Assert.Empty(await _kv.ValuesAsync(key));
            Assert.Null(await UpdateAsync(key, operation, id: null));
            var value = Assert.Single(await _kv.ValuesAsync(key));
            Assert.Null((await DeleteAsync(key, "id")).Error);
            Assert.Equal([value], await _kv.ValuesAsync(key));
        }
    }

    [Fact]
    public async Task A_retried_removal_of_a_field_leaves_what_was_added_since()
    {
        var (key, removal) = (await ValueOfAsync(DataType.Map), DataOperation.ChangeMap([], ["tags"]));
        await UpdateAsync(key, Field("tags", Add("old")), id: null);
        Assert.Null((await Next<IDataGrain>().UpdateAsync(new(key, removal, "id") { IsIdNew = true }, default)).Error);
        await UpdateAsync(key, Field("tags", Add("new")), id: null);
        Assert.Null(await UpdateAsync(key, removal, "id"));
        Assert.Equal(["""{"tags":["new"]}"""], await _kv.ValuesAsync(key));
    }

    [Fact]
    public async Task A_replica_that_missed_an_increment_does_not_take_another_under_its_id()
    {
        var key = await ValueOfAsync(DataType.Counter);
        var homes = await _kv.HomesAsync(key);
        await IncrementAtAsync(key, OperationId.Of(OperationIds.Of("id"), Increment(5)).Value, homes[1], homes[2]);
        AssertReused((await At<IDataGrain>(homes[0]).UpdateAsync(new(key, Increment(7), "id"), default)).Error);
    }

    [Fact]
    public async Task An_increment_from_before_feature_level_3_is_recognized()
    {
        var key = await ValueOfAsync(DataType.Counter);
        await IncrementAtAsync(key, OperationIds.Of("id"), [.. await _kv.HomesAsync(key)]);
        Assert.Null(await UpdateAsync(key, Increment(5), "id"));
        Assert.Equal(["5"], await _kv.ValuesAsync(key));
    }

    private static DataOperation Increment(long amount) => DataOperation.Increment(amount);

    private static DataOperation Add(params string[] elements) => DataOperation.ChangeSet([.. elements], []);

    private static DataOperation Field(string name, DataOperation operation) => DataOperation.ChangeMap([new(name, operation)], []);

    private async Task<RequestError?> UpdateAsync(ObjectKey key, DataOperation operation, string? id) =>
        (await Next<IDataGrain>().UpdateAsync(new(key, operation, id), default)).Error;

    private async Task<ObjectKey> ValueOfAsync(DataType type)
    {
        var merging = new BucketProperties(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Merge, Consistency.Eventual);
        Assert.Null((await _kv.Coordinator.PutBucketAsync($"{type}", merging with { Type = type }, default)).Error);
        return KeyIn($"{type}");
    }

    /// <summary>Gives some replicas an increment by 5.</summary>
    private async Task IncrementAtAsync(ObjectKey key, ulong id, params string[] homes)
    {
        var cell = new ObjectKey(CellNames.BucketOf(key.Bucket), CellNames.PrefixOf(key.Key) + CellNames.LastPart(DataType.Counter));
        var content = new CellOperation(CellOperationKind.Increment, id, 5, []).ToContent();
        var made = await ReplicaOf(key, homes[0])
            .ApplyAsync(new(cell, content, CausalContext.Empty, ConflictPolicy.Merge, null, null, 1, DateTimeOffset.MaxValue));
        foreach (var home in homes)
            Assert.Equal(WriteStatus.Stored, await ReplicaOf(key, home).MergeAsync(new(cell, made.Set!, ConflictPolicy.Merge, 1)));
    }
}
