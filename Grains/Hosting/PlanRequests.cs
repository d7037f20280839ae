using OrleansKv.Coordination.Catalog;
using OrleansKv.Services.Rebalancing;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Hosting;

/// <summary>Stages, commits, cancels and shows the plans that change the ring. Used in the turns of the ring grain.</summary>
internal sealed class PlanRequests(RingAgreement agreement, RingFollower follower, RingChanges changes, PlanViews plans)
{
    public async ValueTask<RingPlanReply> RunAsync(RingPlanRequest request)
    {
        try
        {
            var id = request.Id;
            // The client may have heard of the plan from another node.
            if (id is not null && agreement.State.FindPlan(id) is null) await follower.CatchUpAsync();
            if (request.Action == RingPlanAction.Stage) id = await changes.StageAsync(request.Changes);
            else if (id is not null && agreement.State.FindPlan(id) is null)
                return new RingPlanReply($"There is no plan '{id}'.", true, agreement.State.Version, []);
            if (request.Action == RingPlanAction.Commit) await changes.CommitAsync(id!, request.Dead);
            if (request.Action == RingPlanAction.Cancel) await changes.CancelAsync(id!);
            return new RingPlanReply(null, false, agreement.State.Version, await plans.OfAsync(id));
        }
        catch (RingChangeRefusedException exception)
        {
            return new RingPlanReply(exception.Message, false, agreement.State.Version, []);
        }
    }
}
