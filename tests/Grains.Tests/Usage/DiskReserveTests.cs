using OrleansKv.Storage;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.Postgres;
using OrleansKv.Versioning;

namespace OrleansKv.Usage;

public sealed class DiskReserveTests
{
    private readonly SmallDisk _disk = new(64 << 20);
    private readonly CollectingLogger<DiskReserve> _log = new();

    [Theory]
    [InlineData(64L << 20, 16L << 20)]
    [InlineData(4_000_000_000_000, 9_073_741_824)]
    public void The_default_suits_the_disk(long total, long reserve) => Assert.Equal(reserve, DiskReserve.DefaultFor(total));

    [Theory]
    [InlineData(0, -1)]
    [InlineData(1L << 40, (1L << 40) + 1)]
    public void The_setting_has_bounds(long good, long bad)
    {
        new LogStoreOptions { DiskReserveBytes = good }.Validate();
        var refusal = Assert.Throws<ArgumentOutOfRangeException>(new LogStoreOptions { DiskReserveBytes = bad }.Validate);
        Assert.Contains(nameof(LogStoreOptions.DiskReserveBytes), refusal.Message);
    }

    [Fact]
    public async Task The_level_follows_the_free_space_and_is_logged_once_each_way()
    {
        var reserve = new DiskReserve(_disk, 1000, _log);
        foreach (var (free, level) in new[] { (1000, 0), (999, 1), (500, 1), (499, 2), (1249, 1), (1250, 0), (1000, 0) })
        {
            _disk.Reported = free;
            await reserve.CheckAsync();
            Assert.Equal((free, level), (free, (int)reserve.Level));
        }

        Assert.Equal(2, _log.Messages.Count);
    }

    [Fact]
    public async Task A_reserve_of_zero_refuses_nothing()
    {
        var reserve = new DiskReserve(_disk, 0, _log);
        _disk.Reported = 0;
        await reserve.CheckAsync();
        Assert.Equal(DiskLevel.Normal, reserve.Level);
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_small_disk_fills_up_to_its_reserve_and_has_room_again_after_a_quarter_of_its_keys_is_removed()
    {
        await using var store = await LogStores.OpenAsync(_disk, new() { CompactionBytesPerSecond = 1L << 36 });
        var (range, reserve, value) = (await store.RangeAsync(), ((INodeStore)store).Disk!, new string('x', 32 << 10));
        var keys = 0;
        while (reserve.Level == DiskLevel.Normal) await range.PutAsync(LogStores.Key(keys++), value);
        Assert.InRange(store.Statistics.LiveBytes >> 20, 46, 50);

        for (var i = 0; i < keys; i += 4) await range.WriteAsync(LogStores.Key(i), VersionSet.Empty);
        await store.MaintainAsync();

        Assert.Equal((DiskLevel.Normal, 0), (reserve.Level, _disk.Refusals));
        for (var i = 0; i < keys; i++) Assert.Equal(i % 4 == 0 ? null : value, await range.ValueAsync(LogStores.Key(i)));
    }
}
