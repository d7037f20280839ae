using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Silo.Data;

/// <summary>How far something is, on a terminal and elsewhere.</summary>
public sealed class ProgressLineTests
{
    private readonly ManualTime _time = new();
    private readonly StringWriter _output = new() { NewLine = "\n" };

    [Fact]
    public void A_terminal_has_one_line_that_changes_and_messages_above_it()
    {
        var line = new ProgressLine(_output, isTerminal: true, _time);
        line.Show(static () => "first");
        line.Show(static () => "too early");
        _time.Advance(TimeSpan.FromMilliseconds(200));
        line.Show(static () => "2nd");
        line.Say("a problem");
        line.Say("done");
        Assert.Equal("\rfirst\r2nd  \r   \ra problem\ndone\n", _output.ToString());
    }

    [Fact]
    public void Elsewhere_there_is_a_line_a_minute()
    {
        var line = new ProgressLine(_output, isTerminal: false, _time);
        for (var seconds = 0; seconds < 150; seconds++)
        {
            line.Show(() => $"{seconds}");
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        line.Say("done");
        Assert.Equal("60\n120\ndone\n", _output.ToString());
    }

    [Theory]
    [InlineData(1, 0.5, "1,000 keys, 1,000 a second")]
    [InlineData(10, 0.25, "1,000 keys, 100 a second, 25%, about 30 s left")]
    [InlineData(100, 0.25, "1,000 keys, 10 a second, 25%, about 5 min left")]
    [InlineData(10, null, "1,000 keys, 100 a second")]
    public void A_rate_comes_with_the_time_that_is_left_where_that_is_known(int seconds, double? part, string text) =>
        Assert.Equal(text, RateText.Of(1000, "keys", TimeSpan.FromSeconds(seconds), part).Replace(" %", "%"));
}
