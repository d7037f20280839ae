using OrleansKv.Simulation.World;
using OrleansKv.Simulation.World.Disk;

namespace OrleansKv.Simulation.Faults;

/// <summary>A disk is throttled or hangs, for so long that its node hands over its roles.</summary>
internal sealed class SickDisk : IFault
{
    public const string FaultName = "sick-disk";

    public string Name => FaultName;

    public string Description => "a disk's writes, syncs or reads stay slow or hang, for up to the rest of the run";

    public async Task RunAsync(FaultContext context)
    {
        var random = context.Random;
        while (await context.NextAsync())
        {
            var node = random.Pick(context.World.Nodes);
            var disk = node.Disk;
            var (what, lanes) = random.Pick<(string, DiskLane[])>(
                [("writes", [disk.Writes]), ("syncs", [disk.Syncs]), ("reads", [disk.Reads]), ("all", [.. disk.Lanes])]);
            var delay = random.Chance(0.3) ? Timeout.InfiniteTimeSpan : TimeSpan.FromMilliseconds(random.Pick([50, 300, 1_500]));
            foreach (var lane in lanes) lane.Delay = delay;
            var how = delay == Timeout.InfiniteTimeSpan ? "hang" : $"take {delay.TotalMilliseconds} ms";
            await context.HoldAsync(
                $"{node.Name}: {what} {how}", () => lanes.Sum(static lane => lane.Delayed), node.Name, context.Illness());
            foreach (var lane in lanes) lane.Heal();
        }
    }
}
