using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Commands.Data.Status;

/// <summary>The <c>--watch</c> of commands that show the cluster.</summary>
internal static class Watching
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    public static Option<bool> Option() => new("--watch") { Description = "Shows it again every 2 seconds, until Ctrl-C." };

    /// <summary>Shows something once, or again and again.</summary>
    public static async Task RunAsync(
        bool isWatched, Cluster cluster, DataConsole console, Func<Task> show, CancellationToken cancellationToken)
    {
        for (var looks = 0; looks == 0 || isWatched; looks++)
        {
            if (looks > 0) await Task.Delay(Interval, cancellationToken);
            try
            {
                await show();
            }
            catch (HttpRequestException exception) when (looks > 0)
            {
                // Who watches a cluster wants to see it come back.
                await console.SayAsync($"kv: {Failures.Unreachable(cluster.Door, Failures.ReasonOf(exception))}");
            }
        }
    }
}
