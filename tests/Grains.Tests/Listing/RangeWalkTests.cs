using OrleansKv.Coordination;
using OrleansKv.Coordination.Walks;

namespace OrleansKv.Listing;

public sealed class RangeWalkTests
{
    private const int Seeds = 500;

    private static readonly RequestError Failure = new(KvErrorCode.QuorumNotMet, "No quorum.");

    [Fact]
    public async Task Following_the_cursor_returns_each_live_key_once_in_order_despite_failures_short_pages_and_deadlines()
    {
        for (var seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            var ranges = RangesOf(random);
            var walk = new RangeWalk<Key>(ranges.Count, ReadAsync, static key => key.Name)
            {
                Width = (random.Next(1, 4), random.Next(4, 9)),
                EstimatesWidth = random.Next(2) == 0,
                BytesOf = _ => random.Next(RangeReplicas.MaxBytes / 4),
                EmptyRanges = (random.Next(4), () => Task.FromResult<Predicate<int>>(range => ranges[range].Count == 0)),
            };

            var listed = new List<Key>();
            for (var at = new WalkCursor(0); at.Range < ranges.Count;)
            {
                var limit = random.Next(1, 12);
                var (keys, next, failed) = await walk.RunAsync(at, limit, () => random.Next(3) == 0);
                Assert.True(keys.Count <= limit, $"Seed {seed} exceeds the limit.");
                var hasMoved = next.Range > at.Range || (next.Range == at.Range && string.CompareOrdinal(next.After, at.After) > 0);
                Assert.True(hasMoved || (failed is not null && next == at), $"Seed {seed} makes no progress.");
                listed.AddRange(keys);
                at = next;
            }

            Assert.True(ranges.SelectMany(static keys => keys).Where(static key => key.IsLive).SequenceEqual(listed), $"Seed {seed}.");

            // A page may be shorter or longer than was asked for, and may cover only tombstones.
            Task<RangePage<Key>> ReadAsync(int range, string? after, int max)
            {
                var rest = ranges[range].FindAll(key => string.CompareOrdinal(key.Name, after) > 0);
                var covered = rest.Take(random.Next(1, max + 3)).ToList();
                return Task.FromResult(random.Next(10) == 0 ? RangePage<Key>.Failed(Failure)
                    : new(covered.FindAll(static key => key.IsLive), covered.LastOrDefault()?.Name, covered.Count == rest.Count));
            }
        }
    }

    [Theory]
    [InlineData(false, 0, new[] { 1, 2, 4, 8, 8, 1 })]
    [InlineData(true, 0, new[] { 1, 2, 4, 8, 8, 1 })]
    [InlineData(false, 1, new[] { 1, 2, 4 })]
    [InlineData(true, 1, new[] { 1, 3 })]
    public async Task The_width_doubles_unless_it_is_estimated_from_the_keys_found(bool estimates, int keysPerRange, int[] expected)
    {
        var (widths, reads) = (new List<int>(), 0);
        var walk = new RangeWalk<string>(24, ReadAsync, static key => key) { Width = (1, 8), EstimatesWidth = estimates };
        await walk.RunAsync(new(0), limit: 4, EndRound);
        if (reads > 0) EndRound();
        Assert.Equal(expected, widths);

        Task<RangePage<string>> ReadAsync(int range, string? after, int max)
        {
            reads++;
            return Task.FromResult(keysPerRange == 0 ? RangePage<string>.Empty : new(["k"], "k", IsLast: true));
        }

        bool EndRound()
        {
            widths.Add(reads);
            reads = 0;
            return false;
        }
    }

    [Fact]
    public async Task Empty_ranges_are_searched_for_once_after_enough_were_read_and_are_then_skipped()
    {
        var (read, searches) = (new List<int>(), 0);
        var walk = new RangeWalk<string>(100, ReadAsync, static key => key) { Width = (1, 1), EmptyRanges = (3, FindAsync) };
        var (_, next, _) = await walk.RunAsync(new(0), limit: 10, static () => false);
        Assert.Equal([0, 1, 2, 50], read);
        Assert.Equal((1, new WalkCursor(100)), (searches, next));

        Task<RangePage<string>> ReadAsync(int range, string? after, int max)
        {
            read.Add(range);
            return Task.FromResult(RangePage<string>.Empty);
        }

        Task<Predicate<int>> FindAsync()
        {
            searches++;
            return Task.FromResult<Predicate<int>>(static range => range != 50);
        }
    }

    [Theory]
    [InlineData(true, 0, 1)]
    [InlineData(false, RangeReplicas.MaxBytes / 2, 2)]
    public async Task A_page_ends_with_the_range_in_which_its_time_or_its_bytes_run_out(bool isLate, int bytesPerKey, int expected)
    {
        var page = Task.FromResult(new RangePage<string>(["k"], "k", IsLast: true));
        var walk = new RangeWalk<string>(100, (_, _, _) => page, static key => key) { Width = (1, 8), BytesOf = _ => bytesPerKey };
        var (keys, next, _) = await walk.RunAsync(new(0), limit: 10, () => isLate);
        Assert.Equal((expected, new WalkCursor(expected)), (keys.Count, next));
    }

    private static List<List<Key>> RangesOf(Random random) =>
    [
        .. Enumerable.Range(0, random.Next(1, 30)).Select(range =>
            Enumerable.Range(0, random.Next(2) * random.Next(10)).Select(i => new Key(range, $"k{i}", random.Next(3) > 0)).ToList()),
    ];

    private sealed record Key(int Range, string Name, bool IsLive);
}
