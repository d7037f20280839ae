using OrleansKv.Simulation.World;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Transactions;

/// <summary>Looks for intents and table entries. It reads the replicas, since a client's read would settle what it meets.</summary>
internal static class Leftovers
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan Poll = TimeSpan.FromSeconds(1);

    /// <summary>Waits until no living node has any, and otherwise writes those that stay into the history.</summary>
    public static async Task RecordAsync(SimulatedWorld world, TimeSpan? limit = null)
    {
        for (var end = world.Now + (limit ?? Limit); await FindAsync(world) is [_, ..] left; await world.DelayAsync(Poll))
        {
            if (world.Now < end) continue;
            world.History.Leftovers.AddRange(left.Select(each => (world.Now, each)));
            return;
        }
    }

    /// <summary>None unless the record is a transaction table.</summary>
    public static List<TableEntry> EntriesOf(ObjectKey key, VersionSet set) =>
        TransactionTable.IsTable(key) && RegisterRecords.ProposalOf(set) is { } record
            ? TransactionTable.Read(record.Content).Entries
            : [];

    private static async Task<List<string>> FindAsync(SimulatedWorld world)
    {
        var copies = world.History.Stored.Where(static each => each.Set.HasIntent() || RegisterRecords.IsTransactions(each.Key.Bucket))
            .Select(static each => (each.Node, each.Key)).Distinct().Where(copy => world.Node(copy.Node).IsUp).ToList();
        return [.. (await Task.WhenAll(copies.Select(copy => InspectAsync(world.Node(copy.Node), copy.Key)))).OfType<string>()];
    }

    private static async Task<string?> InspectAsync(SimulatedNode node, ObjectKey key)
    {
        var ring = node.Service<CurrentRing>().Snapshot;
        var range = KeySpace.RangeOf(key, node.Service<NodeCatalog>().SeparatorOf(key.Bucket), ring.KeyRanges);
        var held = await node.Process!.Run(() => node.Replica(range).ReadAsync(key, ring.VersionOf(range)).AsTask());
        var (set, place) = (held.Set ?? VersionSet.Empty, $"{key.Bucket}/{key.Key} on {node.Name}");
        return held.Status == ReadStatus.StaleRing ? $"{place} cannot be read"
            : StoredIntents.IntentOf(set) is { } intent ? $"{place} has an intent of {intent.Owner}"
            : EntriesOf(key, set) is [var entry, ..] ? $"{place} has the entry {entry.Number}, which is {entry.State}"
            : null;
    }
}
