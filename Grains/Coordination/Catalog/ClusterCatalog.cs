// The catalog is a replicated state machine for the cluster's metadata. RingAgreement orders its changes, CatalogJournal stores them, and
// each node serves requests from its own copy without a message.
//
// Invariants:
// 1. A node applies only chosen changes, in order and without a gap, or a newer snapshot. Applying is deterministic, so nodes with the same
//    version have the same catalog.
// 2. A rule runs on the latest catalog, including the earlier changes of its batch, and its change is proposed as the successor of exactly
//    that version. If the proposal fails, the rule runs again, possibly on a catalog that has its change after all.
// 3. A change is acknowledged only when a majority of the members has stored it as chosen. A request that times out after its change was
//    proposed has an unknown outcome.
// 4. A successful SyncAsync finds every change that was acknowledged before it began. It hears from a majority, and from half of the
//    members as witnesses: nodes that have forgotten no change. Answers from all members suffice too.
// 5. Without SyncAsync, a node's copy may be stale. The protocols that cannot bear that carry a version of the catalog in their calls.
// 6. Only a node that most others have met, or that imports older metadata, begins the first catalog. So nodes with new disks cannot begin
//    a second one on their own.

using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Identity;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Catalog;

/// <summary>
/// Changes the catalog, and keeps this node's copy up to date. Any grain may call it: the work runs in the turns of the ring grain.
/// Changes that wait together are decided together.
/// </summary>
internal sealed class ClusterCatalog(
    Peers peers, RingAgreement agreement, CatalogJournal journal, CatalogSync sync, RangeCompleteness completeness, Random random,
    OldPeers oldPeers, ILogger<ClusterCatalog> logger)
{
    private const int MaxBatch = 256;
    private const int PausesAfterFailure = 15;
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(50);

    private readonly string _newIdentity = $"{random.NextInt64():x16}";
    private readonly List<Request> _queue = [];
    private readonly TaskCompletionSource _attached = new();
    private Turns _turns = null!;
    private Task _deciding = Task.CompletedTask;
    private Task _confirming = Task.CompletedTask;

    public static RequestError NotKnown { get; } = new(
        KvErrorCode.QuorumNotMet,
        "This node has no catalog yet. Its store is new, damaged or just upgraded, or a founder of a new cluster has yet to start.");

    public static RequestError InDoubt { get; } =
        new(KvErrorCode.QuorumNotMet, "No majority of the nodes confirmed the change in time. It may still take effect.")
        {
            Outcome = FailureOutcome.Unknown,
        };

    /// <summary>The node's first attempt to catch up.</summary>
    public Task Starting { get; private set; } = Task.CompletedTask;

    public CatalogDoubt Doubt => sync.Doubt;

    private DateTimeOffset Now => peers.Time.GetUtcNow();

    private bool IsNewCluster => agreement.State.Catalog is null && !peers.Catalog.AwaitsImport && oldPeers.Refusal is null;

    /// <summary>Called by the ring grain when it is activated.</summary>
    public void Attach()
    {
        _turns = new Turns();
        if (_attached.TrySetResult())
        {
            // At once: a witness that answers now may be gone when the first request comes.
            completeness.Lapsed += BeginConfirming;
            Doubt.Raised += BeginConfirming;
        }

        Starting = JoinAsync();
    }

    public async Task<T> InTurnAsync<T>(Func<Task<T>> work)
    {
        await _attached.Task;
        return await _turns.RunAsync(work);
    }

    /// <summary>Fetches all changes that were acknowledged before the call, if a majority answers.</summary>
    public async Task<CatalogReach> SyncAsync(DateTimeOffset deadline, bool waitsForAll = false) =>
        await AwaitCopyAsync(deadline) ? await InTurnAsync(() => sync.RunAsync(deadline, waitsForAll)) : new(NotKnown, []);

    /// <summary>Tries to end a doubt about the catalog. Callers share their exchanges with the other nodes.</summary>
    public async ValueTask ConfirmAsync(DateTimeOffset deadline)
    {
        if (!Doubt.IsInDoubt || !peers.Catalog.Known.IsCompleted) return;
        var confirming = InTurnAsync(async () =>
        {
            // An exchange that is under way may have begun before the doubt, or before a witness came back.
            await _confirming;
            if (Doubt.IsInDoubt && _confirming.IsCompleted) _confirming = TryConfirmAsync();
            await _confirming;
            return true;
        });
        await Waits.EndsWithinAsync(confirming, Waits.Half(peers, deadline), peers.Time);
    }

    /// <summary>Runs a rule on the newest catalog. After success, its change is in force on all nodes that answer.</summary>
    public async Task<RequestError?> ChangeAsync(Func<CatalogState, Ruling> rule, DateTimeOffset deadline) => await AwaitCopyAsync(deadline)
        ? await DecideAsync(state => peers.Catalog.AwaitsImport ? NotKnown.NotDone() : rule(state), deadline)
        : NotKnown.NotDone();

    /// <summary>The same without waiting for the import of older metadata, which itself uses this method.</summary>
    public Task<RequestError?> DecideAsync(Func<CatalogState, Ruling> rule, DateTimeOffset deadline) => InTurnAsync(async () =>
    {
        var request = new Request(rule, deadline);
        _queue.Add(request);
        if (_deciding.IsCompleted) _deciding = DrainAsync();
        if (await Waits.EndsWithinAsync(request.Task, deadline - Now, peers.Time)) return await request.Task;
        _queue.Remove(request);
        var reason = completeness.IsRemembered
            ? "No majority of the nodes answered in time."
            : "A new node must first meet most of the other nodes.";
        return request.Failure(new(KvErrorCode.QuorumNotMet, reason));
    });

    /// <summary>Asks nodes to introduce themselves. Those that do not answer are left out.</summary>
    public Task<Dictionary<string, NodeIntroduction>> IntroductionsOfAsync(IEnumerable<string> nodes) => peers.AskAllAsync(
        nodes, static (IRingAgreementGrain node) => node.IntroduceAsync(), peers.Options.ReplicaTimeout,
        (node, exception) => logger.CatalogNotSynced(node, exception.Reason()));

    /// <summary>One attempt to catch up after a start. A node with a stored copy serves from it if nobody answers.</summary>
    public async Task JoinAsync()
    {
        var reach = await sync.RunAsync(Now + peers.Options.ReplicaTimeout, waitsForAll: !journal.WasWhole);
        var isCurrent = journal.State.Version >= agreement.State.CatalogVersion;
        if (peers.Catalog.State.Version > 0 ? journal.WasWhole || isCurrent : IsNewCluster && reach.HasMajority)
            peers.Catalog.SetKnown();
        BeginConfirming();
    }

    /// <summary>Fetches the changes that gossip tells of, and those that a node may have forgotten.</summary>
    public async Task FollowAsync()
    {
        await ConfirmAsync(Now + peers.Options.RequestTimeout);
        var members = peers.Members.Current.Members.Select(static member => member.Record);
        if (members.Any(each => each.Facts.CatalogVersion > journal.State.Version && peers.IsReachable(each.Node)))
            await sync.RunAsync(Now + peers.Options.ReplicaTimeout, waitsForAll: false);
    }

    /// <summary>Decides an empty change where one is needed: to begin a new cluster's catalog, or to get this node's vote back.</summary>
    public async Task MaintainAsync()
    {
        if (!IsNeeded() || await ChangeAsync(_ => new(IsNeeded() ? new() : null), Now + peers.Options.RequestTimeout) is null) return;
        // Hopeless attempts would keep overtaking the ring change that removes a missing member.
        for (var i = 0; i < PausesAfterFailure && !peers.Ring.Snapshot.Nodes.All(peers.IsReachable); i++)
            await Task.Delay(peers.Options.ReplicaTimeout, peers.Time);

        bool IsNeeded() => journal.State.Version == 0
            ? peers.IsFirstMember && completeness.IsRemembered
            : completeness.IsUnsure && completeness.MayHaveLostVotes;
    }

    private ValueTask<bool> AwaitCopyAsync(DateTimeOffset deadline) =>
        peers.Catalog.State.Version > 0 ? new(true) : Waits.EndsWithinAsync(peers.Catalog.Known, deadline - Now, peers.Time);

    private void BeginConfirming() => _ = ConfirmAsync(Now).AsTask();

    private async Task TryConfirmAsync()
    {
        if ((await sync.RunAsync(Now + peers.Options.ReplicaTimeout, waitsForAll: false)).Error is not null)
            await Task.Delay(Retry, peers.Time);
    }

    private async Task DrainAsync()
    {
        while (_queue.Count > 0)
        {
            var batch = _queue[..Math.Min(_queue.Count, MaxBatch)];
            try
            {
                if (!await TryDecideAsync(batch, batch.Max(static each => each.Deadline))) continue;
            }
            catch (Exception exception)
            {
                logger.CatalogWorkFailed(exception.Reason());
                foreach (var request in batch) request.TrySetException(exception);
            }

            _queue.RemoveAll(batch.Contains);
        }
    }

    /// <summary>False if the batch must be tried again.</summary>
    private async Task<bool> TryDecideAsync(List<Request> batch, DateTimeOffset deadline)
    {
        // New disks alone must not begin a second catalog. A node that most others have met would have heard of the first.
        var mayBegin = completeness.IsRemembered || peers.Catalog.AwaitsImport;
        if ((await sync.RunAsync(deadline, waitsForAll: journal.State.Version == 0)).Error is { } error)
        {
            foreach (var request in batch) request.SetResult(request.Failure(error));
            return true;
        }

        var founders = journal.State.Version == 0 && mayBegin ? await IntroductionsOfAsync(peers.Ring.Snapshot.Nodes) : [];
        var (state, changes) = (journal.State, new List<CatalogChange>());
        if (state.Version != agreement.State.CatalogVersion || (state.Version == 0 && !mayBegin))
        {
            await Task.Delay(Retry, peers.Time);
            return false;
        }

        batch.RemoveAll(request => !_queue.Contains(request));
        foreach (var request in batch)
        {
            (var change, request.Refusal) = request.Rule(state);
            if (change is null) continue;
            changes.Add(state.Level == 0 ? change.AsFirst(founders, peers.Options.AllowedLevel) : change);
            (state, request.IsProposed) = (state.Apply(changes[^1]), true);
        }

        var cluster = state.Version == 0 ? _newIdentity : state.Cluster;
        var next = agreement.State with { Catalog = new(cluster, state.Version, state.Version + 1, CatalogChange.Write(changes)) };
        if (changes.Count > 0 && !await agreement.ProposeAsync(next, deadline)) return false;
        _ = AnswerAsync(batch, deadline);
        return true;
    }

    /// <summary>A majority must know of the decision first, or a later read could miss it.</summary>
    private async Task AnswerAsync(List<Request> batch, DateTimeOffset deadline)
    {
        var reach = await sync.RunAsync(deadline, waitsForAll: true, journal.State.Version);
        foreach (var request in batch) request.SetResult(request.Refusal ?? (reach.Error is null ? null : InDoubt));
    }

    private sealed class Request(Func<CatalogState, Ruling> rule, DateTimeOffset deadline) : TaskCompletionSource<RequestError?>
    {
        public Func<CatalogState, Ruling> Rule => rule;

        public DateTimeOffset Deadline => deadline;

        public RequestError? Refusal { get; set; }

        public bool IsProposed { get; set; }

        public RequestError Failure(RequestError error) => IsProposed ? InDoubt : error.NotDone();
    }
}
