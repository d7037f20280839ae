using OrleansKv.Coordination.Transactions;

namespace OrleansKv.Transactions;

public sealed class PiggybackTests
{
    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(3), Patience = TimeSpan.FromSeconds(30);

    private readonly ManualTime _time = new();
    private readonly Piggyback _piggyback;

    public PiggybackTests() => _piggyback = new(_time);

    [Fact]
    public void All_waiting_steps_go_with_the_next_transaction()
    {
        Task[] steps = [_piggyback.WaitAsync(Round), _piggyback.WaitAsync(Round)];
        Assert.DoesNotContain(steps, static step => step.IsCompleted);

        _piggyback.Release();

        Assert.All(steps, static step => Assert.True(step.IsCompleted));
        Assert.False(_piggyback.WaitAsync(Round).IsCompleted);
    }

    [Theory]
    [InlineData(0.1, 1)]
    [InlineData(3, 3)]
    [InlineData(5_000, 10)]
    public async Task Without_one_a_step_waits_for_a_round_and_ten_milliseconds_at_most(double round, int milliseconds)
    {
        var step = _piggyback.WaitAsync(TimeSpan.FromMilliseconds(round));
        _time.Advance(TimeSpan.FromMilliseconds(milliseconds - 0.5));
        Assert.Equal(1, _time.Timers);

        _time.Advance(TimeSpan.FromMilliseconds(0.5));

        await step.WaitAsync(Patience);
    }

    [Fact]
    public async Task The_steps_of_rare_transactions_seldom_wait_until_transactions_follow_each_other_again()
    {
        Assert.InRange(await CountWaitsAsync(320, isFollowed: false), 3, 20);
        Assert.InRange(await CountWaitsAsync(320, isFollowed: true), 280, 320);
    }

    private async Task<int> CountWaitsAsync(int steps, bool isFollowed)
    {
        var waits = 0;
        for (var i = 0; i < steps; i++)
        {
            var step = _piggyback.WaitAsync(Round);
            if (!step.IsCompleted) waits++;
            if (isFollowed) _piggyback.Release();
            else _time.Advance(Round);
            await step.WaitAsync(Patience);
        }

        return waits;
    }
}
