using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>Finds a broken acceptor even where the other replicas hide it from clients.</summary>
internal sealed class BallotsHold : ICheck
{
    public string Name => "ballots-hold";

    public string Promise => "A ballot of a key has one value, and a running replica with a sound disk never goes back to a lower one.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        var values = new Dictionary<(ObjectKey, long), (uint, uint)>();
        var held = new Dictionary<(ObjectKey, string, int), long>();
        foreach (var stored in history.Stored)
        {
            var copy = (stored.Key, stored.Node, stored.Life);
            if (stored.Set.IsNothing) held.Remove(copy);
            if (RegisterRecords.ProposalOf(stored.Set) is not var (ballot, _, content, notes)) continue;
            var value = (content.Checksum, notes.Checksum);
            if (!values.TryAdd((stored.Key, ballot), value) && values[(stored.Key, ballot)] != value)
                yield return (stored.At, $"{stored.Node} stored a second value of {stored.Key} with ballot {ballot}");
            if (stored.Completed is null || history.LostItsDisk(stored.Node)) continue;
            if (held.GetValueOrDefault(copy) > ballot)
                yield return (stored.At, $"{stored.Node} went from ballot {held[copy]} of {stored.Key} back to {ballot}");
            held[copy] = ballot;
        }
    }
}
