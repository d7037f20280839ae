using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Access;
using OrleansKv.AntiEntropy;
using OrleansKv.Catalog;
using OrleansKv.Changes;
using OrleansKv.Configuration;
using OrleansKv.Coordination;
using OrleansKv.Handoff;
using OrleansKv.Hosting;
using OrleansKv.Identity;
using OrleansKv.Membership;
using OrleansKv.Pinning;
using OrleansKv.Reaping;
using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Storage.States;
using OrleansKv.Time;
using OrleansKv.Transfer;
using OrleansKv.Upgrade;

namespace OrleansKv.Ring;

/// <summary>A node's place in the ring; pinned to the node. Reentrant, so that no query waits for the store but the one that asks what is in it.</summary>
internal sealed class RingGrain(
    CurrentRing ring, RingAgreement agreement, RingChanges changes, PlanViews plans, Peers peers, ClusterCatalog catalog,
    AccessLookup access, HintTable hints, IMemberStates members, INodeStore store, NodeStates states, KvNodeOptions options,
    BucketChanges buckets, StrayWrites strays, ReadRepair readRepair, WorkUnderWay requests, NodeJournals journals,
    FoundingSettings settings, Handshakes handshakes, CatalogImport import, Scrub.ScrubProgress scrub, AutoJoin autoJoin,
    AutomaticPlans automaticPlans, MemberReview review, NodeKeys keys, IOptions<ClusterOptions> cluster, Traffic.RecentOverload overload,
    ILogger<RingGrain> logger, NodeRemoval removal, NodeMemory memory, Traffic.IRefusedCommands? redis = null)
    : PinnedGrain, IRingGrain, IRingAgreementGrain
{
    private static readonly TimeSpan AskInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(500);

    private readonly RingHistory _history = new(RingHistory.KeeperOf(states, peers.Node), () => settings.AreRecorded, peers.Time);
    private readonly NamedJobs _jobs = new();
    private IGrainTimer? _asking;
    private (RingSnapshot Snapshot, RingView View)? _view;

    private string Node => peers.Node;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _ = Current();
        catalog.Attach();
        // At once: until the data directory can be told from others, the node cannot show itself to them. What fails is tried again by each look.
        _ = agreement.KeepAsync();
        this.RegisterGrainTimer(LookAsync, new GrainTimerCreationOptions(LookInterval, LookInterval) { Interleave = true });
        _asking = this.RegisterGrainTimer(JoinAsync, new GrainTimerCreationOptions(AskInterval, AskInterval) { Interleave = true });
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        Task.WhenAll(_history.KeepAsync(), agreement.LearnAsync(agreement.State)).WaitAsync(cancellationToken);

    public ValueTask<RingView> GetRingAsync()
    {
        var snapshot = Current();
        if (_view is not { } view || !ReferenceEquals(view.Snapshot, snapshot))
            _view = view = (snapshot, RingViews.Of(snapshot, peers.Options.DefaultBucket.N));
        return ValueTask.FromResult(view.View);
    }

    public ValueTask<TokensView> GetTokensAsync()
    {
        var present = Current().Ring;
        var tokens = (present.Contains(Node) ? present.Tokens(Node) : []).Select(static token => token.Position).Order();
        return ValueTask.FromResult(new TokensView(Node, [.. tokens.Select(RingViews.Position)]));
    }

    public ValueTask<RingHistoryView> GetHistoryAsync()
    {
        _ = Current();
        return _history.ReadAsync();
    }

    public async ValueTask FollowAsync(string node)
    {
        var asked = GrainFactory.GetGrain<IRingAgreementGrain>(node).SyncAsync(agreement.State).AsTask();
        await LearnAsync(await asked.WaitAsync(peers.Options.ReplicaTimeout, peers.Time));
        if (agreement.State.Catalog is not null) await agreement.ExchangeAsync(node).WaitAsync(peers.Options.ReplicaTimeout, peers.Time);
    }

    public async ValueTask<ImmutableArray<RangeSize>> GetSizesAsync()
    {
        if (store is not (OpenedNodeStore { DataBytes: null } or MemoryNodeStore))
            return [.. (await store.GetSizesAsync()).Where(size => size.Range < ring.Snapshot.KeyRanges)];
        // The PostgreSQL store and the memory store would list all their keys to count them.
        var sizes = ImmutableArray.CreateBuilder<RangeSize>();
        foreach (var range in (await store.ListRangesAsync()).Where(range => range < ring.Snapshot.KeyRanges))
            sizes.Add(new RangeSize(range, await GrainFactory.Replica<IReplicaTransferGrain>(range, Node).CountKeysAsync(), 0));
        return sizes.ToImmutable();
    }

    public async ValueTask<RingPlanReply> PlanAsync(RingPlanRequest request)
    {
        try
        {
            var id = request.Id;
            if (id is not null && agreement.State.FindPlan(id) is null) await CatchUpAsync();
            if (request.Action == RingPlanAction.Stage) id = await changes.StageAsync(request.Changes);
            else if (id is not null && agreement.State.FindPlan(id) is null) return new RingPlanReply($"There is no plan '{id}'.", true, agreement.State.Version, []);
            if (request.Action == RingPlanAction.Commit) await changes.CommitAsync(id!, request.Dead);
            if (request.Action == RingPlanAction.Cancel) await changes.CancelAsync(id!);
            return new RingPlanReply(null, false, agreement.State.Version, await plans.OfAsync(id));
        }
        catch (RingChangeRefusedException exception)
        {
            return new RingPlanReply(exception.Message, false, agreement.State.Version, []);
        }
    }

    public async ValueTask<RingState> SyncAsync(RingState state)
    {
        await LearnAsync(state);
        return agreement.State;
    }

    public async ValueTask<RingVote> PromiseAsync(RingState state, RingBallot ballot) => await agreement.VoteAsync(state, ballot, null);

    public async ValueTask<RingVote> AcceptAsync(RingState state, RingBallot ballot, RingState proposal) =>
        await agreement.VoteAsync(state, ballot, proposal);

    /// <exception cref="IOException">The node's store does not take what tells its data directory from others.</exception>
    public async ValueTask<NodeIntroduction> IntroduceAsync()
    {
        await agreement.KeepAsync();
        var identity = agreement.Identity ?? throw new IOException("Its data directory cannot be written.");
        var (own, credentials) = (options.MemberOf(Node), await keys.CredentialsAsync());
        var holdsKeys = store.Index?.Damage is not null || (await store.ListRangesAsync()).Any(range => range < options.Ring.KeyRanges);
        return new NodeIntroduction(
            cluster.Value.ClusterId, options.Ring.KeyRanges, options.Ring.TokensPerWeight, options.Ring.LoadBound,
            agreement.State.Catalog is null ? NodeFormat.Version : Math.Max(FeatureLevel.Catalog, peers.Catalog.State.Level),
            peers.Time.GetUtcNow(), identity, own.Weight, options.Zone ?? own.Zone, holdsKeys)
        {
            ReleaseLevel = FeatureLevel.Latest,
            AllowedLevel = peers.Options.AllowedLevel,
            ClusterLevel = peers.Catalog.State.Level,
            Credentials = credentials,
        };
    }

    public async ValueTask<MoveReport> GetMovesAsync()
    {
        var moves = await GrainFactory.GetGrain<IAntiEntropyGrain>(Node).GetMovesAsync();
        autoJoin.NoteMoves();
        return new MoveReport(Node, ring.DurableVersion, agreement.Identity, moves) { CatalogVersion = agreement.StoredCatalog };
    }

    public async ValueTask<NodeReport> GetReportAsync()
    {
        var antiEntropy = GrainFactory.GetGrain<IAntiEntropyGrain>(Node).GetSummaryAsync().AsTask();
        var reaping = GrainFactory.GetGrain<IReapGrain>(Node).GetStatusAsync().AsTask();
        await Task.WhenAll(antiEntropy, reaping);
        return new NodeReport(hints.View(), await antiEntropy, await reaping, readRepair.Counts, members.Current.Opinions())
        {
            Load = new NodeLoad(requests.Pieces, requests.Ended, store.DataBytes),
            ClockOffset = peers.Time is ClusterClock { IsChecked: true } clock ? clock.Read().Offset : null,
            ReleaseLevel = FeatureLevel.Latest,
            AllowedLevel = peers.Options.AllowedLevel,
            Scrub = scrub.Status,
            RefusedCommands = redis?.Report() is { IsEmpty: false } refused ? refused : null,
            Overload = overload.Report(),
            Troubles = FindLacks().ToImmutableArray() is { IsEmpty: false } lacks ? lacks : null,
        };
    }

    private IEnumerable<NodeTrouble> FindLacks()
    {
        if (store.Disk is { Level: not DiskLevel.Normal } disk)
            yield return new(NodeTrouble.DiskFull, $"its disk is full: only {disk.FreeBytes >> 20} MiB of its reserve are free");
        else if (store.Meter is { WasFull: true }) yield return new(NodeTrouble.DiskFull, "its disk is full: a write has just failed");
        if (memory.Level != MemoryLevel.Normal) yield return new(NodeTrouble.MemoryFull, "its memory is full: it refuses new keys");
    }

    /// <summary>A node whose store is new asks until it has the catalog. Then it records its settings.</summary>
    private async Task JoinAsync()
    {
        if (!peers.Catalog.Known.IsCompleted && catalog.Starting.IsCompleted) await catalog.JoinAsync();
        if (peers.Catalog.Known.IsCompleted && await settings.RecordAsync()) _asking!.Dispose();
    }

    private Task LookAsync(CancellationToken stopping)
    {
        _ = _jobs.RunAsync("ring", FollowRingAsync, logger.ProgressFailed, stopping);
        _ = _jobs.RunAsync("strangers", handshakes.ReviewAsync, logger.ProgressFailed, stopping);
        if (peers.Catalog.AwaitsImport) _ = _jobs.RunAsync("import", import.ContinueAsync, logger.CatalogWorkFailed, stopping);
        if (!peers.Catalog.Known.IsCompleted) return Task.CompletedTask;
        access.CheckConfigured();
        _ = _jobs.RunAsync("wishes", automaticPlans.ContinueAsync, logger.ProgressFailed, stopping);
        _ = _jobs.RunAsync("follow", catalog.FollowAsync, logger.CatalogWorkFailed, stopping);
        _ = _jobs.RunAsync("maintain", catalog.MaintainAsync, logger.CatalogWorkFailed, stopping);
        _ = _jobs.RunAsync("members", review.ContinueAsync, logger.CatalogWorkFailed, stopping);
        _ = _jobs.RunAsync("reservations", buckets.EndOldReservationsAsync, logger.CatalogWorkFailed, stopping);
        _ = _jobs.RunAsync("strays", () => strays.SetAsideAsync(stopping), logger.CatalogWorkFailed, stopping);
        return Task.CompletedTask;
    }

    /// <summary>Learns of a newer ring that somebody gossips about, and has a change of the ring go on.</summary>
    private async Task FollowRingAsync()
    {
        if (journals is { IsUsed: true, Turns: null }) await GrainFactory.GetGrain<IJournalGrain>(Node).StartAsync();
        // One that is dead cannot tell what it knew.
        var others = members.Current.Members.Select(static member => member.Record);
        var newest = others.Where(other => other.Node != Node && members.IsReachable(other.Node))
            .MaxBy(static other => other.Facts.RingVersion);
        if (newest?.Facts.RingVersion > agreement.State.Version) await FollowAsync(newest.Node);
        await agreement.KeepAsync();
        _ = Current();
        await _history.KeepAsync();
        End();
        await agreement.FinishAsync(peers.Time.GetUtcNow() + peers.Options.RequestTimeout);
        await changes.ContinueAsync();
    }

    /// <summary>Asks all nodes for the newest ring: the client may have heard of it from another one.</summary>
    private async Task CatchUpAsync()
    {
        var others = Current().Nodes.Where(node => node != Node && members.IsReachable(node));
        var known = await peers.AskAllAsync(
            others, (IRingAgreementGrain other) => other.SyncAsync(agreement.State), peers.Options.ReplicaTimeout);
        foreach (var state in known.Values) await LearnAsync(state);
    }

    private async Task LearnAsync(RingState state)
    {
        var before = agreement.State.Version;
        await agreement.LearnAsync(state);
        if (agreement.State.Version == before) return;
        var snapshot = Current();
        logger.RingChanged(snapshot.Version, snapshot.Ring.Members.Length, Enumerable.Range(0, snapshot.KeyRanges).Count(snapshot.Moves), snapshot.KeyRanges);
        End();
    }

    /// <summary>Stops the node once it has heard that the others have given it up for dead.</summary>
    private void End()
    {
        if (agreement.State.FindFormer(Node) is { WasRemoved: true } removed) removal.Stop(removed.Version);
    }

    /// <summary>The ring as of now, noted.</summary>
    private RingSnapshot Current()
    {
        var snapshot = ring.Snapshot;
        _history.Note(snapshot);
        return snapshot;
    }
}
