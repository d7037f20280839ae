using OrleansKv.Access;
using OrleansKv.Catalog;
using OrleansKv.Coordination;
using OrleansKv.Deletions;
using OrleansKv.Replication;
using OrleansKv.Ring;
using OrleansKv.Storage.States;
using OrleansKv.Telemetry;

namespace OrleansKv.Upgrade;

/// <summary>
/// Runs the metadata protocols of feature level 1, and shows their state to the rest of the node as a catalog of version 0.
/// </summary>
internal sealed class LevelOne(
    Peers peers, BucketCache cache, BucketObjects objects, BucketDecisions decisions, AccessObject access, AccessOptions options,
    CatalogJournal journal, RingJournal agreed, NodeStates states, ILogger<BucketLookup> logger)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(20);

    private readonly StateKeeper<BucketCacheState> _keeper =
        states.KeeperOf<BucketCacheState>("buckets", GrainId.Create("ring", peers.Node));
    private readonly Dictionary<string, (SiloAddress? Silo, ImmutableArray<Deletion> All, long ForgottenUpTo)> _told = [];
    private long? _readAt;
    private int _changing;

    public bool IsInUse => peers.Catalog.State.Level == FeatureLevel.Oldest;

    /// <summary>The catalog's first version ends all changes by these protocols. Its second one takes their state over.</summary>
    public bool IsSealed => journal.State.Version > 0;

    public bool IsAtRest => Volatile.Read(ref _changing) == 0 && cache.Reservations().IsEmpty;

    /// <summary>Whether the store has run at level 1, although its state does not say so any more.</summary>
    public bool WasDamaged => _keeper.WasDamaged;

    /// <summary>The node's catalog, with the deletions and links.</summary>
    public CatalogState State => peers.Catalog.State.Apply(new CatalogChange
    {
        Deletions = [.. peers.Deletions.All],
        ForgottenUpTo = peers.Deletions.ForgottenUpTo,
        Links = [.. peers.Replication.Links.Select(
            link => new LinkEntry(link, [.. peers.Replication.State.Checkpoints.Where(each => each.LinkId == link.Id)]))],
        Copies = [.. peers.Replication.State.Copies],
    });

    private DateTimeOffset Now => peers.Time.GetUtcNow();

    public async Task LoadAsync()
    {
        if (peers.Catalog.State.Level > 0) return;
        var stored = await _keeper.ReadAsync();
        cache.Join(stored);
        if (stored.IsAll) Begin();
    }

    /// <summary>For the turns of the ring grain.</summary>
    public void Begin()
    {
        // A node whose catalog is damaged must not go back to the access keys that it had before.
        if (peers.Catalog.State.Level > 0 || agreed.Record.Catalog?.Version >= CatalogImport.Version) return;
        peers.Catalog.Update(static state => state with { Level = FeatureLevel.Oldest }, []);
        if (options.Key is { } key) cache.Access.Join([key], Now);
        peers.Deletions.Dropped += bucket => cache.ForgetIfDropped(bucket);
        cache.Changed += Show;
        cache.Access.Changed += ShowKeys;
        foreach (var known in cache.ListWritten().Where(each => !cache.ForgetIfDropped(each.Bucket))) Show(known.Bucket);
        foreach (var reservation in cache.Reservations()) Show(reservation.Bucket);
        ShowKeys();
    }

    /// <summary>Stores what the node knows of buckets and access keys. For the turns of the ring grain.</summary>
    public Task<bool> KeepAsync() => _keeper.SaveAsync(cache.Join);

    /// <summary>One attempt to catch up after a start.</summary>
    public async Task JoinAsync()
    {
        await LearnAllAsync();
        if ((cache.IsAll && !cache.Access.IsOn) || await ReadKeysAsync() || cache.IsAll) peers.Catalog.SetKnown();
    }

    public async Task MaintainAsync()
    {
        var keepsDropped = _keeper.Stored!.Buckets.Any(each => cache.IsDropped(each.Bucket, new(each.Written)) && !each.Read().IsDropped);
        await Task.WhenAll(
            _keeper.HasFailed || keepsDropped ? KeepAsync() : Task.CompletedTask, LearnAllAsync(), decisions.FinishOldAsync(),
            _readAt is { } at && peers.Time.GetElapsedTime(at) < peers.Options.BucketRefreshInterval ? Task.CompletedTask : ReadKeysAsync(),
            SpreadDeletionsAsync());
    }

    /// <summary>Runs a change by the protocols of the cluster's level. It waits while the level is not known, or rises.</summary>
    public async Task<T> RunAsync<T>(Func<Task<T>> old, Func<Task<T>> current, Func<RequestError, T> refuse, DateTimeOffset deadline)
    {
        for (var isRising = false; Now + Poll < deadline; await Task.Delay(Poll, peers.Time))
        {
            if (!IsInUse && peers.Catalog.Known.IsCompleted && journal.State.Level != FeatureLevel.Oldest) return await current();
            Interlocked.Increment(ref _changing);
            try
            {
                if (!IsInUse || IsSealed || isRising) continue;
                // A node that was cut off may have missed the import, which would lack its change.
                var nodes = await peers.AskAllAsync(
                    peers.MembersAndSpares, static (IRingAgreementGrain node) => node.IntroduceAsync(), Waits.Half(peers, deadline) / 2);
                if (nodes.FirstOrDefault(static each => each.Value.SupportedLevel == 0).Key is { } tooOld) return refuse(TooOld(tooOld));
                isRising = nodes.Values.Any(static node => node.HasCatalog);
                if (!isRising && nodes.Count > 0) return await old();
            }
            finally
            {
                Interlocked.Decrement(ref _changing);
            }
        }

        var reason = IsInUse ? "The cluster's feature level is rising. Try again." : "The node has not got the catalog in time.";
        return refuse(new RequestError(KvErrorCode.QuorumNotMet, reason).NotDone());
    }

    /// <summary>Carries out a change of access keys, deletions or links.</summary>
    public async Task<RequestError?> CommitAsync(Ruling ruling, DateTimeOffset deadline)
    {
        if (ruling.Change is not { } change) return ruling.Refusal;
        if (change.Keys is [var key]) return await access.ChangeAsync(key, deadline);
        // The request began before this node heard that the cluster is at level 1.
        if (change is { Buckets: [_, ..], Deletions: [] }) return BucketLookup.NotKnown;
        // First, so that stores and backups never lack the record that makes a dropped bucket linearizable.
        foreach (var left in change.Buckets.Where(static each => each.Properties is not null))
            if (await objects.ResetAsync(left.Name, left.Properties!, new(left.Written), deadline) is not null)
                return ClusterCatalog.InDoubt;
        var news = new ReplicationState
        {
            Links = [.. change.Links.Select(static each => each.Link)],
            Checkpoints = [.. change.Links.SelectMany(static each => each.Starts)],
            Copies = [.. change.Copies],
        };
        // A proposer of the last release would go on writing to a read-only copy.
        var claims = change.Copies.Any(each => each.LinkId is not null && each.LinkId != peers.Replication.CopyOf(each.Bucket)?.LinkId);
        var nodes = peers.Ring.Snapshot.Nodes.ToList();
        if (claims && nodes.Find(node => !peers.IsReachable(node)) is { } away)
            return new RequestError(KvErrorCode.QuorumNotMet, $"At feature level 1 this needs all nodes, and {away} is down.").NotDone();
        var stored = change is { Links: [], Copies: [] }
            ? await TellAsync(
                peers.MembersAndSpares, (ISweepGrain node) => node.SyncAsync([.. change.Deletions], change.ForgottenUpTo, null))
            : await TellAsync(peers.MembersAndSpares, (IReplicatorGrain node) => node.SyncAsync(news));
        return nodes.Count(stored.Contains) > (claims ? nodes.Count - 1 : nodes.Count / 2) ? null : ClusterCatalog.InDoubt;
    }

    private static RequestError TooOld(string node) =>
        new RequestError(KvErrorCode.QuorumNotMet, $"Node {node} runs an earlier release than this one supports. Upgrade it.").NotDone();

    private void Show(string bucket) => peers.Catalog.Update(
        state => state.Version > 0 ? state : state.Apply(new CatalogChange { Buckets = [EntryOf(bucket)] }), [bucket]);

    private BucketEntry EntryOf(string bucket)
    {
        var (isReserved, known) = (cache.StateOf(bucket) == BucketState.Reserved, cache.FindWritten(bucket));
        return new(bucket, known?.Properties, known?.Written.Value ?? 0) { ReservedFor = isReserved ? BucketLookup.Linearizable : null };
    }

    private void ShowKeys() =>
        peers.Catalog.Update(state => state.Version > 0 ? state : state.Apply(new CatalogChange { Keys = [.. cache.Access.All] }), []);

    private async Task LearnAllAsync()
    {
        if (cache.IsAll || !await objects.LearnFromOthersAsync()) return;
        cache.IsAll = true;
        await KeepAsync();
    }

    private async Task<bool> ReadKeysAsync()
    {
        var (began, isWhole) = (peers.Time.GetTimestamp(), objects.IsWhole);
        var error = await access.ReadAsync(Now + peers.Options.ReplicaTimeout);
        if (error is null) _readAt = began;
        else if (isWhole && objects.IsWhole) logger.AccessNotRead(error.Detail);
        return error is null;
    }

    /// <summary>A restarted node is told all again: its disk may be new.</summary>
    private async Task SpreadDeletionsAsync()
    {
        var (all, upTo) = (peers.Deletions.All, peers.Deletions.ForgottenUpTo);
        if (all.IsEmpty && upTo == 0) return;
        var due = peers.Nodes.Names.Where(node => node != peers.Node && !peers.Nodes.IsSilent(node))
            .Select(node => (Node: node, News: (peers.Nodes.AddressOf(node), all, upTo)))
            .Where(each => !each.News.Equals(_told.GetValueOrDefault(each.Node))).ToDictionary();
        foreach (var node in await TellAsync(due.Keys, (ISweepGrain other) => other.SyncAsync(all, upTo, null))) _told[node] = due[node];
    }

    private async Task<ICollection<string>> TellAsync<TGrain, T>(IEnumerable<string> nodes, Func<TGrain, ValueTask<T>> tell)
        where TGrain : IGrainWithStringKey =>
        (await peers.AskAllAsync(
            nodes, tell, peers.Options.RequestTimeout / 4, (node, exception) => logger.CatalogNotSynced(node, exception.Reason()))).Keys;
}
