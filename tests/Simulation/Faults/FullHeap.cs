using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Faults;

/// <summary>Memory runs short. Replicas hold the same keys, so often several nodes are full together.</summary>
internal sealed class FullHeap : IFault
{
    /// <summary>So little room makes a node slow down the clients of short-lived keys.</summary>
    private const long TinyLimit = 1 << 20;

    public string Name => "full-heap";

    public string Description => "one node, two or all are nearly full, refuse new keys from clients, or from repair too";

    public async Task RunAsync(FaultContext context)
    {
        var random = context.Random;
        while (await context.NextAsync())
        {
            var nodes = context.PickNodes(random.Pick<int?>([1, 2, null])).ConvertAll(context.World.Node);
            foreach (var node in nodes)
            {
                node.Heap.LimitBytes = random.Pick([TinyLimit, SimulatedHeap.UsualLimit]);
                Use(node.Heap, random.Pick([0.6, 0.7, 0.9]));
            }

            context.Injected(string.Join(", ", nodes.Select(static node => $"{node.Name} at {(int)(100 * node.Heap.UsedShare)}%")));
            await context.HoldAsync(context.Duration() * 2);
            foreach (var node in nodes)
            {
                node.Heap.LimitBytes = SimulatedHeap.UsualLimit;
                Use(node.Heap, 0);
            }
        }

        // If the runtime does not collect by itself, the node must ask for that.
        void Use(SimulatedHeap heap, double share)
        {
            heap.UsedShare = share;
            if (random.Chance(0.7)) heap.Collect();
        }
    }
}
