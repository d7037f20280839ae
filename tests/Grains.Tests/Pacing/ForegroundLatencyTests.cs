using OrleansKv.Primitives.Pacing;

namespace OrleansKv.Pacing;

public sealed class ForegroundLatencyTests
{
    private readonly ManualTime _time = new();
    private readonly ForegroundLatency _foreground;

    public ForegroundLatencyTests() => _foreground = new ForegroundLatency(_time);

    [Fact]
    public void Slow_requests_show_at_once_and_are_usual_after_many_minutes_alone()
    {
        Run(TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(5));
        Assert.Equal(1, _foreground.Slowdown, 0.001);
        Run(TimeSpan.FromMilliseconds(10), TimeSpan.FromSeconds(1));
        Assert.InRange(_foreground.Slowdown, 8, 10);
        Run(TimeSpan.FromMilliseconds(10), TimeSpan.FromSeconds(20));
        Assert.InRange(_foreground.Slowdown, 5, 10);
        Run(TimeSpan.FromMilliseconds(10), TimeSpan.FromHours(1));
        Assert.Equal(1, _foreground.Slowdown, 0.01);
    }

    [Fact]
    public void Faster_requests_are_usual_within_seconds()
    {
        Run(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(5));
        Run(TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(10));
        Run(TimeSpan.FromMilliseconds(10), TimeSpan.FromSeconds(1));
        Assert.True(_foreground.Slowdown > 5);
    }

    [Fact]
    public void A_few_slow_requests_among_many_show()
    {
        Run(TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(5));
        for (var i = 0; i < 98; i++) _foreground.Record(TimeSpan.FromMilliseconds(1));
        for (var i = 0; i < 2; i++) _foreground.Record(TimeSpan.FromMilliseconds(20));
        _time.Advance(ForegroundLatency.Window);
        Assert.True(_foreground.Slowdown > 2);
    }

    [Theory]
    [InlineData(20, 7, 1000, false)]
    [InlineData(20, 7, 999, true)]
    [InlineData(20, 8, 1000, true)]
    [InlineData(5, 3, 1000, false)]
    [InlineData(4, 4, 1000, true)]
    public void Requests_that_took_a_second_show_only_if_there_are_many(int fast, int count, int milliseconds, bool shows)
    {
        Run(TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(5));
        for (var i = 0; i < fast; i++) _foreground.Record(TimeSpan.FromMilliseconds(1));
        for (var i = 0; i < count; i++) _foreground.Record(TimeSpan.FromMilliseconds(milliseconds));
        _time.Advance(ForegroundLatency.Window);
        Assert.Equal(shows, _foreground.Slowdown > 1.001);
    }

    [Theory]
    [InlineData(1, 11, false)]
    [InlineData(1, 12, true)]
    [InlineData(10, 3, true)]
    [InlineData(11, 30, false)]
    public void Requests_that_took_a_second_show_when_they_keep_coming(int secondsBetween, int count, bool shows)
    {
        for (var i = 0; i < count; i++)
        {
            for (var window = 0; window < 4 * secondsBetween; window++)
            {
                for (var fast = 0; fast < 50; fast++) _foreground.Record(TimeSpan.FromMilliseconds(1));
                if (window == (4 * secondsBetween) - 1) _foreground.Record(TimeSpan.FromSeconds(1.2));
                _time.Advance(ForegroundLatency.Window);
            }
        }
        Assert.Equal(shows, _foreground.Slowdown > ForegroundLatency.Tolerated);
    }

    [Fact]
    public void A_request_that_took_a_second_does_not_hide_the_others_of_a_quiet_node()
    {
        Run(TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(5));
        for (var i = 0; i < 7; i++) _foreground.Record(TimeSpan.FromMilliseconds(500));
        _foreground.Record(TimeSpan.FromSeconds(1));
        _time.Advance(ForegroundLatency.Window);
        Assert.True(_foreground.Slowdown > 100);
    }

    [Fact]
    public void Single_requests_say_nothing_and_nobody_is_kept_waiting_while_there_are_none()
    {
        Assert.Equal(1, _foreground.Slowdown);
        Run(TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(5));
        _foreground.Record(TimeSpan.FromSeconds(1));
        _time.Advance(ForegroundLatency.Window);
        Assert.Equal(1, _foreground.Slowdown, 0.001);
        Run(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(1));
        Assert.True(_foreground.Slowdown > 2);
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal(1, _foreground.Slowdown);
    }

    private void Run(TimeSpan duration, TimeSpan time) => Foreground.Run(_foreground, _time, duration, time);
}
