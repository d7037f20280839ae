using OrleansKv.Replicas;
using OrleansKv.Storage.Files;

namespace OrleansKv.Storage.Log;

/// <summary>The last records of the log may be only in the system's memory. Nothing durable may rely on them.</summary>
public sealed class UnsyncedRecordsTests
{
    private static readonly ObjectKey Key = LogStores.Key(1);
    private static readonly string Padding = new('x', 700);
    private static readonly LogStoreOptions WithFlushes = LogStores.Small with { SnapshotAfterBytes = 8192, CompactionLiveShare = 0 };

    [Fact]
    public async Task What_a_failed_sync_left_in_memory_is_on_the_disk_before_the_next_start_serves_it()
    {
        var directory = await KilledAfterFailedSyncAsync();
        await using (var again = await LogStores.OpenAsync(directory))
            Assert.Equal("shown", await (await again.RangeAsync()).ValueAsync(LogStores.Key(2)));
        await AssertSurvivesLossOfPowerAsync(directory);
    }

    [Theory]
    [InlineData("write")]
    [InlineData("maintenance")]
    [InlineData("close")]
    public async Task What_a_failed_sync_left_in_memory_reaches_a_full_disk_when_there_is_space_again(string next)
    {
        var directory = await KilledAfterFailedSyncAsync();
        directory.Before = RefuseWrites;
        await using var full = await LogStores.OpenAsync(directory);
        var range = await full.RangeAsync();
        Assert.Equal("shown", await range.ValueAsync(LogStores.Key(2)));

        directory.Before = null;
        if (next == "write") await range.PutAsync(LogStores.Key(3), "later");
        else if (next == "maintenance") await full.MaintainAsync();
        else await full.DisposeAsync();
        await AssertSurvivesLossOfPowerAsync(directory);
    }

    [Fact]
    public async Task A_store_takes_no_write_while_there_is_space_for_a_new_segment_but_not_for_what_a_failed_sync_left()
    {
        var directory = await KilledAfterFailedSyncAsync();
        var old = directory.Names.Single();
        directory.Before = (at, name) => { if (at == "write" && name == old) throw new StoreFullException("full"); };
        await using var full = await LogStores.OpenAsync(directory);
        var range = await full.RangeAsync();
        await Assert.ThrowsAsync<StoreFullException>(() => range.PutAsync(LogStores.Key(3), "refused"));

        directory.Before = null;
        await range.PutAsync(LogStores.Key(3), "later");
        await AssertSurvivesLossOfPowerAsync(directory);
    }

    [Fact]
    public async Task A_sync_that_fails_while_the_store_closes_leaves_no_damage()
    {
        var directory = new FakeDirectory();
        await using (var store = await LogStores.OpenAsync(directory))
        {
            await (await store.RangeAsync()).PutAsync(Key, "durable");
            await (await store.RangeAsync()).PutAsync(LogStores.Key(2), "shown");
            directory.BeforeSync = FailSync;
        }

        directory.BeforeSync = null;
        await using (var again = await LogStores.OpenAsync(directory)) Assert.True(again.Recovery.WasClosed);
        await AssertSurvivesLossOfPowerAsync(directory);
    }

    [Fact]
    public async Task A_store_opens_for_reading_on_a_disk_that_reports_a_lack_of_space_only_at_the_sync()
    {
        var directory = await KilledAfterFailedSyncAsync();
        directory.BeforeSync = static () => throw new StoreFullException("full");
        await using var full = await LogStores.OpenAsync(directory);
        var range = await full.RangeAsync();
        Assert.Equal("durable", await range.ValueAsync(Key));

        directory.BeforeSync = null;
        await range.PutAsync(LogStores.Key(3), "later");
        await AssertSurvivesLossOfPowerAsync(directory);
    }

    [Fact]
    public async Task A_segment_stays_until_the_record_that_removes_it_is_durable()
    {
        var directory = new FakeDirectory();
        var store = await LogStores.OpenAsync(directory);
        var range = await store.RangeAsync();
        for (var i = 0; i < 10; i++) await range.PutAsync(Key, Padding + i);
        directory.BeforeSync = FailSync;
        await Assert.ThrowsAsync<StoreFailedException>(async () => await store.MaintainAsync());
        directory.Kill();
        var names = directory.Names;

        (directory.BeforeSync, directory.Before) = (null, RefuseWrites);
        await using var full = await LogStores.OpenAsync(directory);
        await full.MaintainAsync();
        Assert.Equal(names, directory.Names);

        directory.Before = null;
        await full.MaintainAsync();
        Assert.DoesNotContain(names.First(), directory.Names);
    }

