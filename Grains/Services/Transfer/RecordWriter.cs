using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Transfer;

/// <summary>Where foreign records come from. That decides when they count as stored.</summary>
internal enum RecordOrigin
{
    /// <summary>A write quorum is enough, so that one slow replica does not make the link lag.</summary>
    Link,

    /// <summary>Every replica that is asked must store them, and may ask for a pause before the next call.</summary>
    Backup,
}

/// <summary>
/// Writes one batch of foreign records, which keep the versions that another cluster gave them. Plain records are merged into their home
/// replicas by the calls that repair uses, with hints for those that miss them. Registers go through their proposers. The first error
/// ends the batch, and the sender repeats all of it. Runs in the turns of one grain.
/// </summary>
/// <remarks><paramref name="timeout"/>: for each call to a replica or a proposer.</remarks>
internal sealed class RecordWriter(Peers peers, Registers registers, RecordOrigin origin, TimeSpan timeout)
{
    /// <summary>The pauses that replicas ask for must not make the request time out.</summary>
    private static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(3), RestsFor = TimeSpan.FromSeconds(20);

    private readonly long _began = peers.Time.GetTimestamp();
    private readonly RingSnapshot _ring = peers.Replicas.Ring;

    /// <summary>A restore takes smaller steps, because clients wait for each. A link must not lag, and its batches are small.</summary>
    private readonly (int Keys, int Registers) _atOnce = origin == RecordOrigin.Backup ? (512, 128) : (int.MaxValue, 256);

    public RequestError? Error { get; private set; }

    /// <summary>How many values of a backup lost to newer versions.</summary>
    public int Superseded { get; private set; }

    /// <summary>The home replicas that were down or sick, and so were left to hints.</summary>
    public SortedSet<string> Skipped { get; } = new(StringComparer.Ordinal);

    public Task MergeAsync(IEnumerable<(KeyVersions Record, BucketProperties Bucket)> records) =>
        Task.WhenAll(records.GroupBy(each => PlacementOf(each.Record.Key, each.Bucket), async (place, group) =>
        {
            var merges = group.Select(each => new MergeCommand(
                each.Record.Key, each.Record.Set, each.Bucket.Conflict, _ring.VersionOf(place.Range))
            {
                RepairTicket = origin == RecordOrigin.Backup ? RecordChannel.RestoreTicket : 0,
            });
            foreach (var some in merges.Chunk(_atOnce.Keys).TakeWhile(_ => Error is null)) await SpreadAsync(place, [.. some]);
        }));

    /// <summary>Runs operations that have a <see cref="RegisterOperation.Restored"/> state.</summary>
    public async Task ProposeAsync(IEnumerable<(ObjectKey Key, int N, RegisterOperation Operation)> proposals)
    {
        foreach (var some in proposals.Chunk(_atOnce.Registers).TakeWhile(_ => Error is null))
        {
            var deadline = peers.Time.GetUtcNow() + timeout;
            var results = await Task.WhenAll(some.Select(each => registers.RunAsync(each.Key, each.N, each.Operation, deadline)));
            foreach (var ((key, _, operation), result) in some.Zip(results))
            {
                // The bucket has just become a read-only copy. The restore's next attempt leaves it out.
                if (result.Error is { Code: KvErrorCode.ReadOnly } late) Error ??= late with { Code = KvErrorCode.QuorumNotMet };
                if (result.Error is { } error) Error ??= error with { Detail = $"The bucket '{key.Bucket}': {error.Detail}{WhoIsDown()}" };
                else if (origin == RecordOrigin.Backup && !PartitionNames.IsPage(key.Key) && IsSuperseded(operation.Restored!, result))
                    Superseded++;
            }
        }

        static bool IsSuperseded(Proposal record, RegisterResult result) =>
            record.Content.IsLive(result.At) && result.Answer!.Revision != RegisterNotes.Read(record.Notes).Revision;
    }

    private Placement PlacementOf(ObjectKey key, BucketProperties bucket)
    {
        var range = KeySpace.RangeOf(key, bucket.PartitionBy, _ring.KeyRanges);
        return new(range, QuorumOf(bucket), QuorumOf(_ring.LayoutOf(range).OtherSide(key.Bucket, bucket)));
    }

    private WriteQuorum QuorumOf(BucketProperties bucket)
    {
        var (n, w) = (bucket.N, QuorumArithmetic.Resolve(bucket.W, bucket.N));
        if (bucket.Consistency == Consistency.Strong) return new(n, w, IsSloppy: false);
        if (_ring.ReplicasOf(n) >= 3) return new(n, QuorumArithmetic.Majority(n), IsSloppy: false);
        // With fewer than three replicas, the loss of one leaves no majority. An eventual bucket then relies on hints, as its writes do.
        return new(n, origin == RecordOrigin.Link ? w : 0, IsSloppy: true);
    }

