using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Faults;

/// <summary>A process runs only in short bursts, as on a throttled machine. It still answers every call.</summary>
internal sealed class Stutter : IFault
{
    public string Name => "stutter";

    public string Description => "a node stands still for 30 to 80% of each 100 or 500 ms, for up to the rest of the run";

    public async Task RunAsync(FaultContext context)
    {
        while (await context.NextAsync())
        {
            if (context.PickRunning() is not { } node) continue;
            var period = TimeSpan.FromMilliseconds(context.Random.Pick([100, 500]));
            var (still, end) = (period * context.Random.Pick([0.3, 0.8]), context.World.Now + context.Illness());
            context.Injected($"{node.Name} for {still.TotalMilliseconds} of {period.TotalMilliseconds} ms", node.Name);
            while (context.World.Now < end && !context.IsOver) await OnceAsync(context.World, node, still, period - still);
        }
    }

    /// <summary>One stop and one burst. A longer pause that is under way is left alone.</summary>
    public static async Task OnceAsync(SimulatedWorld world, SimulatedNode node, TimeSpan still, TimeSpan running)
    {
        var process = node.Process is { IsPaused: false } own ? own : null;
        process?.Pause();
        await world.DelayAsync(still);
        process?.Resume();
        await world.DelayAsync(running);
    }
}
