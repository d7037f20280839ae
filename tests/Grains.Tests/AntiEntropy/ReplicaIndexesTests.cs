using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Coordination;
using OrleansKv.Primitives;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Services.Indexes;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Versioning;

namespace OrleansKv.AntiEntropy;

/// <summary>The index beside a store that keeps none, and does what the test says. Everything runs on the test's thread.</summary>
public sealed class ReplicaIndexesTests
{
    private readonly SteppedStore _store = new();
    private readonly ManualTime _time = new();
    private readonly ReplicaIndexes _indexes;

    public ReplicaIndexesTests()
    {
        SynchronizationContext.SetSynchronizationContext(null);
        _indexes = new ReplicaIndexes(new NodeIndex(new MemoryNodeStore(_store.Counter.Actor)), 0, _store);
    }

    [Fact]
    public async Task Writes_that_complete_while_the_tree_is_made_are_not_lost()
    {
        await _store.WriteAsync(_indexes, Key(1), Set("before"));
        await _store.WriteAsync(_indexes, Key(2), Set("removed meanwhile"));
        _store.Listing = new TaskCompletionSource();
        var making = _indexes.GetKeysAsync().AsTask();
        // The list is of before the writes: the store may give either.
        var changed = await _store.WriteAsync(_indexes, Key(1), Set("after"));
        await _store.WriteAsync(_indexes, Key(2), VersionSet.Empty);
        var added = await _store.WriteAsync(_indexes, Key(3), Set("new"));
        Assert.False(making.IsCompleted);
        _store.Listing.SetResult();

        var tree = await making;
        Assert.Equal(2, tree.Count);
        Assert.Equal(changed, DigestOf(tree, 1));
        Assert.Equal(added, DigestOf(tree, 3));
        Assert.Equal(0, await _indexes.VerifyAsync([]));
    }

    [Fact]
    public async Task The_tree_follows_every_commit_of_its_replica_and_no_other_write()
    {
        var node = new ReplicaNode(
            new MemoryNodeStore(_store.Counter.Actor), new StoreFailure(new LocalNode("node-0"), NullLogger<StoreFailure>.Instance), new(),
            new FakeReplicas(3).Services.Ring, new HybridLogicalClock(_time, TimeSpan.FromMinutes(1)), _time, new(),
            static _ => BucketState.Plain, new FakeHeap().NewMemory());
        var replica = new Replica(new KeyRangeId(0, "node-0"), _store, node, null!, static _ => false, [_indexes], NullLogger.Instance);
        var tree = await _indexes.GetKeysAsync();
        Assert.Equal(WriteStatus.Stored, await MergeAsync("a"));
        var digest = Assert.Single(await _store.ListAsync()).Digest;
        Assert.Equal(digest, DigestOf(tree, 1));
        _store.Writing = new TaskCompletionSource();
        var write = MergeAsync("b");
        Assert.Equal(digest, DigestOf(tree, 1));
        _store.Writing.SetException(new IOException("full"));
        Assert.Equal(WriteStatus.StoreFailed, await write);
        Assert.Equal(digest, DigestOf(tree, 1));
        Assert.False(_indexes.IsDoubtful);
        _store.Writing = new TaskCompletionSource();
        _store.Writing.SetException(new StoreUnavailableException("no answer"));
        Assert.Equal(WriteStatus.StoreFailed, await MergeAsync("c"));
        Assert.True(_indexes.IsDoubtful);
        _store.Writing = null;
        await replica.RemoveAsync([Key(1)]);
        Assert.Equal(0, tree.Count);

        Task<WriteStatus> MergeAsync(string minter) =>
            replica.MergeAsync(new MergeCommand(Key(1), FakeReplicas.Minted(minter, 1, "v"), ConflictPolicy.Siblings, 1));
    }

    [Fact]
    public async Task A_tree_that_does_not_say_what_the_store_has_is_made_anew()
    {
        for (var i = 0; i < 10; i++) await _store.WriteAsync(_indexes, Key(i), Set($"{i}"));
        Assert.Equal(0, await _indexes.VerifyAsync([]));
        // Past the tree: one changed, one gone, one that nobody knew of.
        await _store.Inner.WriteAsync(Key(1), Set("changed"));
        await _store.Inner.WriteAsync(Key(2), VersionSet.Empty);
        await _store.Inner.WriteAsync(Key(77), Set("new"));
        Assert.Equal(3, await _indexes.VerifyAsync([]));
        Assert.Equal(0, await _indexes.VerifyAsync([]));
        Assert.Equal(10, (await _indexes.GetKeysAsync()).Count);
    }

