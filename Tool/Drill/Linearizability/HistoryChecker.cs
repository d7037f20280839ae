namespace OrleansKv.Tool.Drill.Linearizability;

/// <summary>Decides whether the history of one key is linearizable (Herlihy and Wing, 1990).</summary>
/// <remarks>
/// It is fast if answers carry their revisions and puts have distinct values. On a key with increments, keep unknown puts of numbers
/// few: each may be the base of any later sum.
/// </remarks>
internal static class HistoryChecker
{
    private const int Shown = 12;

    /// <summary>Returns null if the history is linearizable, or else a counterexample. The key starts without a value.</summary>
    /// <param name="history">All calls of the key, in any order.</param>
    public static string? Check(IEnumerable<KeyCall> history)
    {
        var all = history.OrderBy(call => call.Start).ToList();
        var calls = Simplify(all);

        // The two cheap searches err in opposite directions, so the exact one is needed only if they disagree.
        if (new OrderSearch(calls, SearchMode.Narrow).Run() is null)
        {
            return null;
        }

        var stuck = new OrderSearch(calls, SearchMode.Lenient).Run() ?? new OrderSearch(calls, SearchMode.Exact).Run();
        return stuck is null ? null : Explain(all, stuck);
    }

    /// <summary>
    /// Drops what says nothing. Unknown puts that nobody read get one value, so that the search need not tell them apart.
    /// </summary>
    private static List<KeyCall> Simplify(List<KeyCall> all)
    {
        var read = all.Where(call => call is { Kind: CallKind.Read, Outcome: CallOutcome.Ok }).Select(call => call.Value).ToHashSet();
        var counts = all.Exists(call => call.Kind == CallKind.Increment);
        var unread = "(never read)";
        while (read.Contains(unread))
        {
            unread += "'";
        }

        return [.. all
            .Where(call => call is not ({ Outcome: CallOutcome.NotDone } or { Kind: CallKind.Read, Outcome: CallOutcome.Unknown }))
            .Select(call => call switch
            {
                { Outcome: CallOutcome.Unknown, Kind: not CallKind.Put } => call with { Value = null, Revision = null },
                { Outcome: CallOutcome.Unknown } when !read.Contains(call.Value) && !(counts && KeyModel.Number(call.Value) is not null) =>
                    call with { Value = unread, Revision = null },
                { Outcome: not CallOutcome.Ok } or { Kind: CallKind.Read, Value: null } => call with { Revision = null },
                _ => call,
            })];
    }

    private static string Explain(List<KeyCall> all, DeadEnd stuck)
    {
        var call = stuck.Call;
        var begun = all.FindAll(other => other.Start <= call.End);
        var answered = begun.FindAll(other => other.Outcome is not (CallOutcome.Unknown or CallOutcome.NotDone));
        var writes = all.FindAll(other => other.Kind != CallKind.Read);
        var related = answered.TakeLast(Shown)
            .Concat(answered.Where(other => other.End < call.Start).TakeLast(Shown / 2))
            .Concat(begun.Where(other => other.Outcome == CallOutcome.Unknown && other.Kind != CallKind.Read).TakeLast(Shown / 2))
            .Concat(writes.Where(other => other.Value is not null && other.Value == call.Value).Take(Shown))
            .Concat(writes.Where(other => other.Outcome == CallOutcome.Ok && stuck.States.Any(state => state.Revision == other.Revision)))
            .Distinct().OrderBy(other => other.Start);
        return $"No order of the calls explains this answer:\n  {call}\n"
            + $"The key could hold: {string.Join("; ", stuck.States.Take(Shown))}\n"
            + $"Related calls, of {all.Count}:\n  {string.Join("\n  ", related)}";
    }
}
