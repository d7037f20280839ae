using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Replication;

namespace OrleansKv.Services.Replication;

/// <summary>Fetches the newest links from the catalog, and their checkpoints from all nodes that answer.</summary>
internal sealed class ReplicationSync(
    Peers peers, ClusterCatalog catalog, ReplicationJournal journal, HybridLogicalClock clock, Random random,
    ILogger<ReplicatorGrain> logger)
{
    private readonly Random _random = new(random.Next());

    /// <summary>Tells this process from all others, whatever their names and disks are.</summary>
    public string Instance { get; } = IdOf(random);

    /// <summary>True once a majority has confirmed the links since the node started, and that the cluster is no fresh clone.</summary>
    public bool IsConfirmed { get; private set; }

    /// <summary>When this node's senders were last asked to check their targets. For the turns of the replicator grain.</summary>
    public DateTimeOffset ChecksAskedAt { get; set; }

    public DateTimeOffset Clock => clock.Next().Time;

    public string NewId()
    {
        lock (_random) return IdOf(_random);
    }

    /// <summary>It has random digits, so that a proposer can tell its own change from a concurrent one.</summary>
    public long VersionAfter(long? version)
    {
        lock (_random) return Math.Max((version ?? 0) + 2, Clock.UtcTicks) + _random.NextInt64(TimeSpan.TicksPerMillisecond);
    }

    public Task<RequestError?> ChangeAsync(Func<CatalogState, Ruling> rule) =>
        catalog.ChangeAsync(rule, peers.Time.GetUtcNow() + peers.Options.RequestTimeout);

    /// <summary>Stores changed copies. Each still has the version that it was read with.</summary>
    public Task<RequestError?> StoreAsync(params IEnumerable<BucketCopy> copies)
    {
        var next = copies.Select(copy => (copy.Version, copy with { Version = VersionAfter(copy.Version) })).ToList();
        return ChangeAsync(state => state.SetCopies(next));
    }

    /// <summary>Fails unless a majority of the ring answers.</summary>
    public async Task<Synced> RunAsync()
    {
        var wait = peers.Options.RequestTimeout / 2;
        var reach = await catalog.SyncAsync(peers.Time.GetUtcNow() + wait, waitsForAll: true);
        var reports = await AskAsync(static node => node.SyncAsync(ReplicationState.Empty), wait, reach.Nodes);
        foreach (var report in reports.Values) peers.Replication.Learn(report.State);
        var absent = peers.Ring.Snapshot.Nodes.Except(reports.Keys).ToList();
        var error = 2 * absent.Count >= peers.Ring.Snapshot.Nodes.Count()
            ? new RequestError(KvErrorCode.QuorumNotMet, $"This needs most nodes. No answer came from: {string.Join(", ", absent)}.")
            : IsConfirmed ? null : await ConfirmAsync(reports.Values);
        return new Synced(error, reports.Values.Select(static each => each.Clock).Append(Clock).Max(), [.. reports.Values]);
    }

    /// <summary>Fetches all acknowledged changes of the catalog. A majority knows each, so half the members are enough.</summary>
    public async Task<RequestError?> CatchUpAsync()
    {
        var (error, reached) = await catalog.SyncAsync(peers.Time.GetUtcNow() + peers.Options.RequestTimeout);
        var members = peers.Ring.Snapshot.Ring.Members;
        return 2 * members.Count(member => reached.Contains(member.Node)) >= members.Length ? null : error;
    }

    public Task AskForChecksAsync() => AskAsync(
        static node => node.SyncAsync(new() { AsksForChecks = true }), peers.Options.ReplicaTimeout,
        peers.Ring.Snapshot.Nodes.Where(peers.IsReachable));

    public Task<Dictionary<string, T>> AskAsync<T>(
        Func<IReplicatorGrain, ValueTask<T>> ask, TimeSpan wait, IEnumerable<string>? nodes = null) =>
        peers.AskAllAsync(nodes ?? peers.MembersAndSpares, ask, wait, (node, exception) => logger.LinksNotSynced(node, exception.Reason()));

    private static string IdOf(Random random) => $"{random.NextInt64():x16}";

    /// <summary>
    /// A cluster in which no node has its original store is a clone. It must not send, and it may lack what it had received.
    /// </summary>
    private async Task<RequestError?> ConfirmAsync(ICollection<ReplicatorReport> reports)
    {
        if (reports.Any(static node => node.IsCopy) && !peers.Replication.IsEmpty)
        {
            // Also where this changes nothing: another node may just have paused the links.
            var isClone = reports.All(static node => node.IsCopy || node.IsNew);
            if (await ChangeAsync(state => new(isClone && !IsConfirmed ? PauseOf(state) : null)) is { } error) return error;
        }

        (journal.IsCopy, IsConfirmed) = (false, true);
        return null;
    }

    private CatalogChange PauseOf(CatalogState state) => new()
    {
        Links = [.. state.Links.Values.Where(static each => !each.Link.IsRestored).Select(each =>
            each with { Link = each.Link with { Version = VersionAfter(each.Link.Version), IsPaused = true, IsRestored = true } })],
        Copies = [.. state.Copies.Values.Select(copy => copy with
        {
            Version = VersionAfter(copy.Version),
            Generation = NewId(),
            State = CopyState.MayBeAhead,
        })],
        Branch = NewId(),
    };
}

/// <summary>The nodes' answers, and the latest of their clocks.</summary>
internal sealed record Synced(RequestError? Error, DateTimeOffset Clock, ImmutableArray<ReplicatorReport> Reports);
