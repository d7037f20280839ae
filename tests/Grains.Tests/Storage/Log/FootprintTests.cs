using OrleansKv.AntiEntropy;
using OrleansKv.Reaping;
using OrleansKv.Storage.Files;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.Log;

public sealed class FootprintTests
{
    private const int MiB = 1024 * 1024;
    private static readonly LogStoreOptions Options = LogStores.Small with { SegmentBytes = 8 * MiB };

    private readonly FakeDirectory _directory = new();

    [Fact]
    public async Task Segments_begin_small_and_grow_to_their_limit()
    {
        await using var store = await LogStores.OpenAsync(_directory, Options);
        Assert.Equal(MiB, await LengthAsync(1));

        var range = await store.RangeAsync();
        for (var i = 0; i < 32; i++) await range.PutAsync(LogStores.Key(i), new string('v', MiB / 4));

        Assert.Equal(3, store.Statistics.Segments);
        Assert.Equal(8 * MiB, await LengthAsync(3));
    }

    [Fact]
    public async Task Removed_keys_leave_memory_at_once_and_the_disk_when_removals_have_ended()
    {
        await using (var store = await LogStores.OpenAsync(_directory, Options with { SnapshotAfterBytes = 4096 }))
        {
            var range = (LogRangeStore)await store.RangeAsync();
            await range.PutAsync(LogStores.Key(-1), "kept");
            foreach (var set in new[] { LogStores.SetOf(new string('v', 1_000)), VersionSet.Empty })
            {
                await store.MaintainAsync();
                await Task.WhenAll(Enumerable.Range(0, 2_000).Select(i => range.WriteAsync(LogStores.Key(i), set).AsTask()));
            }

            Assert.Single(range.Index.Scan(static _ => true));
            for (var round = 1; round < LogNodeStore.QuietRounds; round++) await store.MaintainAsync();
            Assert.True(store.Statistics.DataBytes > MiB / 2);
            await store.MaintainAsync();
            Assert.InRange(store.Statistics.DataBytes, 0, 4096);
            Assert.InRange(_directory.Names.Sum(name => _directory[name].Length), 0, 1.1 * MiB);
        }

        await using var again = await LogStores.OpenAsync(_directory, Options);
        Assert.Equal((1, 0), (again.Recovery.Keys, again.Recovery.DamagedKeys));
    }

    [Fact]
    public async Task Repair_and_reaping_take_the_names_of_keys_from_the_index()
    {
        await using var store = await LogStores.OpenAsync(_directory);
        var (range, key) = ((LogRangeStore)await store.RangeAsync(), LogStores.Key(1));
        var ending = new EndingKeys(range);
        ending.Note(key, await range.WriteAsync(key, LogStores.Ending[0]), null);

        Assert.Equal(key, Assert.Single(ending.List(static _ => true, 10)).Name);
        Assert.Equal(key, range.NameOf(KeyHash.Of(key)));
        Assert.Null(range.NameOf(KeyHash.Of(LogStores.Key(2))));
    }

    [Fact]
    public void A_table_stays_near_its_needed_size_as_it_grows_and_shrinks()
    {
        var table = new Dictionary<int, int>();
        for (var i = 0; i < 20_000; i++)
        {
            table.GrowGently();
            table[i] = i;
            Assert.True(table.Capacity < 50 + (1.35 * table.Count));
        }

        while (table.Remove(table.Count - 1))
        {
            table.ShrinkIfSparse();
            Assert.True(table.Capacity < 50 + (1.35 * table.Count));
        }
    }

    private async Task<long> LengthAsync(int segment)
    {
        await using var file = await _directory.OpenAsync(Segment.NameOf(segment));
        return file.Length;
    }
}
