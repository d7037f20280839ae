using OrleansKv.Primitives.Versioning;
using OrleansKv.Storage.Files;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.Log;

public sealed class RemovalTests
{
    private const int Kept = 20;
    private const int Removed = 1200;

    [Fact]
    public async Task What_is_remembered_of_removed_keys_goes_when_no_segment_has_an_older_record_of_them()
    {
        var directory = new FakeDirectory();
        await using (var store = await LogStores.OpenAsync(directory, LogStores.Eager))
        {
            await FillAsync(store);
            await FillAsync(store, first: 10_000);
            await FillAsync(store, first: 20_000);
            var before = store.Statistics.DataBytes;
            await store.MaintainAsync();
            Assert.True(store.Statistics.DataBytes < before / 3, $"{store.Statistics} of {before}");
            AssertFewRemovalsAreLeft(store);
            await AssertAsync(store, 3);
            var settled = store.Statistics.WrittenBytes;
            await store.MaintainAsync();
            Assert.Equal(settled, store.Statistics.WrittenBytes);
        }

        await using var again = await LogStores.OpenAsync(directory, LogStores.Eager);
        await AssertAsync(again, 3);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Part", "long")]
    public async Task A_removed_key_stays_removed_whenever_compaction_dies(bool machine)
    {
        for (var step = 0; step < 4000; step += 1 + (step / 7))
        {
            var directory = new FakeDirectory();
            var store = await LogStores.OpenAsync(directory, LogStores.Eager);
            await FillAsync(store);
            var accesses = 0;
            directory.Before = (_, _) =>
            {
                if (accesses == step && machine) directory.Crash(null);
                else if (accesses == step) directory.Kill();
                if (accesses++ >= step) throw new IOException("dead");
            };
            try
            {
                await store.MaintainAsync();
            }
            catch (IOException) when (accesses > step)
            {
                // So does a process that is dead.
            }

            directory.Before = null;
            if (accesses <= step) break;
            await using var again = await LogStores.OpenAsync(directory, LogStores.Eager);
            await AssertAsync(again);
            await again.MaintainAsync();
            await AssertAsync(again);
        }
    }

    [Fact]
    public async Task A_key_that_is_removed_while_it_is_read_is_not_there()
    {
        var directory = new FakeDirectory();
        await using var store = await LogStores.OpenAsync(directory, LogStores.Eager);
        await FillAsync(store);
        var range = await store.RangeAsync();
        await range.PutAsync(LogStores.Key(0), "again");
        directory.Before = (operation, name) =>
        {
            if (operation != "read") return;
            directory.Before = null;
            Assert.True(range.WriteAsync(LogStores.Key(0), VersionSet.Empty).IsCompletedSuccessfully);
            Assert.Null(range.FindDigest(LogStores.Key(0)));
            throw new IOException("The file is gone.");
        };
        Assert.Null(await range.ReadAsync(LogStores.Key(0)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_removal_that_only_the_index_has_counted_is_copied_or_else_its_segment_stays(bool isUnreadable)
    {
        var (directory, segment) = await RemoveFromLiveSegmentAsync();
        if (isUnreadable) FlipInRecordOfFirstKey(directory, segment);
        await using (var store = await LogStores.OpenAsync(directory, LogStores.Eager))
        {
            Assert.True(store.Recovery.CoveredSegments >= Segment.NumberOf(segment));
            await store.MaintainAsync();
        }

        Assert.Contains(Segment.NameOf(1), directory.Names);
        Assert.Equal(isUnreadable, directory.Names.Contains(segment));
        if (isUnreadable) FlipInRecordOfFirstKey(directory, segment);
        directory.Index.Delete();
        await using var again = await LogStores.OpenAsync(directory);
        Assert.Null(await (await again.RangeAsync()).ReadAsync(LogStores.Key(0)));
    }

    [Fact]
    public async Task Damage_in_the_old_record_of_a_removed_key_does_not_bring_the_key_back()
    {
        var (directory, _) = await RemoveFromLiveSegmentAsync();
        FlipInRecordOfFirstKey(directory, Segment.NameOf(1));
        directory.Index.Delete();
        await using var store = await LogStores.OpenAsync(directory);
        Assert.Equal((1, 0), (store.Recovery.DamagedExtents, store.Recovery.DamagedKeys));
    }

    [Fact]
    public async Task A_damaged_removal_that_is_whole_again_does_not_become_a_key()
    {
        var (directory, segment) = await RemoveFromLiveSegmentAsync();
        FlipInRecordOfFirstKey(directory, segment);
        await using (var store = await LogStores.OpenAsync(directory)) Assert.Equal(1, store.Recovery.DamagedKeys);
        FlipInRecordOfFirstKey(directory, segment);
        await using var again = await LogStores.OpenAsync(directory);
        Assert.DoesNotContain(await (await again.RangeAsync()).ListAsync(), static held => held.Key == LogStores.Key(0));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_index_from_yesterday_brings_no_removed_key_back(bool compacts)
    {
        var directory = new FakeDirectory();
        await using (var store = await LogStores.OpenAsync(directory, LogStores.Eager))
            await WriteAllAsync(store, LogStores.SetOf("value"));
        var yesterday = directory.Index.Flushed;
        await using (var store = await LogStores.OpenAsync(directory, LogStores.Eager))
        {
            await WriteAllAsync(store, VersionSet.Empty);
            if (compacts) await store.MaintainAsync();
        }

        await AssertOpensEmptyAsync(directory.Copy());
        directory.Index.Flushed = yesterday;
        await AssertOpensEmptyAsync(directory);
        Assert.Equal(compacts ? 1 : 0, directory.Index.Clears);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Removals_are_forgotten_although_the_index_has_no_space_and_no_key_returns(bool getsSpace)
    {
        var directory = new FakeDirectory();
        var store = await LogStores.OpenAsync(directory, LogStores.Eager);
        await WriteAllAsync(store, LogStores.SetOf("value"));
        await store.MaintainAsync();
        await WriteAllAsync(store, VersionSet.Empty);
        directory.Index.IsFull = true;
        await store.MaintainAsync();
        AssertFewRemovalsAreLeft(store);

        directory.Index.IsFull = !getsSpace;
        await store.MaintainAsync();
        directory.Crash();
        await AssertOpensEmptyAsync(directory);
        Assert.Equal(getsSpace ? 0 : 1, directory.Index.Clears);
    }

    private static async Task WriteAllAsync(LogNodeStore store, VersionSet set)
    {
        var range = await store.RangeAsync();
        for (var i = 0; i < Removed; i++) await range.WriteAsync(LogStores.Key(i), set);
    }

    private static async Task AssertOpensEmptyAsync(FakeDirectory directory)
    {
        await using var store = await LogStores.OpenAsync(directory, LogStores.Eager);
        Assert.Equal(0, store.Recovery.DamagedKeys);
        Assert.Empty(await (await store.RangeAsync()).ListAsync());
    }

    private static async Task FillAsync(LogNodeStore store, int first = 0)
    {
        var range = await store.RangeAsync();
        for (var i = 0; i < Removed + Kept; i++) await range.WriteAsync(LogStores.Key(first + i), LogStores.SetOf($"{i}"));
        for (var i = 0; i < Removed; i++) await range.WriteAsync(LogStores.Key(first + i), VersionSet.Empty);
        // Behind the removals, so that they are in full segments.
        for (var i = 0; i < Kept; i++) await range.WriteAsync(LogStores.Key(first + Removed + i), LogStores.SetOf($"{i} " + new string('x', 300), 2));
    }

    private static async Task AssertAsync(LogNodeStore store, int fills = 1)
    {
        var range = await store.RangeAsync();
        Assert.Equal(0, store.Recovery.DamagedKeys);
        Assert.Equal(fills * Kept, (await range.ListAsync()).Count);
        for (var i = 0; i < Removed; i += 7) Assert.Null(await range.ReadAsync(LogStores.Key(i)));
        for (var i = 0; i < Kept; i++) Assert.StartsWith($"{i} ", await range.ValueAsync(LogStores.Key(Removed + i)));
    }

    private static void AssertFewRemovalsAreLeft(LogNodeStore store) =>
        Assert.InRange(store.Statistics.DataBytes - store.Statistics.LiveBytes, 0, 1.3 * RecoveredLog.LeastRemovalBytes);

    /// <summary>Key 0 stays in the first segment, which is almost all live. Its removal is in one that is otherwise dead.</summary>
    private static async Task<(FakeDirectory Directory, string Segment)> RemoveFromLiveSegmentAsync()
    {
        var directory = new FakeDirectory();
        await using var store = await LogStores.OpenAsync(directory, LogStores.Eager);
        var range = await store.RangeAsync();
        for (var i = 0; i < 200; i++) await range.PutAsync(LogStores.Key(i), "value");
        await OverwriteAsync();
        await range.WriteAsync(LogStores.Key(0), VersionSet.Empty);
        var segment = directory.Names.Last(static name => Segment.NumberOf(name) is not null);
        await OverwriteAsync();
        return (directory, segment);

        async Task OverwriteAsync()
        {
            for (var i = 0; i < 10; i++) await range.PutAsync(LogStores.Key(-1), new string('x', 1_000));
        }
    }

    private static void FlipInRecordOfFirstKey(FakeDirectory directory, string segment)
    {
        var bytes = directory[segment];
        bytes[bytes.AsSpan().IndexOf("key 0"u8) + "key 0".Length] ^= 1;
        directory[segment] = bytes;
    }
}
