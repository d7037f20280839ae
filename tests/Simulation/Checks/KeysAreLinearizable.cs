using OrleansKv.Simulation.Histories;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Simulation.Checks;

/// <summary>Judges each key with the checker of the drill. A call that was "not done" is left out, so any effect of it shows.</summary>
internal sealed class KeysAreLinearizable : ICheck
{
    public string Name => "linearizable";

    public string Promise => "Each key of a linearizable bucket behaves like a single copy, and its revisions rise.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages) =>
        from call in history.LinearizableCalls()
        group call.Result by call.Key into calls
        let counterexample = HistoryChecker.Check(calls)
        where counterexample is not null
        select (TimeSpan.FromTicks(calls.Max(static each => each.End)), $"{calls.Key.Bucket}/{calls.Key.Key}: {counterexample}");
}
