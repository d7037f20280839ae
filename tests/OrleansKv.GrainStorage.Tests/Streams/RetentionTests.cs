using OrleansKv.Providers.Streams;

namespace OrleansKv.GrainStorage.Streams;

public sealed class RetentionTests
{
    private static readonly DateTimeOffset Begin = DateTimeOffset.UnixEpoch;
    private static readonly byte[] Stored = QueueEntry.Write(Begin, [new Send(StreamId.Create("n", "k"), 1, new byte[84])]);

    [Theory]
    [InlineData(320, 1_000_000, 320)]
    [InlineData(1_000_000, 32_000, 320)]
    [InlineData(3_200, 6_400, 64)]
    public void The_tighter_limit_is_kept_and_at_most_a_sixteenth_more(int seconds, int bytes, int kept)
    {
        Assert.Equal(100, Stored.Length);
        var (retention, first) = (new Retention(TimeSpan.FromSeconds(seconds), bytes, []), 1L);
        for (var number = 1; number < 2_000; number++)
        {
            retention.Note(QueueEntry.Read(number, Stored), Begin.AddSeconds(number));
            retention.Forget(first = retention.FindExpired(checkpoint: number + 1, Begin.AddSeconds(number)) ?? first);
            Assert.InRange(number + 1 - first, Math.Min(number, kept), kept * 17 / 16);
        }
    }

    [Fact]
    public void Undelivered_entries_are_kept_in_a_bounded_list_and_count_once_after_a_restart()
    {
        var retention = new Retention(TimeSpan.FromSeconds(1), 1_024, []);
        for (var number = 1; number <= 5_000; number++) retention.Note(QueueEntry.Read(number, Stored), Begin);
        retention = new Retention(TimeSpan.FromSeconds(1), 1_024, retention.Segments);
        retention.Note(QueueEntry.Read(7, Stored), Begin);

        Assert.Equal((256, 500_000), (retention.Segments.Length, retention.Segments.Sum(static each => each.Bytes)));
        Assert.Null(retention.FindExpired(checkpoint: 7, Begin.AddDays(1)));
        Assert.Equal(5_001, retention.FindExpired(checkpoint: 5_001, Begin.AddDays(1)));
    }
}
