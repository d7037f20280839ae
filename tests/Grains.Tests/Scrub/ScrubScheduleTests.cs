using OrleansKv.AntiEntropy;
using OrleansKv.Services.Scrub;

namespace OrleansKv.Scrub;

public sealed class ScrubScheduleTests
{
    private static readonly TimeSpan Week = TimeSpan.FromDays(7);
    private static readonly DateTimeOffset Start = new(2027, 1, 1, 5, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Each_node_has_one_turn_in_a_week_and_on_a_day_of_its_own()
    {
        var turns = Enumerable.Range(0, 7).Select(TurnsOf).ToList();

        Assert.All(turns, static hours => Assert.Equal([hours[0], hours[0] + 168, hours[0] + 336], hours));
        Assert.Equal(7, turns.Select(static hours => hours[0] / 24).Distinct().Count());

        static List<int> TurnsOf(int place)
        {
            var (state, hours) = (new ScrubState { Began = Start }, new List<int>());
            foreach (var hour in Enumerable.Range(0, 3 * 168).Where(hour => state.IsDue(Start.AddHours(hour), Week, place, 7)))
            {
                state = state with { Began = Start.AddHours(hour) };
                hours.Add(hour);
            }

            return hours;
        }
    }

    [Fact]
    public void Without_an_interval_no_pass_is_due() =>
        Assert.False(new ScrubState { Began = Start }.IsDue(Start.AddYears(1), TimeSpan.Zero, 0, 1));

    [Fact]
    public void A_pass_under_a_clock_that_was_far_ahead_puts_off_no_other() =>
        Assert.True(new ScrubState { Began = Start.AddYears(1) }.IsDue(Start, Week, 0, 1));

    [Theory]
    [InlineData(-1, 1 << 20)]
    [InlineData(999, 1 << 20)]
    [InlineData(1_000, 1_000)]
    public void Settings_out_of_bounds_are_refused(int milliseconds, long rate) => Assert.Throws<ArgumentOutOfRangeException>(
        new AntiEntropyOptions { ScrubInterval = TimeSpan.FromMilliseconds(milliseconds), ScrubBytesPerSecond = rate }.Validate);
}
