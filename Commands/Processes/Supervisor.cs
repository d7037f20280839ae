using System.Collections.Concurrent;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Hosting;

namespace OrleansKv.Commands.Processes;

/// <summary>Restarts the nodes of <c>kv up</c> and the processes of <c>kv cluster</c> that end by themselves.</summary>
/// <param name="longestDelay">The delay begins at a second, and doubles with each failure in a row up to this.</param>
/// <param name="report">Gets the name, the reason and the delay; no delay if there is no restart.</param>
internal sealed class Supervisor(TimeSpan longestDelay, Action<string, string, TimeSpan?> report)
{
    /// <summary>A failure after so long a run counts as the first.</summary>
    private static readonly TimeSpan Settled = TimeSpan.FromMinutes(2);

    private readonly ConcurrentDictionary<string, (int Count, long StartedAt)> _failures = new();

    /// <summary>Handles one end. Returns when <paramref name="restart"/> has succeeded, cannot help, or is not needed any more.</summary>
    public async Task HandleAsync(string name, NodeEnding ending, Func<Task> restart, CancellationToken stopping)
    {
        var failures = _failures.TryGetValue(name, out var last) && Stopwatch.GetElapsedTime(last.StartedAt) < Settled ? last.Count : 0;
        while (ending.ComesBack)
        {
            var delay = new Backoff(TimeSpan.FromSeconds(1), longestDelay).Pause(failures++);
            report(name, ending.Reason, delay);
            try
            {
                await Task.Delay(delay, stopping);
                _failures[name] = (failures, Stopwatch.GetTimestamp());
                await restart();
                return;
            }
            catch (OperationCanceledException)
            {
                // The cluster stops.
                return;
            }
            catch (Exception exception) when (StartFailure.ReasonOf(exception) is { } failure)
            {
                ending = ending with { Reason = failure.Message };
            }
        }
        report(name, ending.Reason, null);
    }
}

/// <summary>What <c>kv up</c> says of its nodes.</summary>
internal static partial class UpLog
{
    [LoggerMessage(5100, LogLevel.Warning, "{Node} has ended, and is started again in {Seconds} s. {Reason}")]
    public static partial void NodeStartsAgain(this ILogger logger, string node, string reason, double seconds);

    [LoggerMessage(5101, LogLevel.Warning, "{Node} has ended, and stays so until it is started by hand. {Reason}")]
    public static partial void NodeEnded(this ILogger logger, string node, string reason);
}
