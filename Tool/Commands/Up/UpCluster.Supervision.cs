using System.Diagnostics;

namespace OrleansKv.Silo.Up;

/// <summary>What becomes of a node that ends by itself: the others and the front door go on, and it is started again where that may help.</summary>
internal sealed partial class UpCluster
{
    private static readonly TimeSpan LeastDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MostDelay = TimeSpan.FromMinutes(1);

    /// <summary>A node that has run for so long does not fail in a row any more.</summary>
    private static readonly TimeSpan Settled = TimeSpan.FromMinutes(2);

    private async Task FollowAsync(UpNode node, IRunningNode running)
    {
        var started = Stopwatch.GetTimestamp();
        var ending = await running.Ending;
        // Who stops or kills a node takes it first: then its end is no news.
        if (node.Running != running || !await ChangeAsync(node.Name, _ => node.Running == running, static node => node.Take().KillAsync())) return;
        if (!ending.ComesBack)
        {
            _logger.NodeEnded(node.Name, ending.Reason);
            return;
        }

        node.Failures = Stopwatch.GetElapsedTime(started) < Settled ? node.Failures + 1 : 1;
        await StartAgainAsync(node, ending.Reason);
    }

    private async Task StartAgainAsync(UpNode node, string reason)
    {
        var delay = LeastDelay * Math.Pow(2, node.Failures - 1);
        if (delay > MostDelay) delay = MostDelay;
        _logger.NodeStartsAgain(node.Name, reason, delay.TotalSeconds);
        try
        {
            await Task.Delay(delay, _stopping.Token);
            // Unless somebody has started it by hand.
            await ChangeAsync(node.Name, static node => !node.IsRunning, RestartAsync);
        }
        catch (OperationCanceledException)
        {
            // The cluster stops.
        }
        catch (Exception exception) when (StartFailure.ReasonOf(exception) is { } failure)
        {
            node.Failures++;
            await StartAgainAsync(node, failure.Message);
        }
    }
}
