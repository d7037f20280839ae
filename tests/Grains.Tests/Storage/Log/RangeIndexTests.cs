using OrleansKv.AntiEntropy;
using OrleansKv.Replicas;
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
    public void A_removed_key_leaves_the_index_and_the_cache()
    {
        Read(1);
        Remove(1);
        Assert.False(_index.TryFind(LogStores.Key(1), out _));
        Assert.Equal((0, 0), (_index.Count, _index.LiveBytes));
        Apply(1);
        Assert.Null(Cached(1));
    }

    [Fact]
    public void A_scan_shows_each_lasting_key_once_while_others_come_and_go()
    {
        const int Lasting = 3 * KeyParts.MaxKeys;
        for (var i = 0; i < Lasting; i++) Apply(i);
        var (seen, next) = (new HashSet<ObjectKey>(), Lasting);
        foreach (var (key, _) in _index.List())
        {
            Assert.True(seen.Add(key));
            Apply(next++);
            Apply(next);
            Remove(next++);
        }

        Assert.Superset(Enumerable.Range(0, Lasting).Select(LogStores.Key).ToHashSet(), seen);
        Assert.All(seen, key => Assert.Equal(key, _index.NameOf(KeyHash.Of(key))));
        Assert.Equal(Lasting + seen.Count, _index.Count);
    }

    [Fact]
    public void A_scan_takes_the_memory_of_one_table()
    {
        const int Keys = 50 * KeyParts.MaxKeys;
        for (var i = 0; i < Keys; i++) Apply(i, LogStores.Ending[0]);
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(Keys, _index.Scan(static _ => true).Count());
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 200 * KeyParts.MaxKeys);
    }

    private void Remove(int key)
    {
        var (record, length) = RecordCodec.Set(0, LogStores.Key(key), VersionSet.Empty, Bytes);
        _index.Apply(LogStores.Key(key), new RecordPlace(++_segment, 64, length, RecordCodec.DigestOf(record, VersionSet.Empty)), null);
    }

    private VersionSet Read(int key)
    {
        var set = Apply(key);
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
