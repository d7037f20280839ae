namespace OrleansKv.Simulation.Faults;

/// <summary>The index of a running node fails. Its store refuses reads and writes until it has rebuilt it.</summary>
internal sealed class DamagedIndex : IFault
{
    public string Name => "damaged-index";

    public string Description => "a running node finds its index damaged, and rebuilds it";

    public async Task RunAsync(FaultContext context)
    {
        while (await context.NextAsync())
        {
            if (context.PickRunning() is not { } node) continue;
            node.Disk.IsIndexDamaged = true;
            await context.HoldAsync(node.Name, () => node.Disk.FailedIndexCalls, node.Name, TimeSpan.FromSeconds(3));
            node.Disk.IsIndexDamaged = false;
            // The rebuild has found damage in the log too.
            if (!node.HasFailed) continue;
            node.Kill();
            await node.EnsureRunningAsync();
        }
    }
}
