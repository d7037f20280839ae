using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Simulation.Transactions;

/// <summary>
/// Checks strict serializability by the method of Elle (Kingsbury and Alvaro, 2020). An element names its writer, and a list shows the
/// order of its writes. So the clients' answers alone give the dependencies between transactions.
/// </summary>
internal sealed class ListAppendChecker
{
    private readonly Dictionary<(ObjectKey Key, int Element), ListTransaction> _writers = [];
    private readonly ILookup<ObjectKey, Read> _reads;

    /// <summary>When each was first known to have committed: by its answer, or by a read of one of its elements.</summary>
    private readonly Dictionary<ListTransaction, TimeSpan> _committed = [];

    private ListAppendChecker(IEnumerable<ListTransaction> history)
    {
        List<Read> reads = [];
        foreach (var transaction in history)
        {
            var (start, end, outcome, steps) = transaction.Result;
            if (outcome == CallOutcome.Ok) _committed[transaction] = end;
            foreach (var (i, step) in steps.Index())
            {
                if (step.Element is { } element) _writers.Add((step.Key, element), transaction);
                else if (outcome == CallOutcome.Ok) reads.Add(new(transaction, i, start, end, step.Seen!));
            }
        }

        _reads = reads.ToLookup(static read => read.Step.Key);
    }

    /// <summary>The anomalies of the simplest kind that the history has. Each text begins with the anomaly's name.</summary>
    public static List<(TimeSpan At, string Detail)> Judge(List<ListTransaction> history)
    {
        var checker = new ListAppendChecker(history);
        if (checker.FindBadReads().ToList() is [_, ..] bad) return bad;
        checker.InferCommits();
        if (checker.FindLostAppends().ToList() is [_, ..] lost) return lost;
        if (checker.FindFalseRefusals(history).ToList() is [_, ..] refused) return refused;
        var graph = new DependencyGraph(checker._reads.SelectMany(checker.DependenciesOn).Concat(checker.RealTimeOrder()));
        if (graph.FindCycle() is not { } cycle) return [];
        var lines = cycle.Select(static edge => $"\n{edge.From} is before T{edge.To.Number}, {edge.Reason}");
        return [(cycle.Max(edge => checker._committed[edge.From]), $"cycle:{string.Concat(lines)}")];
    }

    private static Read LongestOf(IEnumerable<Read> reads) => reads.MaxBy(static read => read.Seen.Length)!;

    private static int[] AppendsTo(ObjectKey key, IEnumerable<ListStep> steps) =>
        [.. steps.Where(step => step.Key == key).Select(static step => step.Element).OfType<int>()];

    private IEnumerable<(TimeSpan, string)> FindBadReads() =>
        from reads in _reads
        let longest = LongestOf(reads)
        from read in reads
        let fault = (ReferenceEquals(read, longest) ? CheckOrder(read) : null) ?? CheckRead(read, longest)
        where fault is not null
        select (read.End, fault);

    /// <summary>The longest list must consist of each writer's appends in turn.</summary>
    private string? CheckOrder(Read read)
    {
        var (key, seen) = (read.Step.Key, read.Seen);
        foreach (var (i, element) in seen.Index())
        {
            if (!_writers.TryGetValue((key, element), out var writer)) return $"garbage: {read.By} saw {element}, which nobody put there";
            if (Array.IndexOf(seen, element) < i) return $"duplicate: {read.By} saw {element} of {writer} twice";
            if (writer.Result.Outcome is not (CallOutcome.Ok or CallOutcome.Unknown)) return $"aborted read: {read.By} saw {writer}";
            var appends = AppendsTo(key, writer.Steps);
            if (!seen.AsSpan(0, i).EndsWith(appends.AsSpan(0, Array.IndexOf(appends, element))))
                return $"broken order: {read.By} saw the appends of {writer} apart, or in another order";
        }

        return null;
    }

