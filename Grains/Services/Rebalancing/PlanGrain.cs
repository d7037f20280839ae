using OrleansKv.Coordination.Catalog;
using OrleansKv.Pinning;

namespace OrleansKv.Services.Rebalancing;

/// <summary>Takes what clients want of plans to the ring grain of the silo that took the call.</summary>
internal sealed class PlanGrain(ILocalSiloDetails silo, ClusterCatalog catalog, RingRecovery recovery)
    : WorkerGrain, IPlanGrain, IRecoveryGrain, IOpenToClients
{
    public ValueTask<RingPlanReply> StageAsync(ImmutableArray<RingChange> changes) => AskAsync(new RingPlanRequest(RingPlanAction.Stage, null, changes));

    public ValueTask<RingPlanReply> ListAsync() => AskAsync(new RingPlanRequest(RingPlanAction.Show));

    public ValueTask<RingPlanReply> GetAsync(string id) => AskAsync(new RingPlanRequest(RingPlanAction.Show, id));

    public ValueTask<RingPlanReply> CommitAsync(string id) => AskAsync(new RingPlanRequest(RingPlanAction.Commit, id));

    public ValueTask<RingPlanReply> CancelAsync(string id) => AskAsync(new RingPlanRequest(RingPlanAction.Cancel, id));

    public ValueTask<RecoveryReply> RecoverAsync(ImmutableArray<string> dead) => new(catalog.InTurnAsync(() => recovery.RunAsync(dead)));

    public ValueTask<RingPlanReply> CommitAtRiskAsync(string id, ImmutableArray<string> dead) =>
        AskAsync(new RingPlanRequest(RingPlanAction.Commit, id) { Dead = dead });

    private ValueTask<RingPlanReply> AskAsync(RingPlanRequest request) => GrainFactory.GetGrain<IRingGrain>(silo.Name).PlanAsync(request);
}
