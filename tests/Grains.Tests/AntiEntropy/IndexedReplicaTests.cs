using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Reaping;
using OrleansKv.Redis;
using OrleansKv.Replicas;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Services.Keyspace;
using OrleansKv.Storage;
using OrleansKv.Storage.Files;
using OrleansKv.Versioning;

namespace OrleansKv.AntiEntropy;

/// <summary>A replica whose index is slow, broken or counted.</summary>
public sealed class IndexedReplicaTests : IAsyncLifetime
{
    private static readonly ObjectKey Key = new("b", "k");
    private static readonly ExchangeScope Scope = new(1, 2);

    private readonly SteppedIndexStore _store = new();
    private readonly TestReplica _replica;
    private KeyDigest _held;

    public IndexedReplicaTests() => _replica = new TestReplica("n", _store, null, ("b", 3), ("db", 3));

    private IReapPageGrain Reaping => _replica.Grain;

    public async Task InitializeAsync()
    {
        await _replica.PutAsync(Key, "v");
        _held = Assert.Single(await _replica.Grain.Indexes.PageAsync("b", 0, 9));
        _store.RowsScanned = 0;
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_key_that_is_written_during_its_lookup_is_neither_confirmed_nor_reaped(bool isWritten)
    {
        var (first, confirming) = (_store.DelayNext(), Reaping.ConfirmAsync(1, [_held]).AsTask());
        var (second, removing) = (_store.DelayNext(), Reaping.RemoveAsync(new PageRemoval(1, "b", [_held], 0, 0)).AsTask());
        if (isWritten) await _replica.PutAsync(Key, "again");
        first.SetResult();
        Assert.Equal(isWritten, (await confirming).Differing.Contains(_held.Key));
        second.SetResult();
        Assert.Equal(isWritten, (await removing).IsEmpty);
        Assert.Equal(isWritten, await _store.ReadAsync(Key) is not null);
    }

    [Fact]
    public async Task A_ring_version_that_ends_while_the_index_is_read_is_refused()
    {
        Assert.Equal(ExchangeStatus.StaleRing, (await OvertakeAsync(() => _replica.GetRootAsync(Scope))).Status);
        Assert.Equal(ExchangeStatus.StaleRing, (await OvertakeAsync(() => _replica.ListLeavesAsync(Scope, [0], 9))).Status);
        Assert.Equal(ExchangeStatus.StaleRing, (await OvertakeAsync(() => Reaping.ConfirmAsync(1, [_held]))).Status);
        Assert.Empty(await OvertakeAsync(() => Reaping.RemoveAsync(new PageRemoval(1, "b", [_held], 0, 0))));

        async Task<T> OvertakeAsync<T>(Func<ValueTask<T>> call)
        {
            _replica.Ring.DurableVersion = 1;
            var (delay, calling) = (_store.DelayNext(), call().AsTask());
            _replica.Ring.DurableVersion = 0;
            delay.SetResult();
            return await calling;
        }
    }

    [Fact]
    public async Task A_fetch_that_reads_after_a_confirmation_keeps_registers_from_being_reaped()
    {
        var (delay, fetching) = (_store.DelayNext(), _replica.FetchAsync([_held.Key], 1_024).AsTask());
        var confirmed = await Reaping.ConfirmAsync(1, [_held]);
        delay.SetResult();
        Assert.Single((await fetching).Versions);
        Assert.Empty(await Reaping.RemoveAsync(new PageRemoval(1, "b", [_held], Floor: 1, confirmed.Lookups)));
    }

    [Fact]
    public async Task While_its_leaves_are_counted_a_replica_serves_all_else_and_answers_an_exchange_in_time()
    {
        var (delay, asking) = (_store.DelayNext(), _replica.GetRootAsync(Scope).AsTask());
        var merge = new MergeCommand(("b", "other"), FakeReplicas.Minted("m", 1, "v"), ConflictPolicy.Siblings, 1);
        Assert.Equal(WriteStatus.Stored, await _replica.Grain.MergeAsync(merge));
        Assert.Equal(ExchangeStatus.Ok, (await Reaping.ConfirmAsync(1, [_held])).Status);
        _replica.Fakes.Time.Advance(new AntiEntropyOptions().CallTimeout * 0.9);
        Assert.Equal(ExchangeStatus.BucketUnknown, (await asking).Status);
        delay.SetResult();
        Assert.Equal(2, (await _replica.ExchangeAsync(new TestReplica("peer"))).Pushed);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_damaged_or_full_index_fails_no_write_and_is_filled_again(bool isFull)
    {
        _store.Fault = isFull ? new StoreFullException("full") : new IOException("flipped");
        for (var i = 0; i < 3; i++) await _replica.PutAsync(("b", $"k{i}"), "v");
        await _replica.StoreAsync(Key, VersionSet.Empty);
        if (isFull) await Assert.ThrowsAsync<StoreFullException>(() => _replica.CountKeysAsync().AsTask());
        _store.Fault = null;
        Assert.Equal(3, await _replica.CountKeysAsync());
        Assert.Equal(new VerifyReply(ExchangeStatus.Ok, 3, 0), await _replica.VerifyAsync());
    }

    [Fact]
    public async Task A_key_that_the_store_has_dropped_leaves_the_tree_after_a_fetch()
    {
        var replica = new TestReplica("n");
        await replica.PutAsync(Key, "v");
        Assert.NotEqual(0UL, (await replica.GetRootAsync(Scope)).Hashes[0].Hash);
        await replica.Store.WriteAsync(Key, VersionSet.Empty);
        Assert.Empty((await replica.FetchAsync([_held.Key], 1_024)).Versions);
        Assert.Equal(0UL, (await replica.GetRootAsync(Scope)).Hashes[0].Hash);
    }

    [Fact]
    public async Task A_page_of_another_replica_differs_in_the_keys_that_are_missing_or_changed_here()
    {
        for (var i = 0; i < 20; i++) await _replica.PutAsync(("b", $"k{i}"), "v");
        var own = await _replica.Grain.Indexes.PageAsync("b", 0, 21);
        var (missing, changed) = (own[1] with { Key = own[1].Key + 1 }, own[2] with { Digest = ~own[2].Digest });
        Assert.Equal([missing.Key, changed.Key], await _replica.Grain.Indexes.FindDifferingAsync([own[0], missing, changed, own[20]]));
        Assert.Equal([missing.Key], await _replica.Grain.Indexes.FindDifferingAsync([missing, own[3]]));
    }

    [Fact]
    public async Task A_replica_with_a_full_disk_still_pushes_its_own_keys()
    {
        var store = new FaultyNodeStore(new Actor("full", 1));
        var full = new TestReplica("full", store, null);
        await full.PutAsync(("b", "own"), "v");
        store.BeforeWrite = static (_, _) => Task.FromException(new StoreFullException("full"));
        await Assert.ThrowsAsync<ExchangeFailedException>(() => full.ExchangeAsync(_replica));
        Assert.NotNull(await _store.ReadAsync(("b", "own")));
    }

    [Fact]
    public async Task A_count_reads_only_the_expired_keys_and_agrees_with_a_walk()
    {
        var now = _replica.Fakes.Time.GetUtcNow().ToUnixTimeMilliseconds();
        await StoreRegistersAsync("db", "deleted", 50, ValueChecksum.CreateTombstone());
        Assert.Equal((0, 0), ((await ScanAsync(ScanDetail.WithoutTombstones)).Live, _store.RowsScanned));
        await StoreRegistersAsync("db", "lasting", 1_100, ValueChecksum.Create([1], null));
        Assert.Equal((1_100, 0), ((await ScanAsync(ScanDetail.NoKeys)).Live, _store.RowsScanned));
        await StoreRegistersAsync("db", "expiring", 30, ValueChecksum.Create([1], null, now + 1));
        await StoreRegistersAsync("db", "expired", 7, ValueChecksum.Create([1], null, now));
        await StoreRegistersAsync("b", "expired", 2, ValueChecksum.Create([1], null, now));

        var counted = await ScanAsync(ScanDetail.NoKeys);

        Assert.Equal((1_130, 30, 9), (counted.Live, counted.Expiring, _store.RowsScanned));
        var walked = await ScanAsync(ScanDetail.AllKeys);
        Assert.Equal((1_187, counted), (walked.Keys.Length, walked with { Keys = counted.Keys }));
    }

    private async Task<ScannedRange> ScanAsync(ScanDetail detail)
    {
        // Writes scan too, to fill the range's filter.
        _store.RowsScanned = 0;
        var peers = _replica.Fakes.Services;
        var scan = new ReplicaScan(0, _replica.Reads, _replica.Grain.Indexes, peers.Deletions, peers.Time);
        return (await scan.ScanAsync(new ScanCall("db", 3, 0, [1], 0, detail), int.MaxValue, int.MaxValue, static () => false)).Held;
    }

    private async Task StoreRegistersAsync(string bucket, string prefix, int count, ValueContent content)
    {
        var set = RegisterRecords.SetOf(new Proposal(1, default, content, ValueChecksum.CreateTombstone()));
        for (var i = 0; i < count; i++) await _replica.StoreAsync((bucket, $"{prefix}{i}"), set);
    }
}
