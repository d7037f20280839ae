using OrleansKv.Simulation.Histories;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Simulation.Checks;

/// <summary>The linearizability checker knows no time, so it lets a value stay for ever.</summary>
internal sealed class LinearizableValuesExpire : ICheck
{
    public string Name => "linearizable-values-expire";

    public string Promise => "No linearizable read returns a value that has expired by every clock.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages) =>
        from write in history.Registers
        where write is { Ttl: not null, Result.Revision: not null }
        join read in history.Registers on (write.Key, write.Result.Revision) equals (read.Key, read.Result.Revision)
        let expiry = TimeSpan.FromTicks(write.Result.End) + write.Ttl + history.ClocksAhead + history.ClocksBehind
        where read.Request.Kind == CallKind.Read && TimeSpan.FromTicks(read.Result.Start) > expiry
        select (TimeSpan.FromTicks(read.Result.End), $"{read} came after the expiry of {write}");
}
