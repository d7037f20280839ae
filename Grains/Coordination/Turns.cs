namespace OrleansKv.Coordination;

/// <summary>
/// The turns of one activation, for callers in its process. What they ask takes a turn like any other call, but no message, which costs more than
/// most calls do. To be made in one of these turns.
/// </summary>
internal sealed class Turns
{
    private readonly TaskScheduler _scheduler = TaskScheduler.Current;

    /// <summary>Makes a call in a turn. A caller who awaits it goes on on its own scheduler, not in that turn.</summary>
    public Task<TResult> RunAsync<TResult>(Func<Task<TResult>> call) =>
        Task.Factory.StartNew(call, CancellationToken.None, TaskCreationOptions.None, _scheduler).Unwrap();
}
