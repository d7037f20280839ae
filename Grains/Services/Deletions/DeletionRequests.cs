// A deletion of many keys is a range tombstone in the catalog: a bucket, a prefix and a cutoff. Versions in its scope with a timestamp up
// to the cutoff count as gone. SweepGrain removes them from each node's store. These invariants hold:
//
// 1. The cutoff is at least the clock of each node in a quorum: a majority of the nodes and, unless the bucket is eventual, a write quorum
//    of every range. Nothing is deleted if those clocks differ by more than MaxClockDrift.
// 2. A deletion is acknowledged only after it is in the catalog, and such a quorum has stored it. Once it may be in the catalog, a failure
//    has an unknown outcome.
// 3. Every node sweeps its own store, the keys that it holds for others included. So a deletion does not depend on the node that started
//    it.
// 4. A deletion is finished only after every node of the ring has durably recorded its sweep. A node whose store has lost records sweeps
//    again, also for finished deletions.
// 5. A finished deletion is forgotten only while all nodes answer, none must sweep for it, and no link still needs it. It stays at least
//    for ConfirmedFor, and for the grace period too unless the table is over half full.

using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Deletions;
using OrleansKv.Reaping;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Deletions;

/// <summary>Starts a deletion: reads the clocks of the nodes, and adds a range tombstone at the latest one to the catalog.</summary>
internal sealed partial class DeletionRequests(
    Peers peers, DeletionTable table, BucketLookup buckets, VersioningOptions versioning, ReapingOptions reaping, Random random,
    ClusterCatalog catalog, ILogger<DeletionRequests> logger)
{
    private static readonly RequestError TooFew = new(KvErrorCode.QuorumNotMet, "Too few nodes answered. Nothing was deleted.");

    private static readonly RequestError InDoubt =
        new(KvErrorCode.QuorumNotMet, "Too few nodes confirmed the deletion. It may still take effect: see the bucket's deletions.")
        {
            Outcome = FailureOutcome.Unknown,
        };

    /// <summary>A start has up to five steps.</summary>
    private TimeSpan StepTime => peers.Options.RequestTimeout / 5;

    private DateTimeOffset StepEnd => peers.Time.GetUtcNow() + StepTime;

    public ValueTask<DeletionsResult> StartAsync(string bucket, DeletionScope scope, string? prefix) =>
        CheckScope(scope, prefix) is { } invalid ? new(Refused(invalid)) : StartAsync(new Deletion("", bucket, scope, prefix, 0));

    /// <summary>Deletes a partition, or its keys below one.</summary>
    public ValueTask<DeletionsResult> TrimAsync(string bucket, string partition, string? to) =>
        StartAsync(new Deletion("", bucket, DeletionScope.Prefix, null, 0) { Partition = partition ?? "", To = to });

    public async ValueTask<DeletionsResult> ListAsync(string bucket)
    {
        if (RequestRules.CheckBucket(bucket) is { } invalid) return Refused(invalid);
        var reports = await SyncAsync(peers.Ring.Snapshot.Nodes, [], bucket);
        return new(null, [.. table.All.Where(each => each.Bucket == bucket).Select(each => StatusOf(each, reports))]);
    }

    /// <remarks><paramref name="wanted"/>: it has no id and no cutoff yet, and for a partition no prefix.</remarks>
    private async ValueTask<DeletionsResult> StartAsync(Deletion wanted)
    {
        var (bucket, scope) = (wanted.Bucket, wanted.Scope);
        if (RequestRules.CheckBucket(bucket) is { } invalid) return Refused(invalid);
        var deadline = peers.Time.GetUtcNow() + (4 * StepTime);
        await catalog.SyncAsync(StepEnd);
        if (peers.Replication.CopyOf(bucket)?.LinkId is not null) return Refused(ReplicationTable.ReadOnly);
        var (unknown, properties) = await buckets.FindDecidedAsync(bucket, StepEnd);
        if (properties is null) return Refused(unknown!);
        if (wanted.Partition is { } partition)
        {
            if (properties.PartitionBy is not { } separator) return Refused(RequestRules.Invalid(RequestRules.NoPartitions));
            if (RequestRules.CheckPartition(partition, separator, wanted.To) is { } badName) return Refused(badName);
            wanted = wanted with { Prefix = partition + separator };
        }

        var clocks = await SyncAsync(peers.MembersAndSpares, [], bucket: null);
        if ((AreEnough(clocks, bucket, properties) ? Check(clocks) : TooFew) is { } refusal) return Refused(refusal);

        var written = scope == DeletionScope.Bucket ? peers.Catalog.FindWritten(bucket)?.Written.UnixMilliseconds : null;
        var cutoff = Math.Max(clocks.Values.Max(static report => report.Clock), written ?? 0);
        var deletion = wanted with { Id = $"{random.NextInt64():x16}", Cutoff = cutoff };
        if (await catalog.ChangeAsync(state => state.Delete([deletion], DeletionTable.Capacity), deadline) is { } error)
            return error.Outcome == FailureOutcome.Unknown ? new(InDoubt, []) : Refused(error);
        logger.DeletionStarted(deletion.Id, bucket, scope);
        DeletionMetrics.Started.Add(1, EnumText.Of(scope));
        var stored = await SyncAsync(clocks.Keys, [deletion], bucket: null);
        if (!AreEnough(stored, bucket, properties)) return new(InDoubt, []);
        // An absent node's writes are judged by its clock, and its increments in whole seconds. Later ones must be past the cutoff.
        if (!peers.Ring.Snapshot.Nodes.All(stored.ContainsKey))
            await Task.Delay(TimeSpan.FromMilliseconds(properties.Type is null ? 1 : 1_000 - (cutoff % 1_000)), peers.Time);
        return new(null, [StatusOf(deletion, stored)]);
    }

    private static DeletionsResult Refused(RequestError error) => new(error.NotDone(), []);

    private static RequestError? CheckScope(DeletionScope scope, string? prefix) => (scope, prefix) switch
    {
        (DeletionScope.Prefix, null or "") => RequestRules.Invalid("The prefix is empty. To delete all keys, empty the bucket."),
        (DeletionScope.Prefix, _) => RequestRules.CheckLength(prefix, "prefix"),
        (DeletionScope.Keys or DeletionScope.Bucket, null) => null,
        _ => RequestRules.Invalid("Only the scope 'prefix' takes a prefix."),
    };

    private RequestError? Check(Dictionary<string, SweepReport> reports)
    {
        var (slow, fast) = (reports.MinBy(static each => each.Value.Clock), reports.MaxBy(static each => each.Value.Clock));
        return fast.Value.Clock - slow.Value.Clock <= versioning.MaxClockDrift.TotalMilliseconds ? null : new RequestError(
            KvErrorCode.QuorumNotMet, $"The clock of node {fast.Key} is more than MaxClockDrift ahead of {slow.Key}. Nothing was deleted.");
    }

    /// <summary>A majority. Unless the bucket is eventual, also a write quorum of every range, so that each read meets one.</summary>
    private bool AreEnough(Dictionary<string, SweepReport> reports, string name, BucketProperties bucket)
    {
        var ring = peers.Ring.Snapshot;
        if (2 * ring.Nodes.Count(reports.ContainsKey) <= ring.Nodes.Count()) return false;
        return bucket.Consistency == Consistency.Eventual || Enumerable.Range(0, ring.KeyRanges).Select(ring.LayoutOf)
            .All(layout => HasQuorum(layout, bucket) && HasQuorum(layout, layout.OtherSide(name, bucket)));

        bool HasQuorum(RangeLayout layout, BucketProperties by) =>
            layout.WriteHomes(by.N).Count(node => !reports.ContainsKey(node)) <= by.N - QuorumArithmetic.Resolve(by.W, by.N);
    }

    private DeletionStatus StatusOf(Deletion deletion, Dictionary<string, SweepReport> reports)
    {
        var nodes = peers.Ring.Snapshot.Nodes.Where(_ => deletion.FinishedAt is null).Order(StringComparer.Ordinal).ToList();
        var percents = nodes.Where(reports.ContainsKey).ToDictionary(
            static node => node, node => reports[node].Sweeps.FirstOrDefault(each => each.Deletion.Id == deletion.Id)?.Percent ?? 0);
        var pending = nodes.FindAll(node => percents.GetValueOrDefault(node) < 100);
        var percent = pending.Count == 0 ? 100 : (int)percents.Values.DefaultIfEmpty().Average();
        var state = pending.Count == 0 ? DeletionState.Done : percent == 100 ? DeletionState.Waiting : DeletionState.Running;
        var cutoff = DateTimeOffset.FromUnixTimeMilliseconds(deletion.Cutoff);
        return new DeletionStatus(deletion.Id, deletion.Scope, deletion.Prefix, cutoff, state, percent, [.. pending]) { To = deletion.To };
    }

    private async Task<Dictionary<string, SweepReport>> SyncAsync(IEnumerable<string> nodes, ImmutableArray<Deletion> news, string? bucket)
    {
        var reports = await peers.AskAllAsync(
            nodes, (ISweepGrain node) => node.SyncAsync(news, 0, bucket), StepTime,
            (node, exception) => logger.DeletionsNotSynced(node, exception.Reason()));
        table.Learn([.. reports.Values.SelectMany(static report => report.Sweeps).Select(static each => each.Deletion)]);
        return reports;
    }
}
