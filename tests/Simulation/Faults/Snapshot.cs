using OrleansKv.Simulation.World;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Simulation.Faults;

/// <summary>
/// The victim's disk goes back in time, and its files are the same ones. It stays within what the manual promises: the peers know
/// better. Keys that it holds may have been reaped since.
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
            var (snapshot, mark) = (node.Disk.TakeSnapshot(), node.Lives == life ? marks.Own : null);
            await node.EnsureRunningAsync();
            await context.HoldAsync(TimeSpan.FromSeconds(context.Random.Pick([0.75, 1.5, 5, 12])));
            if (mark is null || context.IsOver) continue;
            if (!context.World.Nodes.All(peer => peer == node || KnowsBetter(peer, node, mark))) continue;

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
}
