using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.Log;

public sealed class VersionSetCacheTests
{
    private const int MaxBytes = 2_000;

    /// <summary>Puts of a few keys, in bytes up to more than the cache takes, some of them only in place of a set that is kept; negative: the key is looked up.</summary>
    private static readonly Arbitrary<(int Key, int Bytes, bool Replaces)[]> Steps = Arb.From((
        from key in Gen.Choose(0, 4)
        from bytes in Gen.Frequency((1, Gen.Constant(-1)), (3, Gen.Choose(0, 700)), (1, Gen.Choose(1_500, 2_100)))
        from replaces in Gen.Elements(false, true)
        select (key, bytes, replaces)).ArrayOf());

    [Fact]
    public void It_keeps_only_the_newest_set_of_a_key_and_no_more_bytes_than_allowed() =>
        Prop.ForAll(Steps, static steps =>
        {
            var cache = new VersionSetCache(MaxBytes);
            var newest = new Dictionary<int, (VersionSet Set, int Bytes)>();
            foreach (var (key, bytes, replaces) in steps)
            {
                if (bytes >= 0)
                {
                    newest[key] = (LogStores.SetOf($"{key}:{bytes}"), bytes + VersionSetCache.EntryBytes);
                    cache.Put(0, LogStores.Key(key), newest[key].Set, bytes, onlyInPlace: replaces);
                }
                else if (cache.Find(0, LogStores.Key(key)) is { } found) Assert.Same(newest[key].Set, found);

                Assert.InRange(cache.Bytes, 0, MaxBytes);
            }

            var kept = newest.Where(entry => cache.Find(0, LogStores.Key(entry.Key)) is not null).ToList();
            Assert.All(kept, entry => Assert.Same(entry.Value.Set, cache.Find(0, LogStores.Key(entry.Key))));
            Assert.Equal(kept.Sum(static entry => entry.Value.Bytes), cache.Bytes);
        }).QuickCheckThrowOnFailure();

    [Fact]
    public void Sets_of_one_size_leave_in_the_order_of_the_clock_algorithm() =>
        Prop.ForAll(Gen.Choose(0, 5).ArrayOf().ToArbitrary(), static reads =>
        {
            var cache = Full(3);
            (int Key, bool IsUsed)[] slots = [(0, false), (1, false), (2, false)];
            var hand = 0;
            foreach (var key in reads)
            {
                var slot = Array.FindIndex(slots, each => each.Key == key);
                Assert.Equal(slot >= 0, cache.Find(0, LogStores.Key(key)) is not null);
                if (slot >= 0)
                {
                    slots[slot].IsUsed = true;
                    continue;
                }

                cache.Put(0, LogStores.Key(key), LogStores.SetOf("read"), 0);
                for (; slots[hand % 3].IsUsed; hand++) slots[hand % 3].IsUsed = false;
                slots[hand++ % 3] = (key, false);
            }
        }).QuickCheckThrowOnFailure();

    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 1)]
    [InlineData(VersionSetCache.MaxChances, VersionSetCache.MaxChances)]
    [InlineData(100, VersionSetCache.MaxChances)]
    public void The_oldest_set_that_was_not_used_again_makes_room_unless_too_many_are_older(int used, int goes)
    {
        var cache = Full(100);
        for (var key = 0; key < used; key++) cache.Find(0, LogStores.Key(key));
        cache.Put(0, LogStores.Key(100), LogStores.SetOf("new"), 0);
        Assert.Equal([goes], Missing(cache, 101));
    }

    [Fact]
    public void A_new_set_is_kept_when_all_others_were_used_and_their_use_counts_once()
    {
        var cache = Full(3);
        for (var key = 0; key < 3; key++) cache.Put(0, LogStores.Key(key), LogStores.SetOf("again"), 0, onlyInPlace: true);
        for (var key = 3; key < 5; key++) cache.Put(0, LogStores.Key(key), LogStores.SetOf("new"), 0);
        Assert.Equal([0, 1], Missing(cache, 5));
    }

    [Fact]
    public void A_set_that_is_only_to_replace_another_is_not_kept_by_itself()
    {
        var cache = Full(3);
        cache.Put(0, LogStores.Key(3), LogStores.SetOf("new"), 0, onlyInPlace: true);
        Assert.Equal([3], Missing(cache, 4));
    }

    [Fact]
    public void A_cache_for_hot_keys_keeps_what_comes_again_soon()
    {
        var cache = new VersionSetCache(1 << 20, isForHotKeys: true);
        var set = LogStores.SetOf("hot");
        for (var time = 0; time < 2; time++)
        {
            Assert.Null(cache.Find(0, LogStores.Key(1)));
            cache.Put(0, LogStores.Key(1), set, 100);
        }

        Assert.Same(set, cache.Find(0, LogStores.Key(1)));

        for (var time = 0; time < 2; time++)
            for (var key = 10; key < 100_000; key++) cache.Put(0, LogStores.Key(key), set, 100);
        Assert.InRange(cache.Bytes, 0, 100 * (100 + VersionSetCache.EntryBytes));
    }

    [Fact]
    public void Hot_keys_that_come_in_turn_do_not_keep_each_other_out()
    {
        var cache = new VersionSetCache(1 << 20, isForHotKeys: true);
        for (var time = 0; time < 3; time++)
            for (var key = 0; key < 600; key++) cache.Put(0, LogStores.Key(key), LogStores.SetOf("hot"), 100);
        Assert.InRange(Enumerable.Range(0, 600).Count(key => cache.Find(0, LogStores.Key(key)) is not null), 590, 600);
    }

    [Fact]
    public void A_set_that_has_become_too_large_is_not_left_as_it_was()
    {
        var cache = new VersionSetCache(MaxBytes);
        cache.Put(0, LogStores.Key(1), LogStores.SetOf("small"), 100);
        cache.Put(0, LogStores.Key(1), LogStores.SetOf("large"), MaxBytes);
        Assert.Null(cache.Find(0, LogStores.Key(1)));
        Assert.Equal(0, cache.Bytes);
    }

    private static VersionSetCache Full(int keys)
    {
        var cache = new VersionSetCache(keys * VersionSetCache.EntryBytes);
        for (var key = 0; key < keys; key++) cache.Put(0, LogStores.Key(key), LogStores.SetOf("old"), 0);
        return cache;
    }

    private static int[] Missing(VersionSetCache cache, int keys) =>
        [.. Enumerable.Range(0, keys).Where(key => cache.Find(0, LogStores.Key(key)) is null)];
}
