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
    [Trait("Part", "slow")]
    public async Task Removed_keys_leave_the_index_at_once_and_the_disk_when_removals_have_ended()
    {
        await using (var store = await LogStores.OpenAsync(_directory, Options with { SnapshotAfterBytes = 4096 }))
        {
            var range = await store.RangeAsync();
            await range.PutAsync(LogStores.Key(-1), "kept");
            foreach (var set in new[] { LogStores.SetOf(new string('v', 1_000)), VersionSet.Empty })
            {
                await store.MaintainAsync();
                await Task.WhenAll(Enumerable.Range(0, 2_000).Select(i => range.WriteAsync(LogStores.Key(i), set).AsTask()));
            }

            Assert.Single(await range.ListAsync());
            for (var round = 1; round < LogNodeStore.QuietRounds; round++) await store.MaintainAsync();
            Assert.True(store.Statistics.DataBytes > MiB / 2);
            await store.MaintainAsync();
            Assert.InRange(store.Statistics.DataBytes, 0, 4096);
            Assert.InRange(_directory.Names.Sum(name => _directory[name].Length), 0, 1.1 * MiB);
        }

        await using var again = await LogStores.OpenAsync(_directory, Options);
        Assert.Equal((1, 0), (again.Recovery.Keys, again.Recovery.DamagedKeys));
    }

    private async Task<long> LengthAsync(int segment)
    {
        await using var file = await _directory.OpenAsync(Segment.NameOf(segment));
        return file.Length;
    }
}
