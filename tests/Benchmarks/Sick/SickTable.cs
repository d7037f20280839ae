using OrleansKv.Benchmarks.Soak;

namespace OrleansKv.Benchmarks.Sick;

/// <summary>The trials of one store at one size. It prints medians of the rounds' figures, and sums of what went wrong.</summary>
internal sealed class SickTable(string title, string[] kinds)
{
    private const double Aim = 2;

    private readonly List<Trial> _trials = [];

    private IEnumerable<Trial[]> Rows => _trials.GroupBy(static trial => trial.Plan.Ailment).Select(static rounds => rounds.ToArray());

    public static void PrintErrors(string when, IEnumerable<Sample> samples)
    {
        var errors = new Tally();
        foreach (var sample in samples.Where(static sample => sample.Error is not null))
            errors.Add(sample.Kind, $"due at {sample.Due.TotalSeconds:0.0} s: {sample.Error}");
        if (errors.Count > 0) errors.Print($"errors, {when}");
    }

    /// <summary>Says at once what the trial has shown, because the table is minutes away.</summary>
    public void Add(Trial trial)
    {
        _trials.Add(trial);
        var named = trial.NamedAfter is { } time ? $"; {trial.Causes[0]} after {time.TotalSeconds:0.0} s" : "";
        Console.WriteLine($"{title}, {trial.Plan.Ailment.Name}: p99 ms "
            + string.Join(", ", kinds.Select(kind => $"{kind} {Text(Quantile(trial.Counted, kind, 0.99))}")) + named);
        PrintErrors("before the trouble", trial.Before);
        PrintErrors("first 5 s", trial.Early);
        PrintErrors("counted", trial.Counted);
        PrintErrors("recovery", trial.Recovery);
    }

    public void Print()
    {
        Console.WriteLine($"\n{title}: p50 / p90 / p99 in ms, and the p99 divided by that of the row dead\n");
        PrintHead(kinds);
        foreach (var row in Rows) PrintRow(row, kinds.Select(kind => Cell(row, kind)));

        Console.WriteLine();
        PrintHead(
        [
            "errors: first 5 s", "counted", "recovery", "siblings", "wrong values", "named after s", "cause", "handed over after s",
            "roles back after s", "recovery's worst p99", "false alarms", "delayed disk calls",
        ]);
        foreach (var row in Rows)
        {
            PrintRow(row,
            [
                $"{row.Sum(static trial => Errors(trial.Early))}",
                $"{row.Sum(static trial => Errors(trial.Counted))}",
                $"{row.Sum(static trial => Errors(trial.Recovery))}",
                row[0].Damage is null ? "" : $"{row.Sum(static trial => trial.Damage?.Siblings)}",
                row[0].Damage is null ? "" : $"{row.Sum(static trial => trial.Damage?.Wrong)}",
                Seconds(row, static trial => trial.NamedAfter?.TotalSeconds),
                string.Join(", ", row.SelectMany(static trial => trial.Causes).Distinct()),
                Seconds(row, static trial => trial.HandedOverAfter?.TotalSeconds),
                Seconds(row, static trial => trial.HandbackSeconds),
                Text(Median(row, trial => kinds.Max(kind => Quantile(trial.Recovery, kind, 0.99)))),
                string.Join(", ", row.SelectMany(static trial => trial.FalseAlarms).Distinct()),
                $"{Median(row, static trial => trial.DelayedCalls):#}",
            ]);
        }

        Console.WriteLine();
    }

    /// <summary>Prints what went wrong and whether each row meets the aim. Returns true if all is well.</summary>
    public bool Judge()
    {
        var isWell = true;
        foreach (var row in Rows)
        {
            var (ailment, what) = (row[0].Plan.Ailment, $"{title}, {row[0].Plan.Ailment.Name}");
            foreach (var failure in row.SelectMany(FailuresOf).Distinct())
            {
                Console.WriteLine($"FAILED: {what}: {failure}");
                isWell = false;
            }

            if (ailment.IsControl || ailment == Ailment.Dead || row[0].Plan.LoadsSick) continue;
            var worst = kinds.MaxBy(kind => Ratio(row, kind))!;
            if (Ratio(row, worst) is { } ratio) isWell &= Target.Judge($"{what}, p99 of {worst} to dead", ratio, Aim, isLeast: false);
        }

        return isWell;
    }

    private static IEnumerable<string> FailuresOf(Trial trial)
    {
        // A crash may fail the requests that are under way, and store a write twice.
        var isCrash = trial.Plan.Ailment == Ailment.Dead;
        if (Errors([.. trial.Before, .. isCrash ? [] : trial.Early, .. trial.Counted, .. trial.Recovery]) > 0) yield return "errors";
        if (trial.Damage?.Siblings > 0 && !isCrash) yield return "siblings";
        if (trial.Damage?.Wrong > 0) yield return "wrong values";
        if (trial.FalseAlarms.Count > 0) yield return "a false alarm";
        if (trial.HandbackSeconds is double.PositiveInfinity) yield return "the node did not get its roles back";
        if (trial.Plan.Ailment.IsOfDisk && trial.DelayedCalls == 0) yield return "no call met the slow disk";
        if (trial.Plan.Ailment == Ailment.SlowReads && trial.UncachedReads == 0) yield return "values came from the system's cache";
    }

    private static int Errors(IEnumerable<Sample> samples) => samples.Count(static sample => sample.Error is not null);

    /// <summary>A failed request counts as one that never ends.</summary>
    private static double Quantile(IEnumerable<Sample> samples, string kind, double part)
    {
        var times = samples.Where(sample => sample.Kind == kind)
            .Select(static sample => sample.Error is null ? (sample.Ended - sample.Due).TotalMilliseconds : double.PositiveInfinity)
            .Order().ToList();
        return times[(int)(times.Count * part)];
    }

    private static double Quantile(Trial[] row, string kind, double part) => Median(row, trial => Quantile(trial.Counted, kind, part));

    private static double Median(Trial[] row, Func<Trial, double> of) => row.Select(of).Order().ElementAt(row.Length / 2);

    private static string Seconds(Trial[] row, Func<Trial, double?> of) =>
        Median(row, trial => of(trial) ?? double.PositiveInfinity) is var median && double.IsFinite(median) ? $"{median:0.0}" : "";

    private static string Text(double number) => double.IsInfinity(number) ? "failed" : number < 10 ? $"{number:0.0}" : $"{number:0}";

    private static void PrintHead(string[] columns)
    {
        Console.WriteLine($"| ailment | {string.Join(" | ", columns)} |");
        Console.WriteLine($"|---|{string.Concat(columns.Select(static _ => "---:|"))}");
    }

    private static void PrintRow(Trial[] row, IEnumerable<string> cells) =>
        Console.WriteLine($"| {row[0].Plan.Ailment.Name} | {string.Join(" | ", cells)} |");

    private string Cell(Trial[] row, string kind) =>
        $"{Text(Quantile(row, kind, 0.5))} / {Text(Quantile(row, kind, 0.9))} / {Text(Quantile(row, kind, 0.99))}"
        + (Ratio(row, kind) is { } ratio && double.IsFinite(ratio) ? $" ({ratio:0.0}x)" : "");

    private double? Ratio(Trial[] row, string kind) => Rows.FirstOrDefault(static each => each[0].Plan.Ailment == Ailment.Dead) is { } dead
        ? Quantile(row, kind, 0.99) / Quantile(dead, kind, 0.99)
        : null;
}
