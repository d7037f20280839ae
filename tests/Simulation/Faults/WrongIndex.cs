using OrleansKv.Simulation.World;
using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Simulation.Faults;

/// <summary>The index is derived from the log, so this may strike any node, and excuses no loss.</summary>
internal sealed class WrongIndex : IFault
{
    public string Name => "wrong-index";

    public string Description => "a node is killed, and starts with no index, an old one, or that of another node";

    public async Task RunAsync(FaultContext context)
    {
        while (await context.NextAsync())
        {
            var (node, other) = context.PickPair();
            var (kind, index) = context.Random.Next(4) switch
            {
                0 => ("lost", new MemoryIndex()),
                1 => ($"of {other.Name}", other.Disk.Index.AfterCrash()),
                _ => ("old", node.Disk.Index.AfterCrash()),
            };
            await context.HoldAsync(context.Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(15)));
            if (!node.IsUp) continue;
            node.Kill();
            node.Disk.Index = index;
            context.Injected($"{node.Name}, {kind}", node.Name);
            await node.EnsureRunningAsync();
        }
    }
}
