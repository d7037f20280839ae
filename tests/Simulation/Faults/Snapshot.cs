using OrleansKv.Consensus;
using OrleansKv.Membership;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Faults;

/// <summary>
/// The victim's disk goes back in time, and its files are the same ones. It stays within what the manual promises: the peers know
/// better, and no plain key that the snapshot holds can have been reaped.
/// </summary>
internal sealed class Snapshot : IFault
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);

    public string Name => "snapshot";

    public string Description => "the victim returns from a snapshot of its disk, taken while it ran or was stopped; once in a run";

    public bool IsDestructive => true;

    public async Task RunAsync(FaultContext context)
    {
        if (!await context.NextAsync()) return;
        var node = context.Victim;
        for (; !context.IsOver; await context.HoldAsync(Poll))
        {
            if (!context.World.Nodes.All(static each => each.IsUp)) continue;
            var (marks, life, isStopped) = (node.Service<NodeMarks>(), node.Lives, context.Random.Chance(0.3));
            if (isStopped) await node.StopAsync();
            var (snapshot, mark, takenAt) = (node.Disk.TakeSnapshot(), node.Lives == life ? marks.Own : null, context.World.Now);
            await node.EnsureRunningAsync();
            await context.HoldAsync(TimeSpan.FromSeconds(context.Random.Pick([0.75, 1.5, 5])));
            if (mark is null || context.IsOver) continue;
            if (!context.World.Nodes.All(peer => peer == node || KnowsBetter(peer, node, mark)) || HasReaped(context, takenAt)) continue;

            node.Kill();
            node.Disk.Revert(snapshot);
            context.Injected($"{node.Name}, {(isStopped ? "stopped" : "running")}", node.Name);
            await context.HoldAsync(context.Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(5)));
            await node.EnsureRunningAsync();
            return;
        }
    }

    /// <summary>The next position may have been on its way to the disk.</summary>
    private static bool KnowsBetter(SimulatedNode peer, SimulatedNode node, StoreMark mark) =>
        peer.IsUp && peer.Service<NodeMarks>().Stored?.Peers.GetValueOrDefault(node.Name) is { } known && known.Identity == mark.Identity
        && (known.Run > mark.Run || (known.RunId == mark.RunId && known.Position > mark.Position + 1));

    /// <summary>A grace period is seconds here, where a cluster has a day.</summary>
    private static bool HasReaped(FaultContext context, TimeSpan since)
    {
        var stored = context.World.History.Stored;
        var removed = stored.Where(each => each.Set.IsNothing && !(each.Completed < since)).Select(static each => each.Key).ToHashSet();
        return stored.Any(each =>
            each.Node == context.Plan.Victim && each.At <= since && removed.Contains(each.Key) && !each.Set.IsNothing
            && !each.Set.IsRegister());
    }
}
