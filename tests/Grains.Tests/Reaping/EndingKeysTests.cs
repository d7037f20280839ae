using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Versioning;

namespace OrleansKv.Reaping;

public sealed class EndingKeysTests
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly Actor Actor = new("n1", 1);
    private readonly EndingKeys _keys = new();
    private ulong _minted;

    [Fact]
    public async Task Tombstones_and_values_that_expire_end_and_others_do_not()
    {
        var range = await OpenAsync();
        await WriteAsync(range, "value", ValueChecksum.Create([1], null));
        await WriteAsync(range, "tombstone", ValueChecksum.CreateTombstone());
        await WriteAsync(range, "expires", ValueChecksum.Create([1], null, Start.AddHours(1).ToUnixTimeMilliseconds()));
        Assert.Equal(2, _keys.Count);
        Assert.Equal(["tombstone"], EndedBefore(Start.AddMinutes(30)));
        Assert.Equal(["expires", "tombstone"], EndedBefore(Start.AddHours(2)));
        await WriteAsync(range, "tombstone", ValueChecksum.Create([2], null));
        Assert.Equal(["expires"], EndedBefore(Start.AddHours(2)));
    }

    [Fact]
    public async Task What_was_written_before_is_read_some_keys_at_a_time()
    {
        var range = await OpenAsync();
        for (var i = 0; i < 5; i++) await WriteAsync(range, $"k{i}", ValueChecksum.CreateTombstone());
        var keys = new EndingKeys();
        foreach (var stored in await range.ListAsync()) keys.Note(stored.Key, stored.Digest, null);
        Assert.Equal(5, keys.Count);
        Assert.True(await keys.ReadUnknownAsync(range.ReadAsync, 2));
        Assert.Equal(2, keys.CountWhere(static key => key.Ticks == Start.UtcTicks));
        Assert.False(await keys.ReadUnknownAsync(range.ReadAsync, 4));
        Assert.Equal(5, keys.CountWhere(static key => key.Ticks == Start.UtcTicks && key.Is(EndingTraits.Deleted)));
    }

    [Fact]
    public async Task A_pass_yields_each_key_once_and_ends_although_keys_are_added()
    {
        var (range, seen) = (await OpenAsync(), new List<string>());
        for (var i = 0; i < 5; i++) await WriteAsync(range, $"k{i}", ValueChecksum.CreateTombstone());
        foreach (var page in _keys.Pages(static _ => true, maxKeys: 2))
        {
            seen.AddRange(page.Select(static key => key.Name.Key));
            await WriteAsync(range, $"new{seen.Count}", ValueChecksum.CreateTombstone());
        }

        Assert.Equal(["k0", "k1", "k2", "k3", "k4"], seen.Order());
        Assert.Equal(8, _keys.Pages(static _ => true, maxKeys: 2).Sum(static page => page.Count));
    }

    [Fact]
    public async Task A_write_ends_the_confirmation_and_a_second_value_has_replaced_something()
    {
        var (range, expiring) = (await OpenAsync(), ValueChecksum.Create([1], null, Start.ToUnixTimeMilliseconds()));
        await WriteAsync(range, "k", expiring);
        var first = Assert.Single(_keys.List(static key => key.Traits == EndingTraits.ReplacedNothing, 9));
        _keys.SetConfirmed(first.Held, TimeSpan.Zero);
        Assert.Equal(1, _keys.CountWhere(static key => key.ConfirmedAt == TimeSpan.Zero));

        await WriteAsync(range, "k", expiring);
        _keys.SetConfirmed(first.Held, TimeSpan.Zero);

        Assert.Equal(1, _keys.CountWhere(static key => key.Traits == default && key.ConfirmedAt == Ending.Unconfirmed));
    }

    [Fact]
    public async Task A_removed_key_is_forgotten()
    {
        var range = await OpenAsync();
        await WriteAsync(range, "k", ValueChecksum.CreateTombstone());
        _keys.Note(new ObjectKey("b", "k"), null, null);
        Assert.Equal(0, _keys.Count);
    }

    private static async Task<IRangeStore> OpenAsync() => await new MemoryNodeStore(Actor).OpenRangeAsync(0, CancellationToken.None);

    private async Task WriteAsync(IRangeStore range, string name, ValueContent content)
    {
        var key = new ObjectKey("b", name);
        var current = await range.ReadAsync(key) ?? VersionSet.Empty;
        var written = new HybridTimestamp((Start.ToUnixTimeMilliseconds() << HybridTimestamp.LogicalBits) + (long)++_minted);
        var set = VersionSets.Write(current, new Dot(Actor, _minted), content, current.Context, written, ConflictPolicy.Siblings, new VersioningOptions());
        _keys.Note(key, await range.WriteAsync(key, set), set);
    }

    private string[] EndedBefore(DateTimeOffset before) =>
        [.. _keys.List(key => key.Ticks < before.UtcTicks, 100).Select(static each => each.Name.Key).Order()];
}
