using OrleansKv.Pacing;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.AntiEntropy;

/// <summary>
/// One exchange of a range, from the side that begins it. The roots are compared first. Where they differ, the two descend in turn: each sends its hashes of the
/// children of what differed last, so that two round trips lead to the leaves. Then the keys of differing leaves are listed with their
/// digests, and of those keys alone version sets go to and fro, a bounded batch at a time: what the peer holds is joined with the own, and what it
/// lacks of the result goes back; or, where only pushes are wanted, nothing comes here. Nothing is remembered between steps but on this
/// side, every step may fail, and another exchange takes up what is left. The pace is told of bytes that were moved, and completes when
/// more may be.
/// </summary>
internal sealed class RangeExchange(
    ExchangeScope scope,
    IReplicaExchangeGrain own,
    IReplicaExchangeGrain peer,
    Func<string, ValueTask<ConflictPolicy?>> conflictOf,
    Func<long, Task> pace,
    AntiEntropyOptions options,
    TimeProvider time,
    ExchangeResult result,
    bool pushesOnly = false)
{
    /// <summary>What a stored version set costs whatever it holds, in bytes of the pace: else many small ones would not yield to clients.</summary>
    internal const long BytesPerKey = 8_192;

    /// <summary>From so many missing keys on, two nodes without clients use larger batches, and pay only for bytes.</summary>
    internal const int BulkKeys = 512;

    private bool _isOwnFull;
    private bool _isPeerFull;
    private long _ownTicket;
    private long _peerTicket;

    /// <summary>The clients of this node; null if it always counts as having some.</summary>
    public ForegroundLatency? Foreground { get; init; }

    /// <summary>Runs the exchange. What was done until then is in the result also when it fails.</summary>
    /// <exception cref="ExchangeFailedException">A replica refused a step.</exception>
    /// <exception cref="TimeoutException">A call was not answered in time.</exception>
    /// <exception cref="OperationCanceledException">The pace ended it.</exception>
    public async Task RunAsync()
    {
        var leaves = await FindDifferingLeavesAsync();
        while (!leaves.IsEmpty)
        {
            leaves = leaves[await RepairLeavesAsync(leaves)..];
        }

        // Only now, so that the keys which a full node holds are still repaired.
        if (_isOwnFull || _isPeerFull)
            throw new ExchangeFailedException($"{(_isOwnFull ? "this node" : "the peer")} has no memory left for new keys");
    }

    private async Task<ImmutableArray<int>> FindDifferingLeavesAsync()
    {
        var mine = Own(await WaitAsync(own.GetRootAsync(scope)));
        for (var level = 0; !mine.IsEmpty; level += 2)
        {
            var call = peer.CompareAsync(scope, level, mine);
            var compared = await AskAsync(ExchangeSize.Of(mine.Length), call, static reply => ExchangeSize.Of(reply.Hashes.Length));
            var theirs = Checked(compared, out _peerTicket);
            if (theirs.IsEmpty) return [];
            mine = Own(await WaitAsync(own.CompareAsync(scope, level + 1, theirs)));
            if (level + 1 == MerkleTree.LeafLevel) return [.. mine.Select(static leaf => leaf.Index)];
        }

        return [];

        // What the own replica holds nothing of there is nothing to push of: a fallback has few keys of a range.
        ImmutableArray<TreeHash> Own(TreeReply reply) => [.. Checked(reply, out _ownTicket).Where(node => !pushesOnly || node.Hash != 0)];
    }

    /// <summary>Repairs as many leaves as one list has room for, and returns how many they were.</summary>
    private async Task<int> RepairLeavesAsync(ImmutableArray<int> leaves)
    {
        var mine = await WaitAsync(own.ListLeavesAsync(scope, leaves, options.MaxListedKeys));
        Check(mine.Status);
        leaves = leaves[..mine.Leaves];
        var call = peer.ListLeavesAsync(scope, leaves, options.MaxListedKeys);
        var theirs = await AskAsync(ExchangeSize.Of(leaves.Length, sizeof(int)), call, static reply => ExchangeSize.Of(reply.Keys.Length));
        Check(theirs.Status);
        var isListed = leaves[..theirs.Leaves].ToHashSet();
        var ownKeys = mine.Keys.Where(key => isListed.Contains(MerkleTree.LeafOf(key.Key))).ToHashSet();
        ImmutableArray<ulong> wanted =
            pushesOnly ? [] : [.. theirs.Keys.Where(key => !ownKeys.Contains(key)).Select(static key => key.Key)];
        ownKeys.ExceptWith(theirs.Keys);
        var inBoth = ownKeys.Select(static key => key.Key).Intersect(wanted).ToHashSet();
        ImmutableArray<ulong> ownAlone = [.. ownKeys.Select(static key => key.Key).Where(key => !inBoth.Contains(key))];
        result.Differing += wanted.Length + ownAlone.Length;
        await PullAsync(_isOwnFull ? [.. wanted.Where(inBoth.Contains)] : wanted, inBoth);
        await PushAsync(_isPeerFull ? [] : ownAlone, []);
        return theirs.Leaves;
    }

    /// <summary>Brings what the peer holds of keys, and pushes back what it lacks of the join, of keys that both have.</summary>
    private async Task PullAsync(ImmutableArray<ulong> keys, HashSet<ulong> inBoth)
    {
        var (isBulk, isFast) = (keys.Length >= BulkKeys, false);
        while (!keys.IsEmpty)
        {
            var asked = keys[..Math.Min(keys.Length, Math.Max(options.MaxBatchKeys, isFast ? BulkKeys : 0))];
            var reply = await AskAsync(
                ExchangeSize.Of(asked.Length, sizeof(ulong)), peer.FetchAsync(asked, options.MaxBatchBytes),
                static reply => ExchangeSize.Of(0) + reply.Versions.Sum(static held => ExchangeSize.Of(held.Key, held.Set)));
            Check(reply.Status);
            isFast = isBulk && reply.IsIdle && Foreground is { HasClients: false };
            if (!reply.Versions.IsEmpty)
            {
                var stored = await WaitAsync(own.RepairAsync(await CommandsAsync(reply.Versions, _ownTicket)));
                result.Pulled += stored.Stored;
                _isOwnFull |= IsFull(stored, "the own replica");
                if (!isFast) await pace(reply.Versions.Length * BytesPerKey);
            }

            var handled = asked[..reply.Handled];
            await PushAsync([.. handled.Where(inBoth.Contains)], reply.Versions);
            keys = keys[handled.Length..];
            if (_isOwnFull) keys = keys.RemoveAll(key => !inBoth.Contains(key));
        }
    }

    /// <summary>Sends what the own replica holds of keys, without what the peer is known to have.</summary>
    private async Task PushAsync(ImmutableArray<ulong> keys, ImmutableArray<KeyVersions> known)
    {
        var held = known.ToDictionary(static versions => versions.Key, static versions => versions.Set);
        while (!keys.IsEmpty)
        {
            var reply = await WaitAsync(own.FetchAsync(keys[..Math.Min(keys.Length, options.MaxBatchKeys)], options.MaxBatchBytes));
            Check(reply.Status);
            keys = keys[reply.Handled..];
            var lacking = reply.Versions.Where(versions => !held.TryGetValue(versions.Key, out var set) || !VersionSets.AreEqual(set, versions.Set));
            var commands = await CommandsAsync([.. lacking], _peerTicket);
            if (commands.IsEmpty) continue;
            var size = ExchangeSize.Of(0) + commands.Sum(static command => ExchangeSize.Of(command.Key, command.Set));
            var stored = await AskAsync(size, peer.RepairAsync(commands), static _ => ExchangeSize.Of(0));
            result.Pushed += stored.Stored;
            _isPeerFull |= IsFull(stored, "the peer");
            await pace(commands.Length * BytesPerKey);
            if (stored.Refusal == WriteStatus.MemoryFull) return;
        }
    }

    private async ValueTask<ImmutableArray<MergeCommand>> CommandsAsync(ImmutableArray<KeyVersions> versions, long ticket)
    {
        var commands = ImmutableArray.CreateBuilder<MergeCommand>(versions.Length);
        foreach (var (key, set) in versions)
        {
            var conflict = await conflictOf(key.Bucket) ?? throw new ExchangeFailedException("the properties of a bucket cannot be read");
            commands.Add(new MergeCommand(key, set, conflict, scope.RingVersion) { RepairTicket = ticket });
        }

        return commands.MoveToImmutable();
    }

    /// <summary>Calls the peer: counts both messages, and waits as the pace demands.</summary>
    private async Task<T> AskAsync<T>(long size, ValueTask<T> call, Func<T, long> sizeOf)
    {
        result.Messages++;
        result.Bytes += size;
        var reply = await WaitAsync(call);
        result.Messages++;
        var answered = sizeOf(reply);
        result.Bytes += answered;
        await pace(size + answered);
        return reply;
    }

    private Task<T> WaitAsync<T>(ValueTask<T> call) => call.AsTask().WaitAsync(options.CallTimeout, time);

    private ImmutableArray<TreeHash> Checked(TreeReply reply, out long ticket)
    {
        ticket = reply.RepairTicket;
        Check(reply.Status);
        result.WidestBucket = Math.Max(result.WidestBucket, reply.WidestBucket);
        return reply.Hashes;
    }

    private static void Check(ExchangeStatus status)
    {
        if (status == ExchangeStatus.Ok) return;
        throw new ExchangeFailedException(status switch
        {
            ExchangeStatus.StaleRing => "the replicas do not go by the same ring",
            ExchangeStatus.BucketUnknown => "a replica does not know the properties of a bucket",
            _ => "a replica's store cannot be read",
        });
    }

    private static bool IsFull(RepairReply reply, string who) => reply.Refusal switch
    {
        WriteStatus.Stored => false,
        WriteStatus.MemoryFull => true,
        _ => throw new ExchangeFailedException($"{who} refused a version set: {reply.Refusal}"),
    };
}

/// <summary>What an exchange came to.</summary>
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
}

/// <summary>An exchange that could not be brought to its end. What it has repaired until then stays.</summary>
internal sealed class ExchangeFailedException(string message) : Exception(message);
