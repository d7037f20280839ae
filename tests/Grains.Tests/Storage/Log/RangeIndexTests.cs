using OrleansKv.Versioning;

namespace OrleansKv.Storage.Log;

public sealed class RangeIndexTests
{
    private const int Bytes = 1_000;

    private readonly RangeIndex _index = new(0, new VersionSetCache(Bytes + VersionSetCache.EntryBytes), new SegmentUsage(), []);
    private int _segment;

    [Fact]
    public void What_is_read_takes_the_place_of_what_was_used_longest_ago()
    {
        Read(1);
        var set = Read(2);
        Assert.Null(Cached(1));
        Assert.Same(set, Cached(2));
    }

    [Fact]
    public void What_is_cached_is_replaced_by_what_is_written()
    {
        Read(1);
        var later = Apply(1);
        Assert.Same(later, Cached(1));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void What_is_written_and_was_not_read_takes_no_others_place(int times)
    {
        var set = Read(2);
        for (var time = 0; time < times; time++) Apply(1);
        Assert.Same(set, Cached(2));
        Assert.Null(Cached(1));
    }

    [Fact]
    public void A_key_that_was_removed_and_forgotten_is_there_again_when_it_is_written()
    {
        Read(1, VersionSet.Empty);
        Assert.True(_index.TryFind(LogStores.Key(1), out var removed, out _));
        _index.Forget(LogStores.Key(1), removed);
        var set = Apply(1);
        // The empty set has left the cache with its key.
        Assert.Null(Cached(1));
        Assert.True(_index.TryFind(LogStores.Key(1), out var written, out _));
        _index.Keep(LogStores.Key(1), written, set);
        Assert.Same(set, Cached(1));
    }

    private VersionSet Read(int key, VersionSet? set = null)
    {
        set = Apply(key, set);
        Assert.True(_index.TryFind(LogStores.Key(key), out var place, out _));
        _index.Keep(LogStores.Key(key), place, set);
        return set;
    }

    private VersionSet Apply(int key, VersionSet? set = null)
    {
        set ??= LogStores.SetOf($"{key}");
        _index.Apply(LogStores.Key(key), new RecordPlace(++_segment, 64, Bytes, 1), set);
        return set;
    }

    private VersionSet? Cached(int key) => _index.TryFind(LogStores.Key(key), out _, out var cached) ? cached : throw new KeyNotFoundException();
}
