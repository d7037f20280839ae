using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>The checks of expiry and deletions allow for the errors of the nodes' times. This one bounds those errors.</summary>
internal sealed class ClusterTimeHolds : ICheck
{
    /// <summary>A reading may take this long on its way.</summary>
    private static readonly TimeSpan Uncertainty = TimeSpan.FromSeconds(1);

    public string Name => "cluster-time-holds";

    public string Promise => "One wrong clock moves no node's time: that stays within a second of what the other clocks allow.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        if (history.ClocksMayErr + Uncertainty is { } most && (history.ClocksAhead > most || history.ClocksBehind > most))
            yield return (TimeSpan.Zero, $"times were {history.ClocksAhead} ahead and {history.ClocksBehind} behind; {most} is allowed");
    }
}
