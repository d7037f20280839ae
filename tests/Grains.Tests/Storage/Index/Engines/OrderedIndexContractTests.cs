using System.Collections.Immutable;
using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Storage.Index.Engines;
using static OrleansKv.Storage.Index.TestRows;

namespace OrleansKv.Storage.Index;

public abstract class OrderedIndexContractTests : IDisposable
{
    private static readonly Comparer<byte[]> Order = Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b));

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-index-");
    private IOrderedIndex _index;

    private OrderedIndexContractTests(bool isOnDisk) => _index = isOnDisk ? RocksIndex.Open(_directory.FullName) : new MemoryIndex();

    public void Dispose()
    {
        _index.Dispose();
        _directory.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    [Fact]
    public void Any_history_of_batches_flushes_and_crashes_reads_like_a_sorted_dictionary() =>
        Prop.ForAll(Gen.Choose(0, int.MaxValue).ToArbitrary(), seed => Play(new Random(seed)))
            .Check(Config.QuickThrowOnFailure.WithMaxTest(12));

    [Fact]
    public async Task Readers_see_whole_batches_or_an_exception_while_the_index_is_written_cleared_and_closed()
    {
        var scans = 0;
        Action[] calls = [Scan, _index.Flush, () => _index.Get(Key(7)), () => _index.TryGet(Key(7), out _)];
        var callers = calls.Select(static call => Task.Factory.StartNew(() => Repeat(call), TaskCreationOptions.LongRunning)).ToArray();
        for (var version = 0; (version < 60 || Volatile.Read(ref scans) < 10) && !callers[0].IsCompleted; version++)
        {
            if (version % 10 == 0) _index.Clear();
            _index.Write(Batch(200, version));
        }

        _index.Dispose();
        await Task.WhenAll(callers);

        void Scan()
        {
            if (Text(All(_index)) is not [_, ..] rows) return;
            Assert.Equal(200, Assert.Single(rows.CountBy(static row => row.Split('=')[1])).Value);
            Interlocked.Increment(ref scans);
        }

        static void Repeat(Action call)
        {
            while (Record.Exception(call) is var failure and not ObjectDisposedException)
            {
                Assert.True(failure is null or IOException, $"{failure}");
                Thread.Yield();
            }
        }
    }

    [Fact]
    public void After_disposal_every_call_throws_and_a_cursor_keeps_its_row()
    {
        _index.Write(Batch(2, 1));
        using var cursor = All(_index);
        Assert.True(cursor.MoveNext());

        _index.Dispose();

        Assert.Equal(Value(1), cursor.Value.ToArray());
        Action[] calls =
            [() => _index.Get([]), () => _index.TryGet([], out _), () => All(_index), () => _index.Write([]), _index.Flush, _index.Clear];
        Assert.All(calls, static call => Assert.Throws<ObjectDisposedException>(call));
    }

    [Fact]
    public async Task Work_returns_its_result_or_its_exception()
    {
        Assert.Equal(1, await _index.RunAsync(static () => 1));
        await Assert.ThrowsAsync<IOException>(async () => await _index.RunAsync<int>(static () => throw new IOException()));
    }

    private void Play(Random random)
    {
        _index.Clear();
        var model = ImmutableSortedDictionary.Create<byte[], byte[]?>(Order);
        List<ImmutableSortedDictionary<byte[], byte[]?>> sinceFlush = [model];
        for (var step = 0; step < 40; step++)
        {
            switch (random.Next(20))
            {
                case 0:
                    _index.Clear();
                    sinceFlush = [model = model.Clear()];
                    break;
                case < 3:
                    _index.Dispose();
                    _index = _index is MemoryIndex memory ? memory.AfterCrash() : RocksIndex.Open(_directory.FullName);
                    var left = Text(All(_index));
                    sinceFlush = [model = sinceFlush.First(state => Text(state).SequenceEqual(left))];
                    break;
                case < 8:
                    _index.Flush();
                    sinceFlush = [model];
                    break;
                default:
                    WriteUnderCursor();
                    break;
            }

            foreach (var key in Enumerable.Range(0, 50).Select(_ => AnyKey()))
            {
                if (_index.TryGet(key, out var value)) Assert.Equal(model.GetValueOrDefault(key), value);
                Assert.Equal(model.GetValueOrDefault(key), _index.Get(key));
            }
        }

        void WriteUnderCursor()
        {
            var (from, end, batch) = (AnyKey(), AnyKey(), new SortedDictionary<byte[], byte[]?>(Order));
            var within = model.Where(row => Order.Compare(row.Key, from) >= 0 && Order.Compare(row.Key, end) < 0).ToList();
            for (var count = random.Next(1 << random.Next(13)); count > 0; count--) batch[AnyKey()] = AnyValue();
            if (random.Next(4) == 0) within.ForEach(row => batch[row.Key] = null);
            var (cursor, backwards) = (_index.Seek(from, end), _index.Seek(from, end, isReverse: true));
            _index.Write([.. batch]);
            Assert.Equal(Text(within), Text(cursor));
            Assert.Equal(Text(Enumerable.Reverse(within)), Text(backwards));
            foreach (var (key, value) in batch) model = value is null ? model.Remove(key) : model.SetItem(key, value);
            sinceFlush.Add(model);
        }

        byte[] AnyKey() => random.GetItems<byte>([0, 1, 0x7F, 0x80, 0xFE], random.Next(50) == 0 ? 200 : random.Next(8));

        byte[]? AnyValue() =>
            random.Next(5) == 0 ? null : random.GetItems<byte>([0, 0xFF], random.Next(500) == 0 ? 17_000 : random.Next(4) * 43);
    }

    public sealed class InMemory() : OrderedIndexContractTests(isOnDisk: false)
    {
        [Fact]
        public void A_crash_drops_every_batch_since_the_flush()
        {
            _index.Write(Batch(3, 1));
            _index.Flush();
            _index.Write(Batch(5, 2));

            Assert.Equal(Text(Batch(3, 1)), Text(All(((MemoryIndex)_index).AfterCrash())));
        }

        [Fact]
        public void Rows_out_of_order_are_refused() => Assert.Throws<ArgumentException>(() => _index.Write([new([2], []), new([1], [])]));
    }

    public sealed class OnDisk() : OrderedIndexContractTests(isOnDisk: true);
}
