using OrleansKv.Primitives;
using OrleansKv.Replicas;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Index;

public sealed class KeyFilterTests
{
    [Fact]
    public void A_full_filter_passes_all_of_its_keys_and_few_others()
    {
        const int Keys = 20_000;
        var filter = new ulong[KeyFilter.WordsFor(Keys)];
        var hashes = Enumerable.Range(0, 2 * Keys).Select(static i => KeyHash.Of(LogStores.Key(i))).ToArray();
        foreach (var hash in hashes[..Keys]) KeyFilter.Add(filter, hash);

        Assert.Equal(Keys, hashes[..Keys].Count(hash => KeyFilter.MayContain(filter, hash)));
        Assert.InRange(hashes[Keys..].Count(hash => KeyFilter.MayContain(filter, hash)), 0, Keys / 50);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Few_new_keys_are_looked_up_in_the_engine_whether_the_old_ones_stay_or_go(bool oldOnesGo)
    {
        const int Keys = 20_000;
        var (files, lookups) = (new FakeIndex(), 0);
        var index = new KeyIndex(files.Open(), bufferBytes: 1 << 20);
        files.DuringGet = () => lookups++;
        for (var i = 0; i < Keys; i++)
        {
            Assert.Null(await index[0].FindAsync(LogStores.Key(i)));
            Write(index, LogStores.Key(i), isPresent: true);
            if (oldOnesGo && i >= 100) Write(index, LogStores.Key(i - 100), isPresent: false);
        }

        Assert.InRange(lookups, 1, Keys / 40);
    }

    [Fact]
    public async Task A_filter_has_the_keys_from_before_a_restart_and_those_that_come_during_its_scan()
    {
        var (files, written) = (new FakeIndex(), 0);
        var index = new KeyIndex(files.Open(), bufferBytes: 4_096);
        while (written < 500) Write(index, LogStores.Key(written++), isPresent: true);
        await index.FlushAsync();
        var engine = new ScanWatcher(files.Open());
        (index = new KeyIndex(engine, bufferBytes: 4_096)).Load();

        var scans = 0;
        engine.DuringScan = () =>
        {
            scans++;
            Write(index, LogStores.Key(written++), isPresent: true);
        };
        while (written < 5_000) Write(index, LogStores.Key(written++), isPresent: true);

        Assert.InRange(scans, 2, 4);
        Assert.All(Enumerable.Range(0, written), i => Assert.NotNull(index[0].Find(LogStores.Key(i))));
    }

    private static void Write(KeyIndex index, ObjectKey key, bool isPresent)
    {
        PlacedKey? record = isPresent ? new(IndexedKey.Of(key, 2, null), new RecordPlace(1, 0, 8, 2)) : null;
        index.Change(() => index[0].Set(key, record, isWrite: true));
    }

    /// <summary>Tells when a cursor has reached its end.</summary>
    private sealed class ScanWatcher(IOrderedIndex inner) : IOrderedIndex
    {
        public Action? DuringScan { get; set; }

        public byte[]? Get(ReadOnlySpan<byte> key) => inner.Get(key);

        public bool TryGet(ReadOnlySpan<byte> key, out byte[]? value) => inner.TryGet(key, out value);

        public IRowCursor Seek(ReadOnlySpan<byte> from, ReadOnlySpan<byte> end, bool isReverse = false) =>
            new Cursor(inner.Seek(from, end, isReverse), DuringScan);

        public void Write(ReadOnlySpan<KeyValuePair<byte[], byte[]?>> rows) => inner.Write(rows);

        public void Flush() => inner.Flush();

        public void Clear() => inner.Clear();

        public ValueTask<T> RunAsync<T>(Func<T> work) => inner.RunAsync(work);

        public void Dispose() => inner.Dispose();
    }

    private sealed class Cursor(IRowCursor inner, Action? atEnd) : IRowCursor
    {
        public ReadOnlySpan<byte> Key => inner.Key;

        public ReadOnlySpan<byte> Value => inner.Value;

        public bool MoveNext()
        {
            if (inner.MoveNext()) return true;
            atEnd?.Invoke();
            return false;
        }

        public void Dispose() => inner.Dispose();
    }
}
