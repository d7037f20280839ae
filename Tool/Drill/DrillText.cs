using System.Globalization;

namespace OrleansKv.Drill;

/// <summary>Figures in words.</summary>
internal static class DrillText
{
    /// <summary>The heading of <see cref="Line"/>.</summary>
    public static string Heading => $"{"step",-38} {"seconds",8} {"requests",9} {"ops/s",7} {"p50 ms",8} {"p99 ms",8} {"max ms",8} {"again",6} {"stale",6} {"errors",7}";

    /// <summary>A step's figures in a line.</summary>
    public static string Line(StepFigures step) => string.Create(
        CultureInfo.InvariantCulture,
        $"{step.Name,-38} {step.Elapsed.TotalSeconds,8:0.0} {step.Latencies.Count,9} {step.Rate,7:0} {Milliseconds(step, 0.5),8:0.0} {Milliseconds(step, 0.99),8:0.0} {step.Latencies.Max.TotalMilliseconds,8:0.0} {step.SentAgain,6} {step.StaleReads,6} {step.ErrorCount,7}");

    /// <summary>The step's errors, a line each kind.</summary>
    public static IEnumerable<string> Errors(StepFigures step) =>
        step.Errors.OrderByDescending(static error => error.Value.Count).Select(static error => string.Create(CultureInfo.InvariantCulture, $"    {error.Value.Count} x {error.Key}: {error.Value.Example}"));

    /// <summary>A number that may be unknown.</summary>
    public static string Count(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "-";

    private static double Milliseconds(StepFigures step, double share) => step.Latencies.Quantile(share).TotalMilliseconds;
}

/// <summary>Changes of the ring in words.</summary>
internal static class ChangeText
{
    /// <summary>The heading of <see cref="Line"/>.</summary>
    public static string Heading => $"{"change",-38} {"copied s",8} {"done s",7} {"moved",6} {"least",6} {"ratio",6} {"plan kB",8} {"moved kB",9}  fullest node, its home replicas, the bound";

    /// <summary>A change's figures in a line.</summary>
    public static string Line(ChangeFigures change) => string.Create(
        CultureInfo.InvariantCulture,
        $"{change.Name,-38} {Seconds(change.Copied),8} {Seconds(change.Took),7} {change.Moved,6} {change.Least,6} {change.Ratio,6:0.00} {change.Plan.MovedBytes / 1_000.0,8:0} {Kilobytes(change.MovedBytes),9}  {change.Fullest.Node} {change.Fullest.HomeReplicas} of {change.Fullest.Bound}");

    /// <summary>What is wrong with a change, a line each.</summary>
    public static IEnumerable<string> Faults(ChangeFigures change)
    {
        if (change.Took is null)
        {
            yield return string.Create(CultureInfo.InvariantCulture, $"    not done in time: {change.Plan.Moving.Length} ranges still move");
            if (change.Plan.Moving is [var first, ..]) yield return $"    range {first.Range}, {first.Phase}, waits for {first.WaitsFor ?? "its turn"}";
        }

        foreach (var load in change.Loads.Where(static load => load.HomeReplicas > load.Bound))
            yield return string.Create(CultureInfo.InvariantCulture, $"    beyond the bound: {load.Node} holds {load.HomeReplicas} home replicas, its fair share is {load.FairShare:0.0}, the bound {load.Bound}");
    }

    private static string Seconds(TimeSpan? time) => time?.TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture) ?? "-";

    private static string Kilobytes(long? bytes) => bytes is { } number ? (number / 1_000.0).ToString("0", CultureInfo.InvariantCulture) : "-";
}
