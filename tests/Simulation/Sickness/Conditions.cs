using OrleansKv.Simulation.World;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Simulation.Sickness;

/// <summary>Watches what the nodes gossip about their health.</summary>
internal sealed class Conditions(SimulatedWorld world)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<string, (int Life, NodeCondition Condition)> _present = new(StringComparer.Ordinal);

    /// <summary>Each time that a node has given up its roles.</summary>
    public List<(TimeSpan At, string Node, NodeCondition Condition)> Handovers { get; } = [];

    /// <summary>How often a sick node has taken its roles back, without a restart.</summary>
    public int Returns { get; private set; }

    public static NodeCondition? Of(SimulatedNode node, SimulatedNode seenBy) =>
        seenBy.Service<IMemberStates>().Current.Find(node.Name)?.Record.Facts.Condition;

    public async Task WatchAsync(Func<bool> isOver)
    {
        for (; !isOver(); await world.DelayAsync(Interval))
            foreach (var node in world.Nodes.Where(static node => node.IsUp)) Look(node);
    }

    public async Task AwaitHealthAsync()
    {
        while (world.Nodes.Any(static node => node.IsUp && Of(node, node) is { Cause: not Ailment.None })) await world.DelayAsync(Interval);
    }

    private void Look(SimulatedNode node)
    {
        if (Of(node, node) is { } condition)
        {
            if (!_present.TryGetValue(node.Name, out var before) || before.Condition.Cause != condition.Cause)
                world.Trace.Add(world.Now, "condition", node.Name, condition.Cause == Ailment.None ? "drained" : $"{condition.Cause}");
            if (before.Condition is null) Handovers.Add((world.Now, node.Name, condition));
            _present[node.Name] = (node.Lives, condition);
        }
        else if (_present.Remove(node.Name, out var last))
        {
            world.Trace.Add(world.Now, "condition", node.Name, "well");
            if (last.Life == node.Lives && last.Condition.Cause != Ailment.None) Returns++;
        }
    }
}
