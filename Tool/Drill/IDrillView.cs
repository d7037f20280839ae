using System.Text;

namespace OrleansKv.Tool.Drill;

/// <summary>Shows a drill to a person. Called by one thread at a time.</summary>
internal interface IDrillView
{
    /// <summary>Shows what is going on now.</summary>
    void Show(DrillProgress progress);

    /// <summary>Writes a line that stays.</summary>
    void Write(string line);
}

/// <summary>What a drill shows each second.</summary>
/// <param name="Step">The step, or what is waited for.</param>
/// <param name="Elapsed">How long it has lasted.</param>
/// <param name="Rate">Requests a second since the last look.</param>
/// <param name="Errors">Client errors since the drill began.</param>
/// <param name="Nodes">The nodes as one of them shows them; none when nobody answered.</param>
internal sealed record DrillProgress(string Step, TimeSpan Elapsed, double Rate, long Errors, IReadOnlyList<NodeObservation> Nodes);

/// <summary>A line a second, for logs.</summary>
internal sealed class PlainView(TextWriter output) : IDrillView
{
    public void Show(DrillProgress progress)
    {
        var nodes = string.Join("  ", progress.Nodes.Select(static node => $"{node.Node} {node.State} {DrillText.Count(node.Hints)}/{DrillText.Count(node.OutOfDate)}"));
        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"{progress.Elapsed.TotalSeconds,5:0} s  {progress.Rate,7:0} ops/s  {progress.Errors,5} errors  {nodes}  | {progress.Step}"));
    }

    public void Write(string line) => output.WriteLine(line);
}

/// <summary>A few lines at the end of a terminal that are written anew each second, below those that stay.</summary>
internal sealed class LiveView(TextWriter output) : IDrillView
{
    private int _lines;

    public void Show(DrillProgress progress)
    {
        var text = Erase();
        text.AppendLine(CultureInfo.InvariantCulture, $"\e[1m{progress.Step}\e[0m");
        text.AppendLine(CultureInfo.InvariantCulture, $"{progress.Elapsed.TotalSeconds:0} s   {progress.Rate:0} ops/s   {Coloured($"{progress.Errors} errors", progress.Errors == 0)}");
        text.AppendLine(CultureInfo.InvariantCulture, $"  {"node",-10} {"state",-10} {"hints",8} {"out of date",12}");
        foreach (var node in progress.Nodes)
        {
            var state = Coloured($"{node.State,-10}", node.State == "alive");
            text.AppendLine(CultureInfo.InvariantCulture, $"  {node.Node,-10} {state} {DrillText.Count(node.Hints),8} {DrillText.Count(node.OutOfDate),12}");
        }
        if (progress.Nodes.Count == 0) text.AppendLine("  no node answered");
        _lines = 3 + Math.Max(1, progress.Nodes.Count);
        output.Write(text);
        output.Flush();
    }

    public void Write(string line)
    {
        output.Write(Erase().AppendLine(line));
        output.Flush();
        _lines = 0;
    }

    private StringBuilder Erase() => new(_lines == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"\e[{_lines}A\e[J"));

    private static string Coloured(string text, bool isWell) => $"\e[{(isWell ? 32 : 31)}m{text}\e[0m";
}
