using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Faults;

/// <summary>An operator drains a node, and undoes that later. A lost undo leaves the node drained, which must do no harm.</summary>
internal sealed class Drain : IFault
{
    public string Name => "drain";

    public string Description => "one node or two are drained for a while";

    public bool LosesNothing => true;

    public async Task RunAsync(FaultContext context)
    {
        while (await context.NextAsync())
            await Task.WhenAll(context.PickNodes(context.Random.Pick([1, 1, 2])).Select(node => DrainAsync(context, node)));
    }

    /// <summary>Null without an answer.</summary>
    public static async Task<DrainOutcome?> SetAsync(SimulatedNode by, string node, bool isDrained)
    {
        var (process, grain) = (by.Process!, by.Service<IGrainFactory>().GetGrain<ICheckupGrain>(node));
        var call = process.Run(() => grain.SetDrainedAsync(isDrained).AsTask());
        await Task.WhenAny(call, process.Death);
        return !call.IsCompleted || call.Exception?.InnerException is OrleansException or TimeoutException or IOException
            ? null
            : await call;
    }

    private static async Task DrainAsync(FaultContext context, string node)
    {
        if (await TryAsync(isDrained: true) is { } outcome) context.Injected($"{node}: {outcome}", node);
        await context.HoldAsync(context.Duration());
        while (await TryAsync(isDrained: false) is null && !context.IsOver) await context.HoldAsync(TimeSpan.FromSeconds(1));

        async Task<DrainOutcome?> TryAsync(bool isDrained) =>
            context.PickRunning() is { } by ? await SetAsync(by, node, isDrained) : null;
    }
}
