using static System.FormattableString;

namespace OrleansKv.Tool.Drill;

/// <summary>What a drill came to.</summary>
/// <param name="Steps">Each step's figures, those of the reading back last.</param>
/// <param name="Acknowledged">Keys of which a write was acknowledged.</param>
/// <param name="Checked">Keys that could be read back.</param>
/// <param name="Wrong">Keys that do not hold what they should.</param>
/// <param name="Unequal">Keys whose replicas did not become equal.</param>
/// <param name="Hints">Hints that were left; null where the cluster does not show them.</param>
/// <param name="SettledAfter">How long after the load all replicas were equal and no hint was left; null when they never were.</param>
internal sealed record DrillReport(
    IReadOnlyList<StepFigures> Steps, int Acknowledged, int Checked, IReadOnlyDictionary<string, KeyVerdict> Wrong, int Unequal, long? Hints, TimeSpan? SettledAfter)
{
    private const int ShownKeys = 10;

    /// <summary>Whether no read may be stale.</summary>
    public bool IsStrict { get; init; }

    public IReadOnlyList<ChangeFigures> Changes { get; init; } = [];

    /// <summary>Reads that did not show the last write that was acknowledged before they began.</summary>
    public long StaleReads => Steps.Sum(static step => step.StaleReads);

    /// <summary>What changes moved over what had to move, on average; 1 when there was none.</summary>
    public double AverageRatio => Changes.Count == 0 ? 1 : Changes.Average(static change => change.Ratio);

    /// <summary>Client errors.</summary>
    public long Errors => Steps.Sum(static step => step.ErrorCount);

    /// <summary>True when nothing at all went wrong.</summary>
    public bool IsWell => Errors == 0 && Wrong.Count == 0 && SettledAfter is not null && !(IsStrict && StaleReads > 0) && AreChangesWell;

    private bool AreChangesWell => Changes.All(static change => change.IsWell) && AverageRatio <= ChangeFigures.MaxAverageRatio;

    /// <summary>The exit code: 0 or 1.</summary>
    public int ExitCode => IsWell ? 0 : 1;

    /// <summary>The summary, line by line.</summary>
    public IEnumerable<string> Lines()
    {
        yield return "";
        yield return DrillText.Heading;
        foreach (var step in Steps)
        {
            yield return DrillText.Line(step);
            foreach (var error in DrillText.Errors(step)) yield return error;
        }
        yield return "";
        foreach (var line in ChangeLines()) yield return line;
        yield return Invariant($"client errors     {Errors}");
        if (IsStrict) yield return Invariant($"stale reads       {StaleReads}");
        yield return Invariant($"keys read back    {Checked}, of {Acknowledged} with an acknowledged write {Count(KeyVerdict.Lost)} lost it; {Count(KeyVerdict.CameBack)} show a value that was replaced, {Count(KeyVerdict.Foreign)} one that nobody wrote");
        yield return SettledAfter is { } time
            ? Invariant($"replicas          all equal {time.TotalSeconds:0.0} s after the load, {HintsLeft}")
            : Invariant($"replicas          not equal in time: {Unequal} keys differ, {HintsLeft}");
        foreach (var (key, verdict) in Wrong.Take(ShownKeys)) yield return $"    {verdict}: {key}";
        yield return IsWell ? "drill passed" : "drill FAILED";
    }

    private IEnumerable<string> ChangeLines()
    {
        if (Changes.Count == 0) yield break;
        yield return ChangeText.Heading;
        foreach (var change in Changes)
        {
            yield return ChangeText.Line(change);
            foreach (var fault in ChangeText.Faults(change)) yield return fault;
        }

        yield return "";
        yield return Invariant($"data moved        {AverageRatio:0.00} times the least on average, at most {ChangeFigures.MaxAverageRatio} is well");
        yield return Invariant($"balance           {Changes.Count(static change => change.Fullest.HomeReplicas > change.Fullest.Bound)} changes left a node beyond its bound");
    }

    private string HintsLeft => Hints is null ? "hints are not shown" : Invariant($"{Hints} hints left");

    private int Count(KeyVerdict verdict) => Wrong.Values.Count(each => each == verdict);
}

/// <summary>Figures in words.</summary>
internal static class DrillText
{
    /// <summary>The heading of <see cref="Line"/>.</summary>
    public static string Heading => $"{"step",-38} {"seconds",8} {"requests",9} {"ops/s",7} {"p50 ms",8} {"p99 ms",8} {"max ms",8} {"again",6} {"stale",6} {"errors",7}";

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
