using OrleansKv.Changes;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Pinning;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Services.Rebalancing;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Hosting;

/// <summary>
/// A node's place in the ring, pinned to the node. All work on the ring and the catalog runs in its turns. It is reentrant, so that a query
/// never waits for another call's use of the store.
/// </summary>
internal sealed class RingGrain(
    RingAgreement agreement, RingFollower follower, RingChanges changes, PlanRequests plans, PlanFacts facts, OwnReport report,
    CatalogJobs catalog, Handshakes handshakes, NodeJournals journals, CoordinationOptions options, ILogger<RingGrain> logger)
    : PinnedGrain, IRingGrain, IRingAgreementGrain
{
    private static readonly TimeSpan AskInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(500);

    private readonly NamedJobs _jobs = new();
    private IGrainTimer? _asking;
    private (RingSnapshot Snapshot, RingView View)? _view;

    private string Node => this.GetPrimaryKeyString();

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _ = follower.Current();
        catalog.Attach();
        // The node cannot show itself to others until its data directory has an identity. If this fails, the timer tries again.
        _ = agreement.KeepAsync();
        this.RegisterGrainTimer(LookAsync, new GrainTimerCreationOptions(LookInterval, LookInterval) { Interleave = true });
        _asking = this.RegisterGrainTimer(JoinAsync, new GrainTimerCreationOptions(AskInterval, AskInterval) { Interleave = true });
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        follower.FlushAsync().WaitAsync(cancellationToken);

    public ValueTask<RingView> GetRingAsync()
    {
        var snapshot = follower.Current();
        if (_view is not { } view || !ReferenceEquals(view.Snapshot, snapshot))
            _view = view = (snapshot, RingViews.Of(snapshot, options.DefaultBucket.N));
        return ValueTask.FromResult(view.View);
    }

    public ValueTask<TokensView> GetTokensAsync()
    {
        var present = follower.Current().Ring;
        var tokens = (present.Contains(Node) ? present.Tokens(Node) : []).Select(static token => token.Position).Order();
        return ValueTask.FromResult(new TokensView(Node, [.. tokens.Select(RingViews.Position)]));
    }

    public ValueTask<RingHistoryView> GetHistoryAsync() => follower.ReadHistoryAsync();

    public ValueTask FollowAsync(string node) => new(follower.FollowAsync(node));

    public ValueTask<RingPlanReply> PlanAsync(RingPlanRequest request) => plans.RunAsync(request);

    public ValueTask<NodeIntroduction> IntroduceAsync() => facts.IntroduceAsync();

    public ValueTask<ImmutableArray<RangeSize>> GetSizesAsync() => facts.GetSizesAsync();

    public ValueTask<MoveReport> GetMovesAsync() => facts.GetMovesAsync();

    public ValueTask<NodeReport> GetReportAsync() => report.GetAsync();

    public async ValueTask<RingState> SyncAsync(RingState state)
    {
        await follower.LearnAsync(state);
        return agreement.State;
    }

    public async ValueTask<RingVote> PromiseAsync(RingState state, RingBallot ballot) => await agreement.VoteAsync(state, ballot, null);

    public async ValueTask<RingVote> AcceptAsync(RingState state, RingBallot ballot, RingState proposal) =>
        await agreement.VoteAsync(state, ballot, proposal);

    private async Task JoinAsync()
    {
        if (await catalog.JoinAsync()) _asking!.Dispose();
    }

    private Task LookAsync(CancellationToken stopping)
    {
        _ = _jobs.RunAsync("ring", ContinueRingAsync, logger.ProgressFailed, stopping);
        _ = _jobs.RunAsync("strangers", handshakes.ReviewAsync, logger.ProgressFailed, stopping);
        catalog.Start(_jobs, stopping);
        return Task.CompletedTask;
    }

    private async Task ContinueRingAsync()
    {
        if (journals is { IsUsed: true, Turns: null }) await GrainFactory.GetGrain<IJournalGrain>(Node).StartAsync();
        await follower.FollowGossipAsync();
        await changes.ContinueAsync();
    }
}