    [Fact]
    public async Task A_correction_reaches_the_keys_that_are_watched()
    {
        await _store.WriteAsync(_indexes, Key(1), Set("v"));
        using var watched = await _indexes.WatchAsync([KeyHash.Of(Key(1))]);
        var digest = await _store.Inner.WriteAsync(Key(1), Set("past the index"));
        Assert.Equal(1, await _indexes.VerifyAsync([]));
        Assert.Equal(new StoredKey(Key(1), digest), watched.Find(KeyHash.Of(Key(1))));
    }

    [Fact]
    public async Task A_write_that_is_durable_and_not_noted_yet_is_no_difference()
    {
        await _store.WriteAsync(_indexes, Key(1), Set("v"));
        await _indexes.GetKeysAsync();
        // In the store, but still on its way to the caller.
        _store.Written = new TaskCompletionSource();
        var write = _store.WriteAsync(_indexes, Key(1), Set("w")).AsTask();
        Assert.Equal(0, await _indexes.VerifyAsync([Key(1)]));
        _store.Written.SetResult();
        await write;
        Assert.Equal(0, await _indexes.VerifyAsync([]));
    }

    [Fact]
    public async Task The_store_is_listed_once_and_listed_keys_count_their_bytes_like_written_ones()
    {
        await _store.WriteAsync(_indexes, Key(1), Set(new string('v', 1_000)));
        Assert.Equal(0, _store.Lists);
        var bytes = (await _indexes.GetKeysAsync()).TotalsOf("b").Bytes;
        Assert.InRange(bytes, 1_000, 1_200);
        await _store.WriteAsync(_indexes, Key(2), Set(new string('v', 1_000)));
        Assert.Equal((2 * bytes, 1), ((await _indexes.GetKeysAsync()).TotalsOf("b").Bytes, _store.Lists));
    }

    [Fact]
    public async Task A_store_that_cannot_be_listed_now_can_be_later()
    {
        await _store.WriteAsync(_indexes, Key(1), Set("v"));
        _store.Listing = new TaskCompletionSource();
        var (first, second) = (_indexes.GetKeysAsync().AsTask(), _indexes.GetKeysAsync().AsTask());
        var listing = _store.Listing;
        _store.Listing = null;
        listing.SetException(new IOException("not now"));
        await Assert.ThrowsAsync<IOException>(() => first);
        Assert.Equal(1, (await second).Count);
    }

    private static ObjectKey Key(int number) => new("b", $"k{number}");

    private static VersionSet Set(string value) => FakeReplicas.Minted("n", 1, value);

    private static uint? DigestOf(RangeKeys keys, int key) => keys.Find(Key(key))?.State.Digest;

    private sealed class SteppedStore : IRangeStore
    {
        public IRangeStore Inner { get; } = new MemoryNodeStore(new Actor("n", 1)).OpenRangeAsync(0, default).AsTask().GetAwaiter().GetResult();

        /// <summary>A list, taken when it is asked for, is handed over when this completes.</summary>
        public TaskCompletionSource? Listing { get; set; }

        public int Lists { get; private set; }

        /// <summary>A write takes effect when this completes.</summary>
        public TaskCompletionSource? Writing { get; set; }

        /// <summary>A write that has taken effect completes with this.</summary>
        public TaskCompletionSource? Written { get; set; }

        public IDotCounter Counter => Inner.Counter;

        public ValueTask<VersionSet?> ReadAsync(ObjectKey key) => Inner.ReadAsync(key);

        public async ValueTask<uint> WriteAsync(ObjectKey key, VersionSet set)
        {
            if (Writing is { } writing) await writing.Task;
            var digest = await Inner.WriteAsync(key, set);
            if (Written is { } written) await written.Task;
            return digest;
        }

        public async ValueTask<IReadOnlyList<StoredKey>> ListAsync()
        {
            Lists++;
            var list = await Inner.ListAsync();
            if (Listing is { } listing) await listing.Task;
            return list;
        }
    }
}
