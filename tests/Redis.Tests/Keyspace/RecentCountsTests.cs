using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.Server;

namespace OrleansKv.Redis.Keyspace;

public sealed class RecentCountsTests
{
    private readonly ManualTime _time = new();
    private int _calls;

    [Fact]
    public async Task A_count_is_reused_fifty_times_as_long_as_it_took()
    {
        var counts = Counting(() =>
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return Task.FromResult<KeyCount[]>([new(0, ++_calls, 0)]);
        });
        foreach (var (seconds, keys) in new[] { (0, 1), (49, 1), (1, 2) })
        {
            _time.Advance(TimeSpan.FromSeconds(seconds));
            Assert.Equal(keys, (await counts.GetAsync())![0].Keys);
        }
    }

    [Fact]
    public async Task Only_the_first_caller_waits_for_a_slow_count_and_only_briefly()
    {
        var counts = Counting(static () => new TaskCompletionSource<KeyCount[]>().Task);
        var first = counts.GetAsync();
        Assert.True(!first.IsCompleted && counts.GetAsync().IsCompletedSuccessfully);
        _time.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Null(await first.WaitAsync(TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public async Task A_failed_count_shows_nothing_and_is_tried_again_after_a_pause()
    {
        var counts = Counting(() => ++_calls == 2 ? throw new CommandException("UNAVAILABLE") : Task.FromResult<KeyCount[]>([]));
        foreach (var (seconds, isKnown) in new[] { (0, true), (1, false), (9, false), (1, true) })
        {
            _time.Advance(TimeSpan.FromSeconds(seconds));
            Assert.Equal(isKnown, await counts.GetAsync() is not null);
        }
    }

    private RecentCounts Counting(Func<Task<KeyCount[]>> count) => new(count, _time, NullLogger<KeyStore>.Instance);
}
