using OrleansKv.Partitions;
using OrleansKv.Primitives;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Replicas;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index.Engines;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Index;

/// <summary>Every order and total of a range, beside a dictionary.</summary>
public sealed class RangeKeysModelTests
{
    private const string Plain = "bucket", Cells = "$data:bucket";

    private static readonly string[] Buckets = [Plain, "bucket2", Cells];
    private static readonly string[] Values = ["v", "vv"];

    /// <summary>The bounds of each length of the encoding. In UTF-8, the surrogate pair would sort last.</summary>
    private static readonly string[] Letters = ["\0", "a", "\u007F", "\u0080", "\u07FF", "\u0800", "\U0001F600", "\uE000", "\uFFFF"];

    /// <summary>Found by lattice reduction.</summary>
    private static readonly string[] Colliding =
        ["collide", "t\u0301\u00DA\u0781F\u036D\u009D", "7\u07CF\u00DE\u026B\u00FA\u0377\u00F0"];

    [Fact]
    public void The_colliding_names_have_one_hash() => Assert.Single(Colliding.DistinctBy(static name => KeyHash.Of(Plain, name)));

    [Theory]
    [InlineData(1)]
    [InlineData(2_000)]
    [InlineData(1 << 20)]
    public async Task Scans_totals_and_leaves_agree_with_the_keys_after_any_changes_and_crashes(int bufferBytes)
    {
        for (var seed = 0; seed < 10; seed++)
        {
            var (random, files) = (new Random(seed), new FakeIndex { IsCold = seed % 2 == 0 });
            var index = new KeyIndex(files.Open(), bufferBytes);
            var names = Enumerable.Range(0, 40).Select(_ => NextKey(random))
                .Concat(Colliding.Select(static name => new ObjectKey(Plain, name))).ToArray();
            // The position counts the changes, so that it says which of these a crash has left.
            List<Dictionary<ObjectKey, PlacedKey>> states = [[]];
            for (var step = 1; step <= 300; step++)
            {
                var (key, model) = (Pick(random, names), states[^1].ToDictionary());
                PlacedKey? old = model.Remove(key, out var held) ? held : null;
                Assert.Equal(old, await index[0].FindAsync(key));
                var next = random.Next(8) switch { 0 or 1 => null, 2 => old?.AsDamaged(), _ => NextRecord(random, key) };
                if (next is { } record) model[key] = record;
                await index.ChangeAsync(() =>
                {
                    index[0].Set(key, next);
                    index.Position = new LogPosition(1, states.Count, 0);
                });
                states.Add(model);
                if (random.Next(30) == 0) await index.FlushAsync();
                if (random.Next(60) == 0)
                {
                    files.Crash(() => random.Next(3) == 0);
                    (index = new KeyIndex(files.Open(), bufferBytes)).Load();
                    states = states[..(index.Position.Offset + 1)];
                }

                if (step % 10 == 0) await CheckAsync(index[0], [.. states[^1].Values], random);
            }
        }
    }

    [Fact]
    public async Task Pages_show_each_lasting_key_once_while_others_come_and_go()
    {
        const int Lasting = 3_000;
        var (index, random) = (new KeyIndex(new MemoryIndex(), 20_000), new Random(1));
        var (seen, next) = (new HashSet<ObjectKey>(), 0);
        while (next < Lasting) Add(LogStores.Key(next++));
        await foreach (var page in index[0].PagePlacesAsync(static _ => true))
        {
            Assert.InRange(page.Count, 1, Lasting / 2);
            Assert.All(page, key => Assert.True(seen.Add(key.State.Key)));
            for (var i = 0; i < 300; i++) Add(LogStores.Key(next++));
            index.Change(() => index[0].Set(page[^1].State.Key, null));
        }

        Assert.Superset(Enumerable.Range(0, Lasting).Select(LogStores.Key).ToHashSet(), seen);

        void Add(ObjectKey key) => index.Change(() => index[0].Set(key, NextRecord(random, key)));
    }

    private static async Task CheckAsync(RangeKeys keys, List<PlacedKey> all, Random random)
    {
        var named = all.Select(static key => key.State with { Traits = key.State.Traits | (key.Place.IsDamaged ? KeyTraits.Damaged : 0) })
            .OrderBy(static key => key.Key.Bucket, StringComparer.Ordinal)
            .ThenBy(static key => key.Key.Key, StringComparer.Ordinal).ToList();
        var sound = named.FindAll(static key => !key.Is(KeyTraits.Damaged));
        Assert.Equal(named.Where(static key => key.Key.Bucket == Plain), new RangeScan(keys).AllNames(Plain, "", null));
        CheckOrders(new RangeScan(keys), sound, random);
        CheckIntervals(new RangeScan(keys), named.FindAll(static key => key.Key.Bucket == Plain), random);
        CheckTotals(keys, all);
        await CheckCellsAsync(keys, named.FindAll(static key => key is { Key.Bucket: Cells, CellEnd: not 0 }), random);
        Assert.Equal(sound.Count, await keys.VerifyAsync());

        await keys.SetReplicasAsync([new(Pick(random, Buckets), random.Next(1, 4))]);
        var (sharedBy, leaves) = (random.Next(1, 4), new ulong[1 << RangeKeys.LeafBits]);
        foreach (var key in sound.Where(key => keys.ReplicasOf(key.Key.Bucket) >= sharedBy))
            leaves[RangeKeys.LeafOf(key.Hash)] += BucketTotals.TermOf(key.Hash, key.Digest);
        Assert.Equal(leaves, leaves.Select((_, leaf) => keys.Leaf(sharedBy, leaf)).ToArray());
    }

