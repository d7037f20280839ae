using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Pinning;
using OrleansKv.Replication;
using OrleansKv.Storage;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Replication;

/// <summary>
/// Spreads checkpoints, and runs this node's share of the linked buckets. Nodes may disagree on who runs one: two senders only repeat
/// work. Without links it sends nothing.
/// </summary>
internal sealed class ReplicatorGrain(
    Peers peers, ReplicationTable table, ReplicationJournal journal, ReplicationSync sync, INodeStore store,
    RangeCompleteness completeness, ILogger<ReplicatorGrain> logger) : PinnedGrain, IReplicatorGrain
{
    private const int TicksPerSave = 20;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<string, (SiloAddress? Address, ReplicationState Told)> _met = [];
    private readonly NamedJobs _calling = new();
    private readonly Dictionary<(string LinkId, string Bucket), IGrainTimer> _running = [];
    private Task _saving = Task.CompletedTask;
    private Task _confirming = Task.CompletedTask;
    private int _expired;
    private long _ticks;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        this.RegisterGrainTimer(TickAsync, new GrainTimerCreationOptions(TimeSpan.Zero, Interval) { Interleave = true });
        return Task.CompletedTask;
    }

    /// <summary>If the store is moved, its checkpoints must show that it has all that the targets have.</summary>
    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        table.State.Checkpoints.IsEmpty ? Task.CompletedTask : journal.SaveAsync().WaitAsync(cancellationToken);

    public ValueTask StartAsync() => ValueTask.CompletedTask;

    /// <exception cref="IOException">The store did not take the news.</exception>
    public async ValueTask<ReplicatorReport> SyncAsync(ReplicationState news)
    {
        table.Learn(news);
        if (news.AsksForChecks) sync.ChecksAskedAt = peers.Time.GetUtcNow();
        if (journal.IsSaveDue && !await journal.SaveAsync()) throw new IOException("The store did not take the links.");
        var isNew = (completeness.LostDisk != false || !peers.Ring.Snapshot.Contains(peers.Node)) && !sync.IsConfirmed;
        return new ReplicatorReport(table.State, sync.Clock, sync.Instance) { IsCopy = journal.IsCopy, IsNew = isNew };
    }

    public ValueTask AdvanceAsync(ImmutableArray<Checkpoint> checkpoints)
    {
        table.Learn(new() { Checkpoints = checkpoints });
        return ValueTask.CompletedTask;
    }

    public async ValueTask<ImmutableArray<ObjectKey>> FindHeldAsync(ImmutableArray<ObjectKey> keys)
    {
        var (ring, held) = (peers.Ring.Snapshot, ImmutableArray.CreateBuilder<ObjectKey>());
        var byRange = keys.ToLookup(peers.RangeOf);
        foreach (var range in await peers.ListOwnRangesAsync(store))
        {
            var replica = peers.Own(range);
            foreach (var key in byRange[range])
                if ((await replica.ReadDigestAsync(key, ring.VersionOf(range))).Status != ReadStatus.Missing) held.Add(key);
        }

        return held.ToImmutable();
    }

    public async ValueTask<bool> HasValuesAsync(string bucket)
    {
        foreach (var range in await peers.ListOwnRangesAsync(store))
            if (await (await peers.OpenOwnAsync(range)).HasValuesAsync(bucket)) return true;
        return false;
    }

    private Task TickAsync()
    {
        var (now, checkpoints) = (peers.Time.GetUtcNow(), table.State.Checkpoints);
        var isRound = ++_ticks % TicksPerSave == 0 && !checkpoints.IsEmpty;
        if (_saving.IsCompleted && (isRound || journal.IsSaveDue)) _saving = journal.SaveAsync();
        var lag = checkpoints.Select(each => ReplicationTable.LagOf(each, now)).DefaultIfEmpty().Max();
        ReplicationMetrics.Lag.Record(lag.TotalSeconds, KvMetrics.Of(peers.Node));
        // After a start, a link may have been paused or removed meanwhile.
        if (!sync.IsConfirmed && (journal.IsCopy || !table.IsEmpty) && _confirming.IsCompleted) _confirming = sync.RunAsync();
        if (table.IsEmpty && _running.Count == 0) return Task.CompletedTask;

        // Now and then one node is asked for all, in case this one cannot hear a sender.
        var others = peers.Nodes.Names.Where(node => node != peers.Node && peers.StandingOf(node) < Standing.Silent).ToList();
        var asked = isRound && others.Count > 0 ? others[(int)(_ticks / TicksPerSave % others.Count)] : null;
        foreach (var node in others)
            _ = _calling.RunAsync(node, () => TellAsync(node, isWhole: node == asked), reason => logger.LinksNotSynced(node, reason));

        var ring = peers.Ring.Snapshot.Nodes.Order(StringComparer.Ordinal).ToList();
        if (!sync.IsConfirmed) return Task.CompletedTask;
        var own = checkpoints.Where(each => SenderOf(each, ring) == peers.Node).ToList();
        foreach (var each in own) table.ShareMaxLag(each, peers.Node, now);
        Run([.. own.Where(each => table.FindActive(each, now) is not null).Select(static each => (each.LinkId, each.Bucket))]);
        var expired = own.Count(each => table.HasExpired(each, now));
        if (expired > _expired) logger.LinksExpired(expired);
        _expired = expired;
        return Task.CompletedTask;
    }

    private string? SenderOf(Checkpoint at, List<string> ring)
    {
        var first = (int)((KeyHash.Of(new ObjectKey(at.Bucket, at.LinkId)) + (ulong)at.Turn) % (ulong)ring.Count);
        return ring.Skip(first).Concat(ring).FirstOrDefault(node => node == peers.Node || peers.IsReachable(node));
    }

    /// <summary>By timers, whose tokens end the work when they are disposed of or the node stops.</summary>
    private void Run(List<(string LinkId, string Bucket)> wanted)
    {
        foreach (var ended in _running.Keys.Except(wanted).ToList())
            if (_running.Remove(ended, out var timer)) timer.Dispose();
        foreach (var (linkId, bucket) in wanted.Where(each => !_running.ContainsKey(each)))
        {
            var sender = ServiceProvider.GetRequiredService<BucketSender>();
            _running[(linkId, bucket)] = this.RegisterGrainTimer(
                token => sender.StepAsync(linkId, bucket, token),
                new GrainTimerCreationOptions(TimeSpan.Zero, BucketSender.Linger) { Interleave = true });
        }
    }

    /// <summary>A restarted node is told all again: its disk may be new.</summary>
    private async Task TellAsync(string node, bool isWhole)
    {
        var (address, state, wait) = (peers.Nodes.AddressOf(node), table.State, peers.Options.RequestTimeout);
        var other = GrainFactory.GetGrain<IReplicatorGrain>(node);
        if (isWhole || !_met.TryGetValue(node, out var met) || !Equals(met.Address, address)
            || met.Told.Links != state.Links || met.Told.Copies != state.Copies)
        {
            table.Learn((await other.SyncAsync(state).AsTask().WaitAsync(wait, peers.Time)).State);
        }
        else if (state.Checkpoints.RemoveAll(each => each.Node != peers.Node || met.Told.Checkpoints.Contains(each)) is [_, ..] news)
        {
            await other.AdvanceAsync(news).AsTask().WaitAsync(wait, peers.Time);
        }

        _met[node] = (address, state);
    }
}
