using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;
using OrleansKv.Coordination;
using OrleansKv.Pinning;
using OrleansKv.Reaping;
using OrleansKv.Ring;
using OrleansKv.Telemetry;
using OrleansKv.Versioning;

namespace OrleansKv.Deletions;

/// <summary>
/// Spreads deletions, sweeps this node's store for them, and forgets them in the end. Every node does all of this, so a deletion does not
/// depend on the node that took the call. Without deletions it sends one message to each silo that starts.
/// </summary>
[Reentrant, Pinned, GrainDirectory(PinnedPlacement.Directory), Immovable, KeepAlive]
internal sealed class SweepGrain(
    Peers peers, DeletionTable table, DeletionJournal journal, StoreSweep sweep, HybridLogicalClock clock, ReapingOptions reaping,
    ILogger<SweepGrain> logger) : Grain, ISweepGrain
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(16);

    private readonly Dictionary<string, Peer> _met = [];
    private readonly HashSet<string> _calling = [];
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
        return new SweepReport([.. sweeps], Math.Max(clock.Next().UnixMilliseconds, latest + 1), [.. journal.OldNodes]);
    }

    private async Task TickAsync()
    {
        StartSweep();
        foreach (var node in peers.Nodes.Names)
            if (node != peers.Node && !peers.Nodes.IsSilent(node) && _calling.Add(node)) _ = TellAsync(node);
        var finished = table.Unfinished.Where(each => peers.Ring.Snapshot.Nodes.All(node => HasSwept(node, each)));
        table.Learn([.. finished.Select(each => each with { FinishedAt = Now })]);
        DeletionMetrics.Unfinished.Record(table.Unfinished.Length, KvMetrics.Of(peers.Node));
        await ForgetAsync();
        await journal.SaveAsync();
    }

    private bool HasSwept(string node, Deletion deletion) => node == peers.Node
        ? journal.Durable.Swept.Contains(deletion.Id)
        : _met.TryGetValue(node, out var peer) && peer.Swept.Contains(deletion.Id);

    /// <summary>Tells a node each deletion until it has swept for it. A restarted node is told all again: its disk may be new.</summary>
    private async Task TellAsync(string node)
    {
        try
        {
            var (address, wait) = (peers.Nodes.AddressOf(node), peers.Options.RequestTimeout);
            if (!_met.TryGetValue(node, out var peer) || !Equals(peer.Address, address))
            {
                // Earlier releases answer this call too.
                var known = await GrainFactory.GetGrain<IRingGrain>(node).FindBucketAsync("").AsTask().WaitAsync(wait, peers.Time);
                journal.OldNodes = known.Deletions is null ? journal.OldNodes.Add(node) : journal.OldNodes.Remove(node);
                table.Learn(known.Deletions ?? []);
                _met[node] = peer = new Peer(address);
            }
            var (news, upTo) = (table.All.RemoveAll(each => peer.Swept.Contains(each.Id)), table.ForgottenUpTo);
            if (journal.OldNodes.Contains(node) || (news.IsEmpty && peer.ForgottenUpTo == upTo)) return;
            var report = await GrainFactory.GetGrain<ISweepGrain>(node).SyncAsync(news, upTo, null).AsTask().WaitAsync(wait, peers.Time);
            Learn(report);
            peer.Swept.UnionWith(report.Sweeps.Where(static each => each.Percent == 100).Select(static each => each.Deletion.Id));
            peer.Swept.IntersectWith(table.All.Select(static each => each.Id));
            peer.ForgottenUpTo = upTo;
        }
        catch (Exception exception)
        {
            logger.DeletionsNotSynced(node, exception.Reason());
        }
        finally
        {
            _calling.Remove(node);
        }
    }

    private void Learn(SweepReport report) => table.Learn([.. report.Sweeps.Select(static each => each.Deletion)]);

    /// <summary>Every node is asked first: one may know an earlier deletion that is not finished.</summary>
    private async Task ForgetAsync()
    {
        if (Forgettable() == 0 || !peers.Ring.Snapshot.Nodes.All(peers.IsReachable)) return;
        var nodes = peers.Ring.Snapshot.Nodes.ToList();
        var reports = await peers.AskAllAsync(
            nodes, static (ISweepGrain node) => node.SyncAsync([], 0, null), peers.Options.ReplicaTimeout,
            (node, exception) => logger.DeletionsNotSynced(node, exception.Reason()));
        foreach (var report in reports.Values) Learn(report);
        var isSweptAgain = reports.Values.SelectMany(static report => report.Sweeps)
            .Any(static each => each is { Deletion.FinishedAt: not null, Percent: < 100 });
        if (reports.Count == nodes.Count && !isSweptAgain) table.Learn([], Forgettable());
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
        try
        {
            swept = await sweep.RunAsync([.. Unswept], cancellationToken);
        }
        catch (Exception exception)
        {
            if (cancellationToken.IsCancellationRequested) return;
            logger.SweepFailed(exception.Reason());
        }
        foreach (var deletion in swept) logger.Swept(deletion.Id, deletion.Bucket);
        journal.Swept = journal.Swept.Union(swept.Select(static each => each.Id));
        if (swept.Count == 0) await Task.Delay(_pause, peers.Time, cancellationToken).ConfigureAwait(Turns.InTurn);
        _pause = swept.Count > 0 ? Interval : _pause < LongestPause ? 2 * _pause : _pause;
        _sweeper!.Dispose();
        _sweeper = null;
    }

    /// <summary>What one silo has confirmed.</summary>
    private sealed record Peer(SiloAddress? Address)
    {
        public HashSet<string> Swept { get; } = [];

        public long ForgottenUpTo { get; set; }
    }
}
