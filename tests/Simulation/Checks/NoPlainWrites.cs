using OrleansKv.Simulation.Histories;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Simulation.Checks;

/// <summary>Only a write by consensus has a revision. Any other would be lost.</summary>
internal sealed class NoPlainWrites : ICheck
{
    public string Name => "no-plain-writes";

    public string Promise => "A bucket that acknowledged a plain write is never linearizable, before or after.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages) =>
        from call in history.LinearizableCalls()
        where call.Result is { Kind: CallKind.Put, Outcome: CallOutcome.Ok, Revision: null }
        select (TimeSpan.FromTicks(call.Result.End), $"{call} was acknowledged without consensus");
}
