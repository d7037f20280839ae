using OrleansKv.Primitives.Pacing;

namespace OrleansKv.Coordination;

public sealed class TurnsTests
{
    private readonly TaskScheduler _activation = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;

    [Fact]
    public async Task A_method_that_awaits_the_turns_from_outside_goes_on_in_them()
    {
        var turns = await InTurnAsync(static () => new Turns());
        Assert.Same(_activation, await SchedulerAfterAsync(turns));
    }

    [Fact]
    public async Task A_method_that_is_in_a_turn_already_goes_on_at_once() =>
        Assert.True(await InTurnAsync(static () => SchedulerAfterAsync(new Turns()).IsCompleted));

    private static async Task<TaskScheduler> SchedulerAfterAsync(Turns turns)
    {
        await turns;
        return TaskScheduler.Current;
    }

    private Task<T> InTurnAsync<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.None, _activation);
}
