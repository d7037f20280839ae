using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Deletions;
using OrleansKv.Pinning;
using OrleansKv.Reaping;
using OrleansKv.Services.Transactions;

namespace OrleansKv.Services.Deletions;

/// <summary>
/// Sweeps this node's store for the catalog's deletions. It notes in the catalog when all nodes have done so, and forgets the deletions in
/// the end. Every node does all of this, so a deletion does not depend on the node that took the call. Its timer also drives the
/// <see cref="TransactionSweep"/>, the <see cref="PartitionSweep"/> and the <see cref="PageSweep"/>.
/// </summary>
internal sealed class SweepGrain(
    Peers peers, DeletionTable table, DeletionJournal journal, StoreSweep sweep, HybridLogicalClock clock, ReapingOptions reaping,
    ClusterCatalog catalog, TransactionSweep transactions, PartitionSweep partitions, PageSweep pages, ILogger<SweepGrain> logger)
    : PinnedGrain, ISweepGrain
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private static readonly Backoff Retry = new(Interval, TimeSpan.FromSeconds(16));

    private IGrainTimer? _sweeper;
    private TimeSpan _pause = Interval;

    private long Now => peers.Time.GetUtcNow().ToUnixTimeMilliseconds();

    private IEnumerable<Deletion> Unswept => table.All.Where(each => !journal.Swept.Contains(each.Id));

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (sweep.MustRepeat) journal.Swept = [];
        this.RegisterGrainTimer(TickAsync, new GrainTimerCreationOptions(TimeSpan.Zero, Interval) { Interleave = true });
        return Task.CompletedTask;
    }

    public ValueTask StartAsync() => ValueTask.CompletedTask;

    /// <exception cref="IOException">The store did not take the deletions.</exception>
    public async ValueTask<SweepReport> SyncAsync(ImmutableArray<Deletion> deletions, long forgottenUpTo, string? bucket)
    {
        table.Learn(deletions, forgottenUpTo);
        StartSweep();
        if (!await journal.SaveAsync()) throw new IOException("The store did not take the deletions.");
        var (asked, durable) = (deletions.Concat(Unswept).Select(static each => each.Id).ToHashSet(), journal.Durable);
        var sweeps = durable.Deletions.Where(each => each.FinishedAt is null || each.Bucket == bucket || asked.Contains(each.Id))
            .Select(each => new SweepProgress(each, durable.Swept.Contains(each.Id) ? 100 : sweep.PercentOf(each)));
        var latest = Math.Max(table.All is [.., var last] ? last.Cutoff : 0, table.ForgottenUpTo);
        return new SweepReport([.. sweeps], Math.Max(clock.Next().UnixMilliseconds, latest + 1));
    }

    private async Task TickAsync(CancellationToken cancellationToken)
    {
        transactions.BeginRound(cancellationToken);
        partitions.BeginRound(cancellationToken);
        pages.BeginRound(cancellationToken);
        StartSweep();
        DeletionMetrics.Unfinished.Record(table.Unfinished.Length, KvMetrics.Of(peers.Node));
        await journal.SaveAsync();
        if (await AdvanceAsync() is { } error) logger.DeletionsNotSynced(peers.Node, error.Detail);
    }

    /// <summary>Finishes or forgets deletions. Both need a report from every node, since one that has found damage sweeps again.</summary>
    private async Task<RequestError?> AdvanceAsync()
    {
        var own = table.Unfinished.RemoveAll(each => !journal.Swept.Contains(each.Id));
        if (own.IsEmpty && Forgettable() == 0) return null;
        var nodes = peers.Ring.Snapshot.Nodes.ToList();
        if (!nodes.TrueForAll(peers.IsReachable)) return null;
        var reports = await peers.AskAllAsync(
            nodes, (ISweepGrain node) => node.SyncAsync(own, 0, null), peers.Options.ReplicaTimeout,
            (node, exception) => logger.DeletionsNotSynced(node, exception.Reason()));
        if (reports.Count < nodes.Count) return null;
        var open = reports.Values.SelectMany(static report => report.Sweeps).Where(static each => each.Percent < 100)
            .Select(static each => each.Deletion).ToList();
        var swept = own.ExceptBy(open.Select(static each => each.Id), static each => each.Id).ToList();
        var (now, upTo, deadline) = (Now, Forgettable(), peers.Time.GetUtcNow() + peers.Options.RequestTimeout);
        if (swept.Count > 0) return await catalog.ChangeAsync(state => state.Finish(swept, now), deadline);
        return upTo == 0 || open.Exists(each => each.KnownSince() <= upTo)
            ? null
            : await catalog.ChangeAsync(state => state.Forget(upTo), deadline);
    }

    /// <summary>A finished deletion stays as long as a tombstone. In a crowded table it only outlasts the messages in flight.</summary>
    private long Forgettable()
    {
        var all = table.All;
        var kept = reaping.ConfirmedFor + (all.Length > DeletionTable.Capacity / 2 ? TimeSpan.Zero : reaping.Grace);
        var before = Now - (long)kept.TotalMilliseconds;
        return table.Forgettable(before, each => peers.Replication.Holds(each, peers.Time.GetUtcNow(), reaping.ConfirmedFor));
    }

    /// <summary>By a timer, whose token ends the sweep when the node stops.</summary>
    private void StartSweep()
    {
        if (_sweeper is not null || !Unswept.Any()) return;
        var once = new GrainTimerCreationOptions(TimeSpan.Zero, Timeout.InfiniteTimeSpan) { Interleave = true };
        _sweeper = this.RegisterGrainTimer(SweepAsync, once);
    }

    private async Task SweepAsync(CancellationToken cancellationToken)
    {
        List<Deletion> swept = [];
        if (await Fallible.FailureOfAsync(async () => swept = await sweep.RunAsync([.. Unswept], cancellationToken)) is { } reason)
        {
            if (cancellationToken.IsCancellationRequested) return;
            logger.SweepFailed(reason);
        }
        foreach (var deletion in swept) logger.Swept(deletion.Id, deletion.Bucket);
        journal.Swept = journal.Swept.Union(swept.Select(static each => each.Id));
        if (swept.Count == 0) await Task.Delay(_pause, peers.Time, cancellationToken).ConfigureAwait(Turns.InTurn);
        _pause = swept.Count > 0 ? Interval : Retry.After(_pause);
        _sweeper!.Dispose();
        _sweeper = null;
    }
}
