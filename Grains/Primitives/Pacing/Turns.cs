using System.Runtime.CompilerServices;

namespace OrleansKv.Primitives.Pacing;

/// <summary>
/// The turns of one activation, for callers in its process. What they ask takes a turn like any other call, but no message, which costs more than
/// most calls do. To be made in one of these turns. If those are <see cref="SharedTurns"/>, callers share them too.
/// </summary>
internal sealed class Turns
{
    /// <summary>Goes on in the grain's turns, also when the time is up.</summary>
    public const ConfigureAwaitOptions InTurn = ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing;

    private readonly TaskScheduler _scheduler = TaskScheduler.Current;
    private readonly SharedTurns? _shared = SynchronizationContext.Current as SharedTurns;

    /// <summary>Makes a call in a turn. A caller who awaits it goes on on its own scheduler, not in that turn.</summary>
    public Task<TResult> RunAsync<TResult>(Func<Task<TResult>> call) =>
        _shared?.RunAsync(call) ?? Task.Factory.StartNew(call, CancellationToken.None, TaskCreationOptions.None, _scheduler).Unwrap();

    /// <summary>
    /// After <c>await turns</c> a method goes on in these turns; at once if it is in one already. The grain's own methods use this:
    /// <see cref="RunAsync"/> makes two more tasks for each call.
    /// </summary>
    public Awaiter GetAwaiter() => new(_scheduler, _shared);

    /// <summary>What the compiler needs for that <c>await</c>.</summary>
    internal readonly struct Awaiter(TaskScheduler scheduler, SharedTurns? shared) : INotifyCompletion
    {
        /// <summary>Shared steps overtake other turns. So a caller in another turn of the same grain must join them first.</summary>
        public bool IsCompleted => shared is null ? TaskScheduler.Current == scheduler : SynchronizationContext.Current == shared;

        public void OnCompleted(Action continuation)
        {
            if (shared is null) new Task(continuation).Start(scheduler);
            else shared.Post(static step => ((Action)step!)(), continuation);
        }

        public void GetResult()
        {
        }
    }
}
