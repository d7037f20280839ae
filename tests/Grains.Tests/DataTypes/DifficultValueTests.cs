using System.Collections.Concurrent;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Coordination.DataTypes;
using OrleansKv.Listing;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Versioning;

namespace OrleansKv.DataTypes;

/// <summary>Values that are too large to be read, that have had many elements, or that have a damaged part, on three real silos.</summary>
public sealed class DifficultValueTests(DifficultValueTests.SmallLimits nodes) : IClassFixture<DifficultValueTests.SmallLimits>
{
    private static readonly BucketProperties Merging =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Merge, Consistency.Eventual);

    /// <summary>More than is read at once.</summary>
    private static readonly DataOperation AddMany =
        DataOperation.ChangeSet([.. Enumerable.Range(0, 60).Select(static i => $"a rather long element, number {i}")], []);

    private KvTestCluster Kv => nodes.Kv;

    private IDataGrain Data => Kv.Grains.GetGrain<IDataGrain>(0);

    [Fact]
    public async Task A_set_stays_readable_however_many_elements_were_removed_from_it()
    {
        var key = await KeyAsync("queue", DataType.Set);
        await UpdateAsync(key, DataOperation.ChangeSet(["stays"], []));
        // Builds each replica's index. Cells that were removed before that are read once, since they look like expiring ones.
        Assert.Null((await Data.ReadAsync(new DataRead(key, R: 3), CancellationToken.None)).Error);
        for (var i = 0; i < 10; i++)
        {
            var some = Enumerable.Range(0, 10).Select(j => $"element {i} {j} of a queue").ToArray();
            await UpdateAsync(key, DataOperation.ChangeSet([.. some], []));
            await UpdateAsync(key, DataOperation.ChangeSet([], [.. some]));
        }

        var read = nodes.CountReads(key);
        Assert.Equal(["""["stays"]"""], await Kv.ValuesAsync(key));
        Assert.All(read, static cell => Assert.Equal("key\0sstays", cell));
    }

    [Fact]
    public async Task An_update_says_that_it_was_made_when_the_value_cannot_be_read_after_it()
    {
        var key = await KeyAsync("made", DataType.Set);
        var result = await Data.UpdateAsync(new DataUpdate(key, AddMany, WithValue: true), CancellationToken.None);
        Assert.Contains("The change was made", result.Error!.Detail, StringComparison.Ordinal);
        Assert.Equal(KvErrorCode.PartlyDone, result.Error.Code);
    }

    [Fact]
    public async Task A_value_that_is_too_large_to_be_read_is_deleted_and_each_replica_reads_its_parts_once()
    {
        var key = await KeyAsync("large", DataType.Set);
        Assert.Null((await Data.UpdateAsync(new DataUpdate(key, AddMany, W: 3), CancellationToken.None)).Error);
        Assert.Equal(KvErrorCode.ValueTooLarge, (await Data.ReadAsync(new DataRead(key, R: 3), CancellationToken.None)).Error?.Code);
        var read = nodes.CountReads(key);
        Assert.Null((await Data.DeleteAsync(new DataDelete(key, W: 3), CancellationToken.None)).Error);
        Assert.Equal(3 * AddMany.Add.Length, read.Count);
        Assert.Empty(await Kv.ValuesAsync(key));
    }

    [Fact]
    public async Task Names_are_listed_whatever_the_size_of_their_values_and_a_list_of_values_goes_on_behind_one_that_is_too_large()
    {
        var key = await KeyAsync("listed", DataType.Set);
        string[] small = [.. Enumerable.Range(0, 20).Select(static i => $"small-{i}")];
        foreach (var name in small) await UpdateAsync(key with { Key = name }, DataOperation.ChangeSet(["a"], []));
        await UpdateAsync(key with { Key = "large" }, AddMany);
        var lists = Kv.Grains.GetGrain<IListingGrain>(0);
        var names = await lists.ListKeysAsync(new KeyListRequest(key.Bucket), CancellationToken.None);
        Assert.Equal(small.Append("large").Order(StringComparer.Ordinal), names.Names.Order(StringComparer.Ordinal));

        var (listed, errors, next) = (new List<string>(), new List<(string, KvErrorCode)>(), (string?)null);
        do
        {
            var page = await lists.ListValuesAsync(new KeyListRequest(key.Bucket, After: next), CancellationToken.None);
            if (page.Error is { } error) errors.Add((page.Keys.Single().Key, error.Code));
            else listed.AddRange(page.Keys.Select(static each => each.Key));
            next = page.Next;
        }
        while (next is not null);
        Assert.Equal([("large", KvErrorCode.ValueTooLarge)], errors);
        Assert.Equal(small.Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
    }

    /// <summary>A removal, and beside it the add that it removed, which came late to the replicas.</summary>
    [Fact]
    public async Task A_value_of_which_nothing_is_left_but_versions_that_nobody_has_joined_is_not_listed()
    {
        var key = await KeyAsync("leftover", DataType.Set);
        await UpdateAsync(key, DataOperation.ChangeSet(["a"], []), "add");
        await UpdateAsync(key, DataOperation.ChangeSet([], ["a"]));
        await UpdateAsync(key with { Key = "there" }, DataOperation.ChangeSet(["a"], []));
        var id = OperationId.Of(OperationIds.Of("add"), DataOperation.ChangeSet(["a"], [])).Value;
        await StoreAsync(key, "sa", Applied(key, "sa", new CellOperation(CellOperationKind.Put, id, 0, [])));
        var names = await Kv.Grains.GetGrain<IListingGrain>(0).ListKeysAsync(new KeyListRequest(key.Bucket), CancellationToken.None);
        Assert.Equal("there", Assert.Single(names.Names));
    }

    [Fact]
    public async Task A_damaged_part_is_named_by_a_read_and_can_be_removed_alone_or_with_the_value()
    {
        var key = await KeyAsync("damaged", DataType.Map);
        var count = DataOperation.ChangeMap([new FieldOperation("visits", DataOperation.Increment(5))], []);
        await UpdateAsync(key, DataOperation.ChangeMap([new FieldOperation("home", DataOperation.Assign("\"Rome\""))], []));
        await UpdateAsync(key, count);
        await DamageAsync(key);
        await UpdateAsync(key, DataOperation.ChangeMap([], ["visits"]));
        Assert.Equal(["""{"home":"Rome"}"""], await Kv.ValuesAsync(key));
        await UpdateAsync(key, count);
        Assert.Equal(["""{"home":"Rome","visits":5}"""], await Kv.ValuesAsync(key));

        await DamageAsync(key);
        Assert.Null((await Kv.DeleteAsync(key)).Error);
        Assert.Empty(await Kv.ValuesAsync(key));
    }

    [Fact]
    public async Task A_page_that_begins_among_the_shares_of_a_counter_counts_them_like_one_that_begins_before()
    {
        var key = await KeyAsync("pages", DataType.Counter);
        // All know the operation: that in the first cell counts.
        var increment = new CellOperation(CellOperationKind.Increment, 7, 5, []) { IsAgain = true };
        foreach (var cell in (string[])["c", "c07", "c08"]) await StoreAsync(key, cell, Applied(key, cell, increment));
        var replica = (await ReplicasAsync(key))[0].AsReference<IReplicaListGrain>();
        var request = new HeldNamesRequest("$data:pages", "key\0", null, int.MaxValue, 1);
        var all = ShownCell.Unpack((await replica.ListCellsAsync(request)).Keys);
        var rest = ShownCell.Unpack((await replica.ListCellsAsync(request with { After = "key\0c07" })).Keys);
        Assert.Equal(["c", "c07", "c08"], all.Select(static cell => cell.Path));
        Assert.NotEqual(0u, all[2].Digest);
        Assert.True(all[2].Shown.IsEmpty);
        Assert.True(all[2].IsSameAs(rest.Single()));
    }

    [Fact]
    public async Task A_replica_refuses_a_plain_value_from_a_node_that_does_not_know_yet_that_the_bucket_has_a_type()
    {
        var key = await KeyAsync("plain", DataType.Counter);
        var (content, later) = (FakeReplicas.Content("v"), DateTimeOffset.MaxValue);
        foreach (var replica in await ReplicasAsync(key))
        {
            var write = new WriteCommand(key, content, CausalContext.Empty, ConflictPolicy.Siblings, null, null, 1, later);
            Assert.Equal(WriteStatus.BucketHasType, (await replica.WriteAsync(write)).Status);
            var merge = new MergeCommand(key, FakeReplicas.Minted("elsewhere", 1, "v"), ConflictPolicy.Siblings, 1);
            Assert.Equal(WriteStatus.BucketHasType, await replica.MergeAsync(merge));
            // Repair does not spread it either: its node sets it aside.
            Assert.Equal(WriteStatus.BucketHasType, await replica.MergeAsync(merge with { Conflict = ConflictPolicy.Merge }));
        }
    }

    [Fact]
    public async Task A_node_that_fails_operations_is_passed_over()
    {
        var key = await KeyAsync("upgraded", DataType.Counter);
        nodes.Failing = (await Kv.HomesAsync(key))[0];
        var counted = await Data.UpdateAsync(new DataUpdate(key, DataOperation.Increment(5), WithValue: true), CancellationToken.None);
        Assert.Equal(5, counted.Value?.Number);
        nodes.Failing = null;
        Assert.Equal(["5"], await Kv.ValuesAsync(key));
    }

    private async Task DamageAsync(ObjectKey key)
    {
        foreach (var cell in (string[])["mvisits\0c", "mvisits\0c0a"]) await StoreAsync(key, cell, FakeReplicas.Content("no cell"));
        var read = await Data.ReadAsync(new DataRead(key), CancellationToken.None);
        Assert.Contains("'visits'", read.Error?.Detail, StringComparison.Ordinal);
    }

    /// <summary>What an operation makes of a cell of which nothing is known.</summary>
    private static ValueContent Applied(ObjectKey key, string cell, CellOperation operation)
    {
        var now = new HybridTimestamp(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() << HybridTimestamp.LogicalBits);
        var at = new ObjectKey(CellNames.BucketOf(key.Bucket), CellNames.PrefixOf(key.Key) + cell);
        var dot = new Dot(new Actor("elsewhere", 1), 1);
        return Cells.Apply(at, VersionSet.Empty, null, operation, dot, now, TimeSpan.FromMinutes(10)).Content!;
    }

    /// <summary>Has all replicas hold a content of a cell, beside what they have.</summary>
    private async Task StoreAsync(ObjectKey key, string cell, ValueContent content)
    {
        var dot = new Dot(new Actor("elsewhere", 1), nodes.Next());
        var written = new HybridTimestamp(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() << HybridTimestamp.LogicalBits);
        var set = new VersionSet(CausalContext.Empty.With(dot, written), [new VersionedValue(dot, written, content)]);
        var at = new ObjectKey(CellNames.BucketOf(key.Bucket), CellNames.PrefixOf(key.Key) + cell);
        foreach (var replica in await ReplicasAsync(key))
            Assert.Equal(WriteStatus.Stored, await replica.MergeAsync(new MergeCommand(at, set, ConflictPolicy.Merge, 1)));
    }

    private async Task<IKeyRangeGrain[]> ReplicasAsync(ObjectKey key)
    {
        var located = await Kv.LocateAsync(key);
        var ids = located.Replicas.Select(replica => new KeyRangeId(located.Range, replica.Node));
        return [.. ids.Select(id => Kv.Grains.GetGrain<IKeyRangeGrain>(id.ToString()))];
    }

    private async Task<ObjectKey> KeyAsync(string bucket, DataType type)
    {
        Assert.Null((await Kv.Coordinator.PutBucketAsync(bucket, Merging with { Type = type }, CancellationToken.None)).Error);
        return new ObjectKey(bucket, "key");
    }

    private async Task UpdateAsync(ObjectKey key, DataOperation operation, string? id = null)
    {
        var error = (await Data.UpdateAsync(new DataUpdate(key, operation, id, W: 3), CancellationToken.None)).Error;
        Assert.True(error is null, error?.ToString());
    }

    public sealed class SmallLimits : IAsyncLifetime
    {
        private readonly ConcurrentBag<FaultyNodeStore> _stores = [];
        private long _minted;

        internal KvTestCluster Kv { get; private set; } = null!;

        /// <summary>A node that fails every operation; null: none does.</summary>
        internal string? Failing { get; set; }

        public async Task InitializeAsync() => Kv = await KvTestCluster.StartAsync(
            3,
            static options => options with { DataTypes = new DataTypeOptions { MaxBytes = 1_024 } },
            node =>
            {
                var store = new FaultyNodeStore(new Actor(node, 1));
                _stores.Add(store);
                return store;
            },
            configureSilo: (node, silo) => silo.InterceptReplicaCalls(call =>
                node == Failing && call is MintCall { IsOperation: true }
                    ? Task.FromException(new NotSupportedException("The operation fails."))
                    : Task.CompletedTask),
            pausesAntiEntropy: true);

        public async Task DisposeAsync() => await Kv.DisposeAsync();

        internal ulong Next() => (ulong)Interlocked.Increment(ref _minted);

        /// <summary>The cells of a value that the stores are asked for from now on.</summary>
        internal ConcurrentBag<string> CountReads(ObjectKey key)
        {
            var read = new ConcurrentBag<string>();
            foreach (var store in _stores)
                store.BeforeRead = cell =>
                {
                    if (cell.Bucket == CellNames.BucketOf(key.Bucket)) read.Add(cell.Key);
                    return Task.CompletedTask;
                };
            return read;
        }
    }
}
