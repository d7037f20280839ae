// Anti-entropy (DeCandia et al., "Dynamo", section 4.7). In an exchange, two replicas of a key range compare their Merkle trees, and copy
// the keys that differ. These invariants hold:
//
// 1. An exchange only merges version sets. So it is safe to repeat and to run beside client writes.
// 2. Both replicas have the same version of the range, and compare only the buckets that both should hold.
// 3. Only the initiator keeps state. Any step may fail: what was stored stays, and the next exchange finds what still differs.
// 4. A replica refuses a batch of linearizable records if it has reaped registers since the batch was read, because the batch could bring
//    one back. The initiator then reads the batch again.
// 5. A key that is marked as damaged is in no tree. So the next exchange brings it back from a replica that has it.
// 6. A replica that has no room for new keys still has its present keys repaired. The exchange then fails, and so does not count as a
//    completed comparison.

using OrleansKv.Services.Indexes;
using OrleansKv.Services.Transfer;

namespace OrleansKv.Services.AntiEntropy;

/// <summary>
/// The initiator's side of one exchange. The two sides descend their trees in turn, each sending the children of the hashes that differed,
/// so two round trips reach the leaves. Then they list the digests in the differing leaves, and copy the differing keys in bounded batches.
/// The initiator pulls first, and pushes back what the peer lacks of the merged sets. A push-only exchange pulls nothing.
/// </summary>
internal sealed class RangeExchange(
    ExchangeScope scope,
    RecordChannel own,
    RecordChannel peer,
    Func<string, ValueTask<ConflictPolicy?>> conflictOf,
    TransferPace pace,
    Func<long, Task> bandwidth,
    AntiEntropyOptions options,
    TimeProvider time,
    ExchangeResult result,
    bool pushesOnly = false)
{
    /// <summary>How often in a row a batch is read again because its receiver has reaped keys meanwhile.</summary>
    internal const int MaxRereads = 8;

    private readonly Side _own = new(own, "this node");
    private readonly Side _peer = new(peer, "the peer");

    public CancellationToken Stopping { get; init; }

    /// <summary>Only these leaves are repaired.</summary>
    public (int First, int End) Leaves { get; init; } = (0, MerkleLevels.Leaves);

    /// <summary>Whether to leave the work to a peer that is about to fetch the whole range. Both would move the same records.</summary>
    public bool MayPostpone { get; init; }

    /// <summary>Runs the exchange. What was done until then is in the result also when it fails.</summary>
    /// <exception cref="ExchangeFailedException">A replica refused a step.</exception>
    /// <exception cref="TimeoutException">A call was not answered in time.</exception>
    /// <exception cref="OperationCanceledException">The pace ended it.</exception>
    public async Task RunAsync()
    {
        var leaves = (await FindDifferingLeavesAsync()).RemoveAll(leaf => leaf < Leaves.First || leaf >= Leaves.End);
        while (!leaves.IsEmpty)
        {
            leaves = leaves[await RepairLeavesAsync(leaves)..];
        }

        // Only now, so that the keys which a full node holds are still repaired.
        if (_own.IsFull || _peer.IsFull)
            throw new ExchangeFailedException($"{(_own.IsFull ? _own : _peer).Name} has no memory or disk space left for new keys");
    }

    private async Task<ImmutableArray<int>> FindDifferingLeavesAsync()
    {
        var mine = Own(await WaitAsync(own.Replica.GetRootAsync(scope)));
        for (var level = 0; !mine.IsEmpty; level += 2)
        {
            var call = peer.Replica.CompareAsync(scope, level, mine);
            var compared = await AskAsync(ExchangeSize.Of(mine.Length), call, static reply => ExchangeSize.Of(reply.Hashes.Length));
            var theirs = Checked(compared, _peer);
            result.IsPostponed = MayPostpone && compared.AwaitsCopy && !theirs.IsEmpty;
            if (theirs.IsEmpty || result.IsPostponed) return [];
            mine = Own(await WaitAsync(own.Replica.CompareAsync(scope, level + 1, theirs)));
            if (level + 1 == MerkleLevels.LeafLevel) return [.. mine.Select(static leaf => leaf.Index)];
        }

        return [];

        // A push-only exchange skips the subtrees that are empty here. A fallback has few keys of a range, so most are.
        ImmutableArray<TreeHash> Own(TreeReply reply) => [.. Checked(reply, _own).Where(node => !pushesOnly || node.Hash != 0)];
    }

    /// <summary>Repairs as many leaves as one list has room for, and returns how many they were.</summary>
    private async Task<int> RepairLeavesAsync(ImmutableArray<int> leaves)
    {
        var begun = pace.Now;
        var mine = await WaitAsync(own.Replica.ListLeavesAsync(scope, leaves, options.MaxListedKeys));
        Check(mine.Status);
        leaves = leaves[..mine.Leaves];
        var sums = new LeafParts(leaves).SumsIfLarge(mine.Keys);
        var call = peer.Replica.ListLeavesAsync(scope with { PartSums = sums }, leaves, options.MaxListedKeys);
        var asked = ExchangeSize.Of(leaves.Length, sizeof(int)) + (sums.AsSpan().Length * sizeof(ulong));
        var theirs = await AskAsync(asked, call, static reply => ExchangeSize.Of(reply.Keys.Length + reply.EqualParts.AsSpan().Length));
        Check(theirs.Status);
        var ownKeys = new LeafParts(leaves[..theirs.Leaves]).Differing(mine.Keys, theirs.EqualParts).ToHashSet();
        ImmutableArray<ulong> wanted =
            pushesOnly ? [] : [.. theirs.Keys.Where(key => !ownKeys.Contains(key)).Select(static key => key.Key)];
        ownKeys.ExceptWith(theirs.Keys);
        var inBoth = ownKeys.Select(static key => key.Key).Intersect(wanted).ToHashSet();
        ImmutableArray<ulong> ownAlone = [.. ownKeys.Select(static key => key.Key).Where(key => !inBoth.Contains(key))];
        result.Differing += wanted.Length + ownAlone.Length;
        await pace.RestAsync(begun, Stopping);
        await CopyAsync(_peer, _own, wanted, inBoth, []);
        await CopyAsync(_own, _peer, ownAlone, inBoth, []);
        return theirs.Leaves;
    }

    /// <summary>Copies keys slice by slice. Of pulled keys that both sides hold, what the peer lacks of the join goes back.</summary>
    private async Task CopyAsync(Side from, Side to, ImmutableArray<ulong> keys, HashSet<ulong> inBoth, ImmutableArray<KeyVersions> known)
    {
        var held = known.ToDictionary(static record => record.Key, static record => record.Set);
        for (var rereads = 0; ;)
        {
            if (to.IsFull) keys = keys.RemoveAll(key => !inBoth.Contains(key));
            if (keys.IsEmpty) return;
            var ticket = to.Ticket;
            var (read, stored) = await CopySliceAsync(from, to, keys[..Math.Min(keys.Length, pace.SliceKeys)], held);
            if (stored.Refusal == WriteStatus.NeedsConsensus && rereads++ < MaxRereads)
            {
                // The batch may have a key that was reaped since. Only what is read after a new ticket is safe to store.
                Checked(await WaitAsync(to.Channel.Replica.GetRootAsync(scope)), to);
                if (to.Ticket != ticket) continue;
            }

            if (to == _own) result.Pulled += stored.Stored;
            else result.Pushed += stored.Stored;
            to.IsFull |= IsFull(stored, to.Name);
            if (to == _own && inBoth.Count > 0)
                await CopyAsync(_own, _peer, [.. keys.Take(read.Handled).Where(inBoth.Contains)], inBoth, read.Versions);
            (keys, rereads) = (keys[read.Handled..], 0);
        }
    }

    /// <summary>Reads a batch, stores what the receiver is not known to hold, and rests. No record waits during a rest.</summary>
    private async Task<(FetchReply Read, RepairReply Stored)> CopySliceAsync(
        Side from, Side to, ImmutableArray<ulong> keys, Dictionary<ObjectKey, VersionSet> held)
    {
        var begun = pace.Now;
        var read = await from.Channel.FetchAsync(keys, options.MaxBatchBytes, options.CallTimeout);
        Check(read.Status);
        var records = read.Versions.RemoveAll(each => held.TryGetValue(each.Key, out var set) && VersionSets.AreEqual(set, each.Set));
        var stored = records.IsEmpty
            ? new RepairReply(0, WriteStatus.Stored) { Cost = read.Cost }
            : await to.Channel.StoreAsync(await CommandsAsync(records, conflictOf, scope.RingVersion, to.Ticket), options.CallTimeout);
        to.Ticket = stored.RepairTicket ?? to.Ticket;
        await pace.RestAsync(begun, read.Handled, read.Cost, stored.Cost, Stopping);
        if (from == _peer || !records.IsEmpty)
        {
            var asked = ExchangeSize.Of(from == _peer ? keys.Length : 0, sizeof(ulong));
            await CountAsync(asked + ExchangeSize.Of(0) + records.Sum(static each => ExchangeSize.Of(each.Key, each.Set)));
        }

        return (read, stored);
    }

    public static async ValueTask<ImmutableArray<MergeCommand>> CommandsAsync(
        ImmutableArray<KeyVersions> versions, Func<string, ValueTask<ConflictPolicy?>> conflictOf, long ringVersion, long ticket)
    {
        var commands = ImmutableArray.CreateBuilder<MergeCommand>(versions.Length);
        foreach (var (key, set) in versions)
        {
            var conflict = await conflictOf(key.Bucket) ?? throw new ExchangeFailedException("the properties of a bucket cannot be read");
            commands.Add(new MergeCommand(key, set, conflict, ringVersion) { RepairTicket = ticket });
        }

        return commands.MoveToImmutable();
    }

    private async Task<T> AskAsync<T>(long size, ValueTask<T> call, Func<T, long> sizeOf)
    {
        var reply = await WaitAsync(call);
        await CountAsync(size + sizeOf(reply));
        return reply;
    }

    /// <summary>Counts a call to the peer and its answer, and waits as the bandwidth limit demands.</summary>
    private Task CountAsync(long bytes)
    {
        result.Messages += 2;
        result.Bytes += bytes;
        return bandwidth(bytes);
    }

    private Task<T> WaitAsync<T>(ValueTask<T> call) => call.AsTask().WaitAsync(options.CallTimeout, time);

    private ImmutableArray<TreeHash> Checked(TreeReply reply, Side side)
    {
        side.Ticket = reply.RepairTicket;
        Check(reply.Status);
        result.WidestBucket = Math.Max(result.WidestBucket, reply.WidestBucket);
        return reply.Hashes;
    }

    private void Check(ExchangeStatus status)
    {
        if (status == ExchangeStatus.Ok) return;
        result.WasUnprepared = status == ExchangeStatus.BucketUnknown;
        throw new ExchangeFailedException(status switch
        {
            ExchangeStatus.StaleRing => "the replicas do not go by the same ring",
            ExchangeStatus.BucketUnknown => "a replica does not know the properties of a bucket, or is still counting its keys",
            _ => "a replica's store cannot be read",
        });
    }

    private static bool IsFull(RepairReply reply, string who) => reply.Refusal switch
    {
        WriteStatus.Stored => false,
        WriteStatus.MemoryFull or WriteStatus.StoreFull => true,
        _ => throw new ExchangeFailedException($"{who} refused a version set: {reply.Refusal}"),
    };

    private sealed class Side(RecordChannel channel, string name)
    {
        public RecordChannel Channel => channel;

        public string Name => name;

        /// <summary>See <see cref="MergeCommand.RepairTicket"/>.</summary>
        public long Ticket { get; set; }

        public bool IsFull { get; set; }
    }
}

/// <summary>The outcome and the traffic of an exchange.</summary>
internal sealed class ExchangeResult
{
    /// <summary>Messages between the nodes, both directions together.</summary>
    public int Messages { get; set; }

    /// <summary>Their bytes, as <see cref="ExchangeSize"/> counts them.</summary>
    public long Bytes { get; set; }

    /// <summary>Keys of which the two replicas did not have the same.</summary>
    public long Differing { get; set; }

    /// <summary>Version sets that the peer sent and the own replica has stored.</summary>
    public long Pulled { get; set; }

    /// <summary>Version sets that went to the peer and that it has stored.</summary>
    public long Pushed { get; set; }

    /// <summary>The largest number of home replicas among the buckets of which either has keys in the range.</summary>
    public int WidestBucket { get; set; }

    /// <summary>True if nothing was repaired, because the peer fetches the range by itself.</summary>
    public bool IsPostponed { get; set; }

    /// <summary>True if it failed because a replica's tree was not ready, as is usual after the start of a large node.</summary>
    public bool WasUnprepared { get; set; }
}

/// <summary>An exchange has failed. The repairs that it made before remain.</summary>
internal sealed class ExchangeFailedException(string message) : Exception(message);
