using OrleansKv.Commands.Data;
using OrleansKv.Commands.Plans;
using OrleansKv.Ring;

namespace OrleansKv.Tool.Drill;

/// <summary>Changes the ring as an operator does: starts the nodes that come, makes a plan, commits it, and looks at it until it is done.</summary>
internal sealed class ChangeControl(ClusterControl control, PlanClient plans, TimeSpan patience)
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(250);

    /// <summary>Carries out the changes of a step in one plan.</summary>
    /// <param name="step">The step.</param>
    /// <param name="show">Is given the plan each time that it was looked at.</param>
    /// <param name="cancellationToken">Breaks it off; the plan goes on.</param>
    /// <exception cref="CommandException">A node did not start, the plan was refused, or the cluster did not tell how it is.</exception>
    public async Task<ChangeFigures> CarryOutAsync(DrillStep step, Action<Plan> show, CancellationToken cancellationToken)
    {
        foreach (var node in step.Changes.Select(static change => change.Change == "join" ? change.Node : change.By).OfType<string>())
            await control.ChangeAsync(node, "start", cancellationToken);
        var staged = await plans.StageAsync(new NewPlan([.. step.Changes]), cancellationToken);
        var bytesBefore = await control.MovedBytesAsync(cancellationToken);
        var plan = await plans.CommitAsync(staged.Id, cancellationToken);
        var began = Stopwatch.GetTimestamp();
        TimeSpan? copied = null;
        while (true)
        {
            show(plan);
            if (copied is null && plan.Moving.All(static range => range.Phase is "draining" or "switching" || range is { Phase: "settled", WaitsFor: null })) copied = Stopwatch.GetElapsedTime(began);
            if (plan.Status == "done" || Stopwatch.GetElapsedTime(began) >= patience) break;
            await Task.Delay(Look, cancellationToken);
            plan = await plans.GetAsync(staged.Id, cancellationToken);
        }

        var bytes = await control.MovedBytesAsync(cancellationToken) - bytesBefore;
        // What the plan would copy is told before it does: afterwards the ranges have grown.
        return new ChangeFigures(step.Name, plan with { MovedBytes = staged.MovedBytes }, copied, await control.LoadsAsync(cancellationToken), bytes);
    }
}

/// <summary>What a change of the ring came to.</summary>
/// <param name="Name">The step.</param>
/// <param name="Plan">The plan, as it was when it was done, or when nobody waited any longer.</param>
/// <param name="Copied">From the commit until no range was filled any more: all home replicas were complete. Null when that was not seen.</param>
/// <param name="Loads">The members' loads afterwards.</param>
/// <param name="MovedBytes">Bytes of the messages of all exchanges meanwhile; null where the cluster does not show them.</param>
internal sealed record ChangeFigures(string Name, Plan Plan, TimeSpan? Copied, IReadOnlyList<NodeLoad> Loads, long? MovedBytes)
{
    /// <summary>The most that changes may move on average, as a multiple of <see cref="Least"/>.</summary>
    public const double MaxAverageRatio = 1.3;

    /// <summary>From the commit until the plan was done; null when it was not.</summary>
    public TimeSpan? Took => Plan.Status == "done" ? Plan.EndedAt - Plan.CommittedAt : null;

    /// <summary>Home replicas that are new on their node.</summary>
    public int Moved => Plan.Nodes.Sum(static node => node.Gained);

    /// <summary>Those that had to move: what nodes that join hold, what those held that leave or are replaced, what one of another weight has more or less.</summary>
    public int Least => Plan.Changes.Sum(change =>
    {
        var node = Plan.Nodes.First(each => each.Node == change.Node);
        return change.Change switch
        {
            "join" => node.After,
            "weight" => Math.Abs(node.After - node.Before),
            _ => node.Before,
        };
    });

    /// <summary>What moved over what had to.</summary>
    public double Ratio => Moved == 0 && Least == 0 ? 1 : Moved / (double)Least;

    /// <summary>The member that is nearest to its bound, or furthest beyond it.</summary>
    public NodeLoad Fullest => Loads.MaxBy(static load => load.Fullness)!;

    /// <summary>True when it was done, and nobody holds more than the load bound allows.</summary>
    public bool IsWell => Took is not null && Fullest.HomeReplicas <= Fullest.Bound;
}

/// <summary>How much of the data a member holds.</summary>
/// <param name="Node">Its name.</param>
/// <param name="HomeReplicas">Key ranges of which it is a home replica.</param>
/// <param name="FairShare">The key ranges that its weight gives it under the limits of distinct nodes and zones.</param>
internal sealed record NodeLoad(string Node, int HomeReplicas, double FairShare)
{
    /// <summary>The load bound, as a multiple of the fair share: drills begin clusters with the default one.</summary>
    private static readonly double LoadBound = new RingParameters().LoadBound;

    /// <summary>The most home replicas that it may hold: its fair share times the load bound, rounded up. A product that is whole but for its last bits is not rounded up.</summary>
    public int Bound => (int)Math.Ceiling((FairShare * LoadBound) - 1e-9);

    /// <summary>What it holds over what it may.</summary>
    public double Fullness => HomeReplicas / (double)Math.Max(1, Bound);
}

/// <summary>Reads what the cluster shows of the members' loads and of the bytes that exchanges have moved.</summary>
internal static class LoadsReader
{
    private const string Moved = "kv_antientropy_moved_bytes_total";

    /// <summary>Reads the members of an answer of <c>/v1/cluster/ring</c>.</summary>
    public static IReadOnlyList<NodeLoad> Read(JsonElement ring) =>
        ring.GetProperty("members").Deserialize<NodeLoad[]>(JsonSerializerOptions.Web)!;

    /// <summary>Reads the bytes that exchanges have moved so far from an answer of <c>/metrics</c>; 0 when there was none yet.</summary>
    public static long MovedBytes(string metrics) =>
        (long)metrics.Split('\n').Where(static line => line.StartsWith(Moved, StringComparison.Ordinal))
            .Sum(static line => double.Parse(line.AsSpan(line.LastIndexOf(' ') + 1), CultureInfo.InvariantCulture));
}