    private static void CheckOrders(RangeScan scan, List<IndexedKey> sound, Random random)
    {
        var (first, last) = sound is [] ? default : (Pick(random, sound).Hash, Pick(random, sound).Hash);
        Assert.Equal(sound.ToHashSet(), scan.ByHash().ToHashSet());
        Assert.Equal(Hashes(sound).Where(hash => first <= hash && hash <= last).Order(), Hashes(scan.ByHash(first, last)));
        foreach (var bucket in Buckets)
        {
            var (own, most) = (sound.FindAll(key => key.Key.Bucket == bucket), random.Next(1, 10));
            var (prefix, after) = (NextText(random, 1), NextText(random, 2));
            Assert.Equal(own, scan.ByName(bucket));
            Assert.Equal(
                own.Where(key => key.Key.Key.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(key.Key.Key, after) > 0),
                scan.ByName(bucket, prefix, after));
            Assert.Equal(Hashes(own).Where(hash => hash >= first).Order().Take(most), Hashes(scan.ByHash([bucket], first, most)));
        }

        foreach (var queue in IndexedKey.EndQueues)
        {
            var before = NextTime(random);
            var due = sound.Where(key => key.Traits == queue && key.EndTicks < before).OrderBy(static key => key.EndTicks).ToList();
            Assert.Equal(due, scan.ByEnd(queue, before));
            if (due.Count > 0) Assert.Equal(due.Skip(1), scan.ByEnd(queue, before, due[0]));
        }

        static IEnumerable<ulong> Hashes(IEnumerable<IndexedKey> keys) => keys.Select(static key => key.Hash);
    }

    private static void CheckIntervals(RangeScan scan, List<IndexedKey> all, Random random)
    {
        for (var i = 0; i < 10; i++)
        {
            var keys = new KeyInterval(NextText(random, 2), NextText(random, 2), IsReverse: i % 2 == 0);
            var expected = all.Where(key => keys.Contains(key.Key.Key)).OrderBy(static key => key.Key.Key, keys.Order());
            Assert.Equal(expected, scan.Within(Plain, keys));
        }
    }

    private static void CheckTotals(RangeKeys keys, List<PlacedKey> all)
    {
        Assert.Equal(all.Count, keys.Count);
        foreach (var bucket in Buckets)
        {
            var (own, totals) = (all.FindAll(key => key.State.Key.Bucket == bucket), keys.TotalsOf(bucket));
            Assert.Equal(own.RemoveAll(static key => key.Place.IsDamaged), totals.Damaged);
            Assert.Equal((own.Count, own.Sum(static key => key.Place.Length)), (totals.Keys, totals.Bytes));
            Assert.Equal(own.Count(static key => key.State.MayEnd), totals.Ending);
        }

        for (var segment = 1; segment <= 3; segment++)
        {
            var places = all.Select(static key => key.Place).Where(place => place.Segment == segment).ToList();
            var use = new SegmentUsage.Use(places.Sum(static place => place.Length), places.Count(static place => place.IsDamaged), 0);
            Assert.Equal(use, keys.Index.Usage.Of(segment));
        }
    }

    private static async Task CheckCellsAsync(RangeKeys keys, List<IndexedKey> present, Random random)
    {
        var (scan, byValue) = (new RangeScan(keys), present.ToLookup(static cell => CellNames.ValueOf(cell.Key.Key).ToString()));
        Assert.Equal(byValue.Count, keys.TotalsOf(Cells).Values);
        foreach (var value in Values)
        {
            var (cells, any) = (byValue[value].ToList(), new ObjectKey(Cells, CellNames.PrefixOf(value)));
            var (lasting, after, upTo) = (cells.Count(static cell => cell.CellEnd == CellExpiry.Never), NextTime(random), NextTime(random));
            Assert.Equal(cells, scan.PresentCells(Cells, any.Key));
            Assert.Equal(new CellCounts(cells.Count, lasting, cells.Count - lasting), await keys.CountCellsAsync(any));
            Assert.Equal(
                cells.Where(cell => after < cell.CellEnd && cell.CellEnd <= upTo).OrderBy(static cell => cell.CellEnd),
                scan.ExpiringCells(any, after, upTo));
        }
    }

    private static T Pick<T>(Random random, IReadOnlyList<T> items) => items[random.Next(items.Count)];

    private static long NextTime(Random random) => Pick(random, [0, 255, 256, 1L << 40]);

    private static string NextText(Random random, int most) => string.Concat(random.GetItems(Letters, random.Next(most + 1)));

    private static ObjectKey NextKey(Random random) => Pick(random, Buckets) is not Cells and var bucket
        ? new(bucket, NextText(random, 2))
        : new(Cells, $"{Pick(random, Values)}\0s{NextText(random, 1)}");

    private static PlacedKey NextRecord(Random random, ObjectKey key)
    {
        var state = IndexedKey.Of(key, RecordDigest.Of((uint)random.Next(), random.Next(3) > 0), null);
        if (state.MayEnd)
            state = state with { Traits = Pick(random, IndexedKey.EndQueues), EndTicks = NextTime(random), CellEnd = NextTime(random) };
        return new PlacedKey(state, new RecordPlace(random.Next(1, 4), random.Next(), random.Next(1, 1_000), state.Digest))
        {
            Fingerprint = random.Next(2) == 0 ? RecordFingerprint.Unknown : (ulong)random.NextInt64(),
        };
    }
}