    private async Task SpreadAsync(Placement place, ImmutableArray<MergeCommand> merges)
    {
        var layout = _ring.LayoutOf(place.Range);
        var homes = layout.WriteHomes(place.Widest.N).ToList();
        var up = homes.FindAll(peers.IsReachable);
        // A sick replica would slow the batch down, so it gets hints if the others are enough. A link prefers it to a fallback.
        var healthy = up.FindAll(IsHealthy);
        var asked = (origin == RecordOrigin.Link ? HasQuorum(healthy) : AreEnough(healthy)) ? healthy : up;
        var (stored, failure, superseded) = (new List<string>(), (RequestError?)null, 0);
        if (AreEnough(asked))
        {
            Skipped.UnionWith(homes.Except(asked));
            var keeper = KeeperBeside(asked);
            var calls = Task.WhenAll(WithKeeper(asked).Select(node => SendAsync(node, node == keeper ? WithHints(asked) : merges)));
            if (origin == RecordOrigin.Link) await AwaitQuorumAsync(calls);
            else await calls;
        }

        Superseded += superseded;
        if (origin == RecordOrigin.Backup) Error ??= failure;
        if (stored.Count > 0 && HasQuorum(stored)) return;
        var need = $"The bucket '{CellNames.OwnerOf(merges[0].Key.Bucket)}' needs {place.Widest.W} of a key's {place.Widest.N} replicas.";
        Error ??= new(KvErrorCode.QuorumNotMet, $"{need}{(failure is null ? "" : $" {failure.Detail}")}{WhoIsDown()}");

        async Task AwaitQuorumAsync(Task calls)
        {
            await Waits.EndsWithinAsync(calls, peers.Options.ReplicaTimeout, peers.Time);
            if (!HasQuorum(stored)) await Task.WhenAll(up.Except(asked).Select(sick => SendAsync(sick, merges)).Append(calls));
            // The replicas that failed or are late need hints too.
            if (asked.Except(stored).Any() && KeeperBeside(stored) is { } keeper)
                await Waits.EndsWithinAsync(SendAsync(keeper, WithHints(stored)), peers.Options.ReplicaTimeout, peers.Time);
        }

        async Task SendAsync(string node, ImmutableArray<MergeCommand> commands)
        {
            var (error, lost) = await StoreAsync(place.Range, node, commands);
            (failure, superseded) = (failure ?? error, Math.Max(superseded, lost));
            if (error is null) stored.Add(node);
        }

        // The node that keeps hints for the other home replicas: a fallback, or else one of these nodes. Null if no hints are needed.
        string? KeeperBeside(List<string> nodes) =>
            homes.Except(nodes).Any() ? layout.PreferenceList.Except(homes).Where(IsHealthy).Concat(nodes).FirstOrDefault() : null;

        List<string> WithKeeper(List<string> nodes) => KeeperBeside(nodes) is { } keeper ? [.. nodes.Union([keeper])] : nodes;

        ImmutableArray<MergeCommand> WithHints(List<string> holders)
        {
            var standIn = new StandIn([.. homes.Except(holders)], place.Widest.N);
            return [.. merges.Select(merge => merge with { StandIn = standIn })];
        }

        bool AreEnough(List<string> nodes) => WithKeeper(nodes) is [_, ..] all && HasQuorum(all);

        bool HasQuorum(List<string> nodes) => nodes.Except(homes).Count() is var fallbacks
            && place.Own.IsMet(layout.ReadList, nodes, fallbacks) && place.Other.IsMet(layout.OtherWriteList ?? [], nodes, fallbacks);
    }

    private async Task<(RequestError? Error, int Superseded)> StoreAsync(int range, string node, ImmutableArray<MergeCommand> merges)
    {
        RequestError? error = null;
        var reply = await Fallible.TryAsync(
            () => peers.ChannelTo(range, node).StoreAsync(merges, timeout), reason => error = NotStored(reason));
        if (reply is null) return (error, 0);
        error = reply.Refusal switch
        {
            WriteStatus.Stored => null,
            WriteStatus.StoreFull => new RequestError(KvErrorCode.StoreFull, $"Node {node} has no disk space left."),
            WriteStatus.MemoryFull => new RequestError(KvErrorCode.StoreFull, $"Node {node} has no memory left for new keys."),
            WriteStatus.StoreOverloaded => new RequestError(KvErrorCode.Overloaded, $"Too much waits for the disk of node {node}."),
            var other => NotStored(other.ToString()),
        };
        if (reply.Cost is { Rest: { Ticks: > 0 } rest } && peers.Time.GetElapsedTime(_began) < RestsFor)
            await Task.Delay(rest < LongestRest ? rest : LongestRest, peers.Time);
        return (error, reply.Superseded);

        RequestError NotStored(string reason) => new(KvErrorCode.QuorumNotMet, $"Node {node} has not stored all: {reason.TrimEnd('.')}.");
    }

    private bool IsHealthy(string node) => peers.StandingOf(node) < Standing.Sick;

    private string WhoIsDown() => _ring.Nodes.Where(node => !peers.IsReachable(node)).ToList() is [_, ..] down
        ? $" These nodes are down: {string.Join(", ", down)}."
        : "";

    /// <summary>Keys with the same replicas and quorums. While their range moves, its other list needs a quorum too.</summary>
    private readonly record struct Placement(int Range, WriteQuorum Own, WriteQuorum Other)
    {
        public WriteQuorum Widest => Own.N >= Other.N ? Own : Other;
    }

    /// <summary>W of the first N nodes of a list. A sloppy quorum counts fallbacks too.</summary>
    private readonly record struct WriteQuorum(int N, int W, bool IsSloppy)
    {
        public bool IsMet(ImmutableArray<string> list, List<string> nodes, int fallbacks) =>
            list.Take(N).Count(nodes.Contains) + (IsSloppy ? fallbacks : 0) >= Math.Min(W, Math.Min(N, list.Length));
    }
}
