using OrleansKv.Time;

namespace OrleansKv.Simulation.World;

/// <summary>A node's cluster time, whose largest errors go into the history once it is checked or the node serves.</summary>
internal sealed class ObservedClusterClock(SimulatedWorld world, SimulatedNode node, TimeProvider machine)
    : ClusterClock(machine, node.Clock)
{
    public override DateTimeOffset GetUtcNow()
    {
        var now = base.GetUtcNow();
        var error = MachineClock.ToWorld(now) - world.Now;
        if (IsChecked || node.IsUp) world.History.NoteClocks(-error, error);
        return now;
    }
}
