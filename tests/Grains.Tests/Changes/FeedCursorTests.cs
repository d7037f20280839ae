using System.Buffers;
using System.Collections.Immutable;
using OrleansKv.Services.Changes;
using OrleansKv.Services.Changes.Journals;

namespace OrleansKv.Changes;

public sealed class FeedCursorTests
{
    private const long Now = 1_800_000_000_000_000;

    private readonly Random _random = new(1);

    [Fact]
    public void Any_cursor_reads_back_for_its_bucket_alone_and_not_after_a_change()
    {
        for (var i = 0; i < 500; i++)
        {
            var cursor = Any(_random.Next(1, 9)) with
            {
                Listing = i % 2 == 0 ? (_random.Next(8), i % 4 == 0 ? null : $"ключ\0{i}", (uint)_random.Next()) : null,
                Rewind = i % 3 == 0 ? (_random.Next(8), Any(3)) : null,
            };
            var text = cursor.Write("b");
            var read = FeedCursor.Read(text, "b", 8)!;
            Assert.Equal(cursor.Nodes, read.Nodes);
            Assert.Equal(cursor.Rewind?.To.Nodes, read.Rewind?.To.Nodes);
            Assert.Equal(cursor, read with { Nodes = cursor.Nodes, Rewind = cursor.Rewind });
            Assert.Null(FeedCursor.Read(text, "c", 8));
            var at = _random.Next(text.Length);
            Assert.Null(FeedCursor.Read(text[..at], "b", 8));
            var changed = $"{text[..at]}{(char)_random.Next(128)}{text[(at + 1)..]}";
            Assert.Equal(changed != text, FeedCursor.Read(changed, "b", 8) is null);
        }
    }

    [Theory]
    [InlineData(3, 120)]
    [InlineData(100, 3_000)]
    public void A_cursor_fits_into_a_url(int nodes, int most) => Assert.InRange(Any(nodes).Write("b").Length, 1, most);

    [Theory]
    [InlineData(3, 350, 350, false)]
    [InlineData(2, 300, 300, false)]
    [InlineData(2, 350, 300, true)]
    [InlineData(1, 160, 160, true)]
    [InlineData(9, 350, 300, true)]
    [InlineData(0, 150, 150, false)]
    [InlineData(0, 149, 150, true)]
    [InlineData(0, 999, 400, false)]
    public void A_position_counts_only_within_its_run_and_after_the_trimmed_entries(uint run, long number, long from, bool isGap)
    {
        var head = new JournalHead("b", 1, 1, 3, [new(1, 100, false), new(2, 200, true), new(3, 300, false)], TrimmedUpTo: 150);
        Assert.Equal((from, isGap), head.Resolve(new JournalPosition(run, number), end: 400));
    }

    [Fact]
    public void Any_entries_read_back_and_a_cut_one_is_refused()
    {
        var (bytes, entries, last) = (new ArrayBufferWriter<byte>(), new List<JournalEntry>(), Now);
        for (var i = 0; i < 500; i++)
        {
            var key = new string(_random.GetItems<char>("a\0я€", _random.Next(1, 400)));
            entries.Add(new(last + _random.Next(1, 1 << (1 + (i % 30))), key, i % 2 == 0, (uint)_random.Next(), i % 3 * Now / 1_000));
            entries[i].Pack(bytes, last);
            last = entries[i].Number;
        }
        Assert.Equal(entries, JournalEntry.Unpack(bytes.WrittenSpan, Now));
        Assert.Throws<InvalidDataException>(() => JournalEntry.Unpack(bytes.WrittenSpan[..^1], Now));
    }

    private FeedCursor Any(int nodes) => new(_random.Next(1_000), Enumerable.Range(0, nodes).ToImmutableSortedDictionary(
        static i => FeedCursor.IdOf($"a-long-name-of-a-node-{i}"),
        i => new NodeCursor(new((uint)_random.NextInt64(), Now + _random.Next()), Now - _random.Next(), i % 2 == 0, i % 3 == 0)))
    {
        Gone = _random.Next(3),
    };
}