    [Fact]
    public async Task A_segment_stays_until_the_segment_that_removes_it_has_a_durable_name()
    {
        var directory = new FakeDirectory();
        await using (var store = await LogStores.OpenAsync(directory))
            for (var i = 0; i < 10; i++) await (await store.RangeAsync()).PutAsync(Key, Padding + i);
        var first = directory.Names.First();
        // After a start without a segment of its own, the record of the removal begins one.
        directory.Before = RefuseNewFiles;
        var failing = await LogStores.OpenAsync(directory);
        directory.Before = FailSyncOfNames;
        await Assert.ThrowsAsync<StoreFailedException>(async () => await failing.MaintainAsync());
        directory.Kill();

        directory.Before = RefuseNewFiles;
        await (await LogStores.OpenAsync(directory)).MaintainAsync();
        Assert.DoesNotContain(first, directory.Names);

        // The deletion reaches the disk before the other changes of names.
        directory.Delete(first);
        directory.Before = null;
        directory.Crash();
        await using var last = await LogStores.OpenAsync(directory);
        Assert.Equal((0, false), (last.Recovery.MissingSegments, last.Recovery.HasLost));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_flush_of_the_index_loses_no_key_whose_newest_record_failed_to_sync(bool closes)
    {
        var directory = new FakeDirectory();
        var range = await (await OpenWithFlushDueAsync(directory, WithFlushes)).RangeAsync();
        directory.BeforeSync = FailSync;
        await Assert.ThrowsAsync<StoreFailedException>(() => range.PutAsync(Key, "later"));
        directory.Kill();

        // There is space for the index, but not for the last records.
        directory.BeforeSync = null;
        directory.Before = static (operation, name) => { if (Segment.NumberOf(name) is not null) RefuseWrites(operation, name); };
        var full = await LogStores.OpenAsync(directory, WithFlushes);
        if (closes) await full.DisposeAsync();
        else await full.MaintainAsync();

        directory.Before = null;
        directory.Crash();
        await using var last = await LogStores.OpenAsync(directory, WithFlushes);
        Assert.Equal("durable", await (await last.RangeAsync()).ValueAsync(Key));
    }

    [Fact]
    public async Task A_flush_of_the_index_loses_no_key_whose_newest_record_waits_for_a_sync()
    {
        var directory = new FakeDirectory();
        var store = await OpenWithFlushDueAsync(directory, WithFlushes with { Fsync = FsyncPolicy.Never });
        await (await store.RangeAsync()).PutAsync(Key, "later");
        await store.MaintainAsync();
        directory.Crash();
        await using var last = await LogStores.OpenAsync(directory, WithFlushes);
        Assert.NotEqual(0, last.Recovery.CoveredSegments);
        Assert.Equal("later", await (await last.RangeAsync()).ValueAsync(Key));
    }

    private static Task FailSync() => throw new IOException("the disk did not take it");

    private static void RefuseWrites(string operation, string name)
    {
        if (operation == "write") throw new StoreFullException("full");
    }

    private static void RefuseNewFiles(string operation, string name)
    {
        if (operation == "create") throw new StoreFullException("full");
    }

    private static void FailSyncOfNames(string operation, string name)
    {
        if (operation == "sync" && name == "") throw new IOException("the disk did not take it");
    }

    /// <summary>The key's value is in a full segment, which the next flush of the index covers.</summary>
    private static async Task<LogNodeStore> OpenWithFlushDueAsync(FakeDirectory directory, LogStoreOptions options)
    {
        var store = await LogStores.OpenAsync(directory, options);
        var range = await store.RangeAsync();
        await range.PutAsync(Key, "durable");
        for (var i = 2; i < 20; i++) await range.PutAsync(LogStores.Key(i), Padding);
        return store;
    }

    /// <summary>The value "durable" is on the disk. The value "shown" is only in the system's memory: no later sync writes it.</summary>
    private static async Task<FakeDirectory> KilledAfterFailedSyncAsync()
    {
        var directory = new FakeDirectory();
        var range = await (await LogStores.OpenAsync(directory)).RangeAsync();
        await range.PutAsync(Key, "durable");
        directory.BeforeSync = FailSync;
        await Assert.ThrowsAsync<StoreFailedException>(async () => await range.WriteAsync(LogStores.Key(2), LogStores.SetOf("shown")));
        directory.BeforeSync = null;
        directory.Kill();
        return directory;
    }

    private static async Task AssertSurvivesLossOfPowerAsync(FakeDirectory directory)
    {
        directory.Crash();
        await using var last = await LogStores.OpenAsync(directory);
        Assert.Equal("shown", await (await last.RangeAsync()).ValueAsync(LogStores.Key(2)));
        Assert.Equal("durable", await (await last.RangeAsync()).ValueAsync(Key));
        Assert.Equal((0, false), (last.Recovery.DamagedExtents, last.Recovery.HasLost));
    }
}
