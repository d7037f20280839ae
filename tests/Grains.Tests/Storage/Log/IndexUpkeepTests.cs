using OrleansKv.Storage.Files;
using OrleansKv.Versioning;
using static OrleansKv.Storage.Log.LogStores;

namespace OrleansKv.Storage.Log;

/// <summary>The index of a running store: what it costs, and what happens when it is damaged or its disk is full.</summary>
public sealed class IndexUpkeepTests
{
    private static readonly LogStoreOptions Roomy = Small with { SegmentBytes = 64 * 1024 };

    private readonly FakeDirectory _directory = new();

    [Fact]
    public async Task A_write_costs_one_sync_although_the_index_spills()
    {
        await using var store = await OpenAsync(_directory, Roomy with { IndexBufferBytes = 1 });
        var syncs = _directory.FileSyncs;
        await FillAsync(store, 50);
        Assert.Equal((syncs + 50, 50, 0), (_directory.FileSyncs, _directory.Index.Batches, _directory.Index.Flushes));
    }

    [Fact]
    public async Task Keys_in_use_make_no_call_of_the_engine()
    {
        await using (var first = await OpenAsync(_directory, Roomy)) await FillAsync(first, 20);
        await using var store = await OpenAsync(_directory, Roomy);
        var range = await store.RangeAsync();
        for (var key = -1; key < 20; key++) await range.ReadAsync(Key(key));
        var calls = _directory.Index.Calls;

        for (var round = 0; round < 10; round++) await FillAsync(store, 20);
        Assert.Null(await range.ReadAsync(Key(-1)));
        await store.MaintainAsync();

        // Removing the first segment takes a batch and a flush. The keys stay cached after those.
        await FillAsync(store, 20);
        Assert.Equal(calls + 2, _directory.Index.Calls);
    }

    [Fact]
    public async Task A_key_whose_row_is_on_the_disk_is_never_taken_for_missing()
    {
        await using (var first = await OpenAsync(_directory)) await FillAsync(first, 1);
        await using var store = await OpenAsync(_directory);
        var range = await store.RangeAsync();
        _directory.Index.IsCold = true;
        Assert.False(range.TryRead(Key(0), out _));
        Assert.Equal("0", await range.ValueAsync(Key(0)));
    }

    [Fact]
    public async Task The_index_is_flushed_only_after_enough_log()
    {
        await using var store = await OpenAsync(_directory, Roomy with { SnapshotAfterBytes = 8192 });
        foreach (var (bytes, flushes) in new[] { (7_000, 0), (2_000, 1), (7_000, 1), (2_000, 2) })
        {
            await (await store.RangeAsync()).PutAsync(Key(0), new string('x', bytes));
            await store.MaintainAsync();
            Assert.Equal(flushes, _directory.Index.Flushes);
        }
    }

