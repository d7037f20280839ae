using System.Globalization;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Coordination;
using OrleansKv.Storage;
using OrleansKv.Storage.States;
using OrleansKv.Telemetry;
using OrleansKv.Versioning;

namespace OrleansKv.Replication;

/// <summary>
/// Keeps the node's table in its store. It is read before the silo takes calls. A restore leaves a
/// node's own states out, so it brings no link.
/// </summary>
internal sealed class ReplicationJournal(
    NodeStates states, INodeStore store, ReplicationTable table, ILocalSiloDetails silo, IOptions<ClusterOptions> cluster)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private readonly StateKeeper<Kept> _keeper = states.KeeperOf<Kept>("replication", GrainId.Create("replicator", silo.Name));

    /// <summary>Checkpoints do not count: an old one only repeats work.</summary>
    public bool IsSaveDue => _keeper.Stored is not { } kept
        || kept.Origin != Origin || kept.State.Links != table.State.Links || kept.State.Copies != table.State.Copies;

    private string? Origin => store.Origin.Length == 0 ? null : $"{cluster.Value.ClusterId}/{store.Origin}";

    /// <summary>In a stage of its own, as the other journals are.</summary>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(ReplicationJournal), ServiceLifecycleStage.RuntimeServices - 3, _ => LoadAsync());

    /// <summary>False if the store did not take it. For the turns of the replicator grain.</summary>
    public Task<bool> SaveAsync() => _keeper.SaveAsync(_ => new Kept { State = table.State, Origin = Origin });

    /// <summary>Begins a new epoch, because a node of another cluster may have the same name and a copy of this store.</summary>
    public async Task RenewEpochAsync()
    {
        if (Origin is not null) (await store.OpenRangeAsync(NodeStates.FirstRange, CancellationToken.None)).Counter.Renew(store.Actor);
    }

    private async Task LoadAsync()
    {
        var kept = await _keeper.ReadAsync();
        // A store from an earlier release has kept no origin, so it may be a copy.
        var isCopy = kept.Origin != Origin && (await store.ListRangesAsync()).Count > 0;
        if (isCopy) await RenewEpochAsync();
        table.Learn(isCopy ? Restored(kept.State) : kept.State);
    }

    /// <summary>
    /// A cloned cluster must not send, and may lack what it had received. These entries lose to those of any node that is not a copy.
    /// </summary>
    private static ReplicationState Restored(ReplicationState state) => state with
    {
        Links = [.. state.Links.Select(static link => link.IsPaused || link.Target is null
            ? link
            : link with { Version = link.Version - 1, IsPaused = true, IsRestored = true })],
        Copies = [.. state.Copies.Select(static copy => copy with { Version = copy.Version - 1, Generation = $"{copy.Version:x}" })],
    };

    private sealed record Kept
    {
        public ReplicationState State { get; init; } = ReplicationState.Empty;

        public string? Origin { get; init; }
    }
}

/// <summary>Reads and changes the tables of all nodes that answer.</summary>
internal sealed class ReplicationSync(Peers peers, HybridLogicalClock clock, Random random, ILogger<ReplicatorGrain> logger)
{
    private readonly Random _random = new(random.Next());

    /// <summary>Tells this process from all others, whatever their names and disks are.</summary>
    public string Instance { get; } = IdOf(random);

    public DateTimeOffset Clock => clock.Next().Time;

    public string NewId()
    {
        lock (_random) return IdOf(_random);
    }

    /// <summary>It leaves room for a restored store's step back, and has random digits so that concurrent changes do not tie.</summary>
    public long VersionAfter(long? version)
    {
        lock (_random) return Math.Max((version ?? 0) + 2, Clock.UtcTicks) + _random.NextInt64(TimeSpan.TicksPerMillisecond);
    }

    /// <summary>Fails unless a majority of the ring has stored the news, or all of it if <paramref name="needsAll"/>.</summary>
    public async Task<Synced> RunAsync(ReplicationState? news = null, bool needsAll = false)
    {
        var reports = await AskAsync(node => node.SyncAsync(news ?? ReplicationState.Empty), peers.Options.RequestTimeout / 2);
        foreach (var report in reports.Values) peers.Replication.Learn(report.State);
        var absent = peers.Ring.Snapshot.Nodes.Except(reports.Keys).ToList();
        var error = absent.Count == 0 || (!needsAll && 2 * absent.Count < peers.Ring.Snapshot.Nodes.Count()) ? null : new RequestError(
            KvErrorCode.QuorumNotMet,
            $"This needs {(needsAll ? "all" : "most")} nodes. Down, or on an earlier release: {string.Join(", ", absent)}."
                + (news is null ? "" : " The change may still take effect."));
        return new Synced(error, reports.Values.Select(static each => each.Clock).Append(Clock).Max(), [.. reports.Values]);
    }

    public Task<Dictionary<string, T>> AskAsync<T>(Func<IReplicatorGrain, ValueTask<T>> ask, TimeSpan wait) =>
        peers.AskAllAsync(peers.MembersAndSpares, ask, wait, (node, exception) => logger.LinksNotSynced(node, exception.Reason()));

    private static string IdOf(Random random) => random.NextInt64().ToString("x16", CultureInfo.InvariantCulture);
}

/// <summary>The nodes' answers, and the latest of their clocks.</summary>
internal sealed record Synced(RequestError? Error, DateTimeOffset Clock, ImmutableArray<ReplicatorReport> Reports);