    private string? CheckRead(Read read, Read longest)
    {
        var (key, seen) = (read.Step.Key, read.Seen);
        if (!longest.Seen.AsSpan().StartsWith(seen)) return $"incompatible orders: {read.By} and {longest.By} differ on {read.Step.Name}";
        var own = AppendsTo(key, read.By.Steps.Take(read.Index));
        if (!seen.AsSpan().EndsWith(own) || seen.Intersect(AppendsTo(key, read.By.Steps.Skip(read.Index))).Any())
            return $"internal: {read.By} did not see exactly its own earlier appends to {read.Step.Name}";
        return seen[..^own.Length] is [.., var last] && _writers.TryGetValue((key, last), out var writer)
            && AppendsTo(key, writer.Steps)[^1] != last ? $"intermediate read: {read.By} saw a state inside {writer}" : null;
    }

    private void InferCommits()
    {
        foreach (var read in _reads.SelectMany(static reads => reads))
        {
            foreach (var writer in read.Seen.Select(element => _writers[(read.Step.Key, element)]))
                if (read.End < _committed.GetValueOrDefault(writer, TimeSpan.MaxValue)) _committed[writer] = read.End;
        }
    }

    private IEnumerable<(TimeSpan, string)> FindLostAppends()
    {
        foreach (var ((key, element), writer) in _writers)
        {
            if (!_committed.TryGetValue(writer, out var known) || _reads[key].Any(read => read.Seen.Contains(element))) continue;
            if (_reads[key].FirstOrDefault(read => read.Start >= known) is not { } later) continue;
            var name = writer.IsAcknowledged ? "lost append" : "partial transaction";
            yield return (later.End, $"{name}: {writer} had committed, but {later.By} did not see its {element}, nor did any other read");
        }
    }

    /// <summary>A check may fail only if another transaction may have made its list longer by then.</summary>
    private IEnumerable<(TimeSpan, string)> FindFalseRefusals(List<ListTransaction> history) =>
        from refused in history
        where refused.Result.Outcome == CallOutcome.ConditionFailed
        let checks = Array.FindAll(refused.Steps, static step => step.Seen is not null)
        where checks.Length > 0 && !checks.Any(check => _writers.Any(each =>
            each.Key.Key == check.Key && !check.Seen!.Contains(each.Key.Element)
            && each.Value.Result is { Outcome: CallOutcome.Ok or CallOutcome.Unknown } rival && rival.Start <= refused.Result.End))
        select (refused.Result.End, $"false refusal: nobody had changed the keys that {refused} checked");

    private IEnumerable<Dependency> DependenciesOn(IGrouping<ObjectKey, Read> reads)
    {
        var (key, name, order) = (reads.Key, reads.First().Step.Name, LongestOf(reads).Seen);
        // Committed appends that nobody saw follow all others, in an unknown order.
        int[] unseen = [.. AppendsTo(key, _committed.Keys.SelectMany(static each => each.Steps)).Except(order)];
        foreach (var (i, element) in order.Index())
        {
            foreach (var next in After(i + 1))
                yield return new(_writers[(key, element)], _writers[(key, next)], $"whose {next} follows its {element} in {name} (ww)");
        }

        foreach (var read in reads)
        {
            if (read.Seen is [.., var last]) yield return new(_writers[(key, last)], read.By, $"which saw its {last} in {name} (wr)");
            foreach (var next in After(read.Seen.Length))
                yield return new(read.By, _writers[(key, next)], $"whose {next} it did not see in {name} (rw)");
        }

        int[] After(int length) => length < order.Length ? [order[length]] : unseen;
    }

    /// <summary>Leaves out the edges that follow from others. A transaction without an answer never ends.</summary>
    private IEnumerable<Dependency> RealTimeOrder()
    {
        var all = _committed.Keys.Select(static each => (Of: each, each.Result)).OrderBy(static each => each.Result.Start).ToList();
        foreach (var (first, ended) in all.Where(static each => each.Of.IsAcknowledged))
        {
            var nextEnd = TimeSpan.MaxValue;
            foreach (var (later, result) in all.SkipWhile(each => each.Result.Start < ended.End))
            {
                if (result.Start > nextEnd) break;
                if (result.Outcome == CallOutcome.Ok && result.End < nextEnd) nextEnd = result.End;
                yield return new(first, later, "which began after its answer (real time)");
            }
        }
    }

    private sealed record Read(ListTransaction By, int Index, TimeSpan Start, TimeSpan End, int[] Seen)
    {
        public ListStep Step => By.Steps[Index];
    }
}
