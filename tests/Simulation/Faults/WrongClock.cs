using OrleansKv.Simulation.World;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Simulation.Faults;

/// <summary>One machine's clock is far off. The checks make no allowance for that.</summary>
internal sealed class WrongClock : IFault
{
    public const string FaultName = "wrong-clock";

    public static ImmutableArray<TimeSpan> Errors { get; } =
        [.. new[] { TimeSpan.FromSeconds(3), TimeSpan.FromHours(1), TimeSpan.FromDays(365) }.SelectMany(static by => new[] { by, -by })];

    public string Name => FaultName;

    public string Description => "the clock of one node jumps by 3 s, an hour or a year, either way, and back; it may stay wrong for good";

    public bool LosesNothing => true;

    public async Task RunAsync(FaultContext context)
    {
        // A node that starts without its stored time and reaches nobody cannot know the time. Directed scenarios have such starts.
        var losesDisk = context.Plan.Faults.Overlaps(FaultCatalog.Destructive);
        var node = context.Random.Pick(context.World.Nodes.Where(each => !losesDisk || each != context.Victim).ToList());
        while (!context.IsOver && !(node.IsUp && node.Service<ClockSync>().IsStored)) await context.HoldAsync(TimeSpan.FromSeconds(0.5));
        while (await context.NextAsync())
        {
            node.Clock.Error = node.Clock.Error.Ticks != 0 && context.Random.Chance(0.4) ? TimeSpan.Zero : context.Random.Pick(Errors);
            context.Injected($"{node.Name} by {node.Clock.Error}", node.Name);
        }

        if (context.Random.Chance(0.5)) node.Clock.Error = TimeSpan.Zero;
    }
}