    [Fact]
    public async Task The_index_is_flushed_after_many_cold_overwrites_and_hot_ones_do_not_count()
    {
        const int Keys = IndexUpkeep.QuickColdChanges;
        // Each sync of the fake disk copies the whole file.
        var options = Small with { SegmentBytes = 16 << 20, CompactionLiveShare = 0, Fsync = FsyncPolicy.Never };
        await using (var first = await OpenAsync(_directory, options)) await WriteAsync(first, Enumerable.Range(0, Keys + 1));
        await using var store = await OpenAsync(_directory, options);
        var flushes = _directory.Index.Flushes;

        await WriteAsync(store, [.. Enumerable.Range(1, Keys - 1), 1, 2, 3]);
        Assert.Equal(flushes, _directory.Index.Flushes);
        await WriteAsync(store, [0]);
        await WriteAsync(store, [1]);
        Assert.Equal(flushes + 1, _directory.Index.Flushes);

        static async Task WriteAsync(LogNodeStore store, IEnumerable<int> keys)
        {
            var range = await store.RangeAsync();
            foreach (var key in keys) await range.WriteAsync(Key(key), SetOf("v"));
            await store.MaintainAsync();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_damaged_index_answers_nothing_until_it_is_rebuilt(bool isDiskFull)
    {
        await using var store = await OpenAsync(_directory, Eager);
        var range = await FillAsync(store, 100);
        await range.WriteAsync(Key(99), VersionSet.Empty);
        var live = store.Statistics.LiveBytes;
        _directory.Index.IsDamaged = true;

        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await range.ListAsync());
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await range.ReadAsync(Key(99)));
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await range.WriteAsync(Key(0), SetOf("refused")));
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await store.ListRangesAsync());
        Assert.False(range.TryRead(Key(99), out _));

        // A replica does this after a refusal, so the log has something to write.
        range.Counter.Renew(store.Actor);
        if (isDiskFull) FillDisk();
        await store.MaintainAsync();
        await AssertHoldsAsync(store, 99);
        Assert.Equal(live, store.Statistics.LiveBytes);
    }

    [Fact]
    public async Task An_empty_store_on_a_full_disk_rebuilds_its_index()
    {
        FillDisk();
        await using var store = await OpenAsync(_directory);
        await DamageAsync(store);
        await store.MaintainAsync();
        await AssertHoldsAsync(store, 0);
    }

    [Fact]
    public async Task The_write_that_finds_the_damage_is_kept_and_the_next_start_takes_the_new_index()
    {
        // After a start the range has no filter, so a new key is looked up in the engine.
        await using (var first = await OpenAsync(_directory, Eager)) await FillAsync(first, 100);
        var store = await OpenAsync(_directory, Eager);
        var range = await store.RangeAsync();
        _directory.Index.IsDamaged = true;
        await range.WriteAsync(Key(100), SetOf("100"));
        await store.MaintainAsync();
        await range.PutAsync(Key(101), "101");
        await AssertHoldsAsync(store, 102);
        await store.DisposeAsync();

        await using var again = await OpenAsync(_directory, Eager);
        await AssertHoldsAsync(again, 102);
        Assert.Equal(1, _directory.Index.Clears);
    }

    [Fact]
    public async Task A_rebuild_that_finds_the_log_damaged_too_fails_the_store_and_the_next_start_reports_the_loss()
    {
        var store = await OpenAsync(_directory, Eager);
        await FillAsync(store, 200);
        await (await _directory.OpenAsync(Segment.NameOf(1))).WriteAsync(["garbage"u8.ToArray()], 2_000);
        await DamageAsync(store);
        await Assert.ThrowsAsync<StoreFailedException>(async () => await store.MaintainAsync());
        _directory.Kill(static () => true);

        await using var again = await OpenAsync(_directory, Eager);
        Assert.True(again.MayHaveLostVotes);
    }

    [Fact]
    public async Task An_index_without_space_refuses_new_keys_once_its_buffers_are_full_but_not_for_a_hot_key()
    {
        await using var store = await OpenAsync(_directory, Eager);
        _directory.Index.IsFull = true;
        for (var round = 0; round < 100; round++)
        {
            await FillAsync(store, 1);
            await store.MaintainAsync();
        }

        await Assert.ThrowsAsync<StoreFullException>(() => FillAsync(store, 100));
        await AssertHoldsAsync(store, (int)Assert.Single(await store.GetSizesAsync()).Keys);

        _directory.Index.IsFull = false;
        await FillAsync(store, 100);
        await AssertHoldsAsync(store, 100);
        Assert.Equal(0, _directory.Index.Clears);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(200, true)]
    public async Task Compaction_scans_a_small_index_and_looks_records_up_in_a_large_one(int otherKeys, bool isLarge)
    {
        // The removals alone make the oldest segment due, however much else is live.
        var options = Roomy with { SegmentBytes = 16 * 1024, CompactionLiveShare = 0 };
        await using (var store = await OpenAsync(_directory, options))
        {
            var range = await FillAsync(store, 50);
            var other = await store.RangeAsync(1);
            for (var key = 0; key < otherKeys; key++) await other.PutAsync(Key(key), new string('x', 1_000));
            for (var key = 0; key < 100; key++) await other.WriteAsync(new("bucket", key + new string('k', 1_000)), VersionSet.Empty);
            await range.WriteAsync(Key(49), VersionSet.Empty);
            var (seeks, live) = (_directory.Index.Seeks, store.Statistics.LiveBytes);

            await store.MaintainAsync();

            Assert.DoesNotContain(Segment.NameOf(1), _directory.Names);
            Assert.Equal((isLarge, live), (seeks == _directory.Index.Seeks, store.Statistics.LiveBytes));
            await AssertHoldsAsync(store, 49);
        }

        _directory.Index.Delete();
        await using var again = await OpenAsync(_directory, options);
        await AssertHoldsAsync(again, 49);
        Assert.Equal(49 + otherKeys, again.Recovery.Keys);
    }

    [Fact]
    public async Task A_write_replaces_the_cached_value_of_its_own_key_only_and_a_removal_drops_it()
    {
        await using var store = await OpenAsync(_directory, Roomy with { CacheBytes = 2 * VersionSetCache.EntryBytes });
        var range = await FillAsync(store, 1);
        for (var time = 0; time < 2; time++) await range.ReadAsync(Key(0));
        var later = await range.PutAsync(Key(0), "later");
        for (var time = 0; time < 3; time++) await range.WriteAsync(Key(1), SetOf("unread"));
        Assert.Same(later, await range.ReadAsync(Key(0)));

        await range.WriteAsync(Key(0), VersionSet.Empty);
        await range.WriteAsync(Key(0), later);
        Assert.NotSame(later, await range.ReadAsync(Key(0)));
    }

    private static async Task<IRangeStore> FillAsync(LogNodeStore store, int keys)
    {
        var range = await store.RangeAsync();
        for (var key = 0; key < keys; key++) await range.PutAsync(Key(key), $"{key}");
        return range;
    }

    private static async Task AssertHoldsAsync(LogNodeStore store, int keys)
    {
        var range = await store.RangeAsync();
        Assert.Equal(keys, (await range.ListAsync()).Count);
        for (var key = 0; key < keys; key++) Assert.Equal($"{key}", await range.ValueAsync(Key(key)));
        Assert.Empty(store.Losses);
    }

    private async Task DamageAsync(LogNodeStore store)
    {
        _directory.Index.IsDamaged = true;
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await (await store.RangeAsync()).ListAsync());
    }

    private void FillDisk()
    {
        _directory.Index.IsFull = true;
        _directory.Before = static (operation, _) => { if (operation is "write" or "create") throw new StoreFullException("full"); };
    }
}
