using System.Collections.Immutable;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Ring;

namespace OrleansKv.Client.Api.Plans;

/// <summary>Recovers a cluster whose majority is gone for good.</summary>
internal sealed class RecoveryEndpoints(ClusterGrains grains, ProblemWriter problems)
{
    /// <summary>Shows what a recovery would give up.</summary>
    public Task ShowAsync(HttpContext context) => AskAsync(context, [], StatusCodes.Status200OK);

    /// <summary>The caller names the dead, so that no node is given up which has failed since the caller looked.</summary>
    public Task RecoverAsync(HttpContext context) => ReadDead(context) is [_, ..] dead
        ? AskAsync(context, dead, StatusCodes.Status202Accepted)
        : throw new BadInputException("dead must name the absent members, with commas between them.");

    /// <summary>The nodes that the caller gives up, whatever that may lose.</summary>
    public static ImmutableArray<string> ReadDead(HttpContext context)
    {
        string[] dead = [];
        for (var reader = new QueryReader(context.Request.QueryString.Value); reader.Read(["dead"]);)
            dead = reader.DecodeValue().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return [.. dead];
    }

    public static IRecoveryGrain RecoveryOf(IPlanGrain plans) => plans as IRecoveryGrain ?? plans.AsReference<IRecoveryGrain>();

    private async Task AskAsync(HttpContext context, ImmutableArray<string> dead, int status)
    {
        var (refusal, view) = await RecoveryOf(grains.Plans).RecoverAsync(dead).AsTask().WaitAsync(context.RequestAborted);
        context.Response.StatusCode = status;
        if (view is null) await problems.WriteAsync(context, ProblemKind.PlanRefused, refusal!);
        else await JsonText.WriteAsync(context, view, ApiJson.Default.RecoveryView);
    }
}
