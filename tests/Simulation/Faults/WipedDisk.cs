using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Faults;

/// <summary>The victim's disk is replaced by an empty one: once in a run, as nothing but the repair of reads brings its data back.</summary>
internal sealed class WipedDisk : IFault
{
    public string Name => "wiped-disk";

    public string Description => "the victim is killed, its disk emptied or restored, and it starts again after up to 5 s; once in a run";

    public bool IsDestructive => true;

    public async Task RunAsync(FaultContext context)
    {
        if (!await context.NextAsync()) return;
        var node = context.Victim;
        // Plain buckets promise less after an old copy of a disk is restored.
        var copy = context.Plan.IsOnlyLinearizable && context.Random.Chance(0.5) ? node.Disk.Copy() : null;
        if (copy is not null) await context.HoldAsync(context.Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(15)));
        node.Kill();
        if (copy is null) node.Wipe();
        else node.Disk.Restore(copy);
        context.Injected(node.Name, node.Name);
        await context.HoldAsync(context.Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(5)));
        await node.EnsureRunningAsync();
    }
}
