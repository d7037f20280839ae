using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Raises;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Checks;

internal sealed class RaisesKeepWrites : ICheck
{
    public string Name => "raises-keep-writes";

    public string Promise => "While a bucket's N rises, and afterwards, strict reads and listings miss no acknowledged change.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages) =>
        from miss in history.MissedWrites
        where !(miss.IsDelete && HasTwin(history, miss))
        let what = miss.IsDelete ? $"the delete of {miss.Key}" : $"{miss.Key}"
        select (miss.At, $"{miss.By} missed {what}, which was acknowledged at {Instants.Format(miss.Acknowledged)}");

    /// <summary>A put that was minted twice may have a version that the delete did not find.</summary>
    private static bool HasTwin(History history, MissedWrite miss) =>
        history.Minted.Count(version => version.Key == miss.Key && !version.Version.Content.IsTombstone) > 1;
}
