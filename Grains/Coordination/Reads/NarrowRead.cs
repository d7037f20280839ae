using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Reads;

/// <summary>
/// One read that asks as many home replicas as must answer and no more: this node's own, and those of the others that lately answered soonest. Where one of them is late, fails or has a damaged value, a
/// <see cref="QuorumRead"/> asks all; where they differ, one repairs what is stale, beside the answer. One read in so many asks all from the outset, and finds what the others do not see.
/// </summary>
internal sealed class NarrowRead(QuorumReader reader, DataTarget target)
{
    private readonly Peers _peers = reader.Peers;

    /// <summary>A read asks all replicas if its number, spread over 32 bits, is below this: one read in 32.</summary>
    private const uint AllBelow = 1u << 27;

    /// <summary>One read in 256, while <see cref="BusyFrom"/> requests or more are running: such a read costs more.</summary>
    private const uint AllBelowWhenBusy = 1u << 24;
    internal const int BusyFrom = 8;

    private readonly UInt128 _position = KeySpace.PositionOf(target.Key.Bucket, target.Key.Key);

    /// <summary>
    /// Returns what a quorum knows; null when all home replicas are to be asked. They are from the outset where one that would be asked has lately come back, or its latency is not known yet; and of large
    /// values, one for the value and the others for digests, where this node's own replica cannot tell the others what it holds.
    /// </summary>
    /// <param name="required">The replicas to ask; none if any quorum will do.</param>
    public async ValueTask<VersionSet?> RunAsync(ImmutableArray<ReplicaReference> required)
    {
        var needed = target.R;
        var turn = reader.NextRead();
        var allBelow = _peers.Links.RunningRequests >= BusyFrom ? AllBelowWhenBusy : AllBelow;
        // Spread by the golden ratio, so that it is not always the same keys of a client that reads some in turn.
        if (needed.IsLocal || turn * 2_654_435_769 < allBelow) return null;
        var table = _peers.Replicas;
        var range = KeySpace.RangeOf(_position, table.Ring.KeyRanges);
        var homes = table.HomeReplicas(range, target.Bucket.N);
        if (needed.Count >= homes.Length) return null;
        var asked = required.IsEmpty
            ? NearestReplicas.Choose(_peers, homes, needed.Count, turn)
            : NearestReplicas.Choose(_peers, required, required.Length, turn);
        var isLarge = reader.ValueSizes.Find(_position) >= _peers.Options.DigestReadFromBytes;
        if (PatienceWith(asked, table.MayMissWrites(target), isLarge) is not { } patience
            || patience >= Waits.Replica(_peers, target.Deadline)) return null;
        // What this node's own replica holds, the others need not read and send too. Two different sets may share a digest, if rarely, so that a
        // strict read does without.
        var known = target.IsSloppy && asked[0].Node == _peers.Node ? _peers.OwnReplicas.FindDigest(range, target.Key) : null;
        if (known is null && isLarge) return null;

        reader.Hedges.Earn();
        var ringVersion = table.Ring.VersionOf(range);
        var calls = new Task<ReadReply?>[asked.Length];
        // The others are asked first, and answer while this node's own one reads.
        for (var i = calls.Length - 1; i >= 0; i--) calls[i] = AskAsync(asked[i], ringVersion, i == 0 ? null : known);
        // This node's own replica is the first, and has mostly answered by now.
        Task all = calls is [{ IsCompleted: true }, var other] ? other : Task.WhenAll(calls);
        await all.WaitAsync(patience, _peers.Time).ConfigureAwait(Turns.InTurn);
        // Longer than usual only when hedges have used up their share.
        if (!all.IsCompleted)
        {
            var more = Waits.Replica(_peers, target.Deadline) - patience;
            if (reader.Hedges.TrySpend() || !await Waits.EndsWithinAsync(all, more, _peers.Time)) return null;
        }

        var replies = new ReadReply?[calls.Length];
        for (var i = 0; i < replies.Length; i++) replies[i] = await calls[i];
        // What it held may be damaged, or written over, since: then the others hold what it no longer does.
        if (replies.Any(static reply => reply?.Status == ReadStatus.Same) && _peers.OwnReplicas.FindDigest(range, target.Key) != known)
            return null;
        return Join(replies, homes.Length, isFirstOwn: asked[0].Node == _peers.Node);
    }

    /// <summary>What the replies come to; null when one of them does not count. Where they differ, what is stale is repaired beside the answer.</summary>
    private VersionSet? Join(ReadReply?[] replies, int homes, bool isFirstOwn)
    {
        var answers = new ReadAnswers(replies.Length, target.Bucket.Conflict);
        for (var i = 0; i < replies.Length; i++)
        {
            if (replies[i] is not { Status: ReadStatus.Found or ReadStatus.Missing or ReadStatus.Same } reply || (!target.IsSloppy && reply.CompleteUpTo < homes)) return null;
            // This node's own replica is the first.
            var set = (reply.Status == ReadStatus.Same ? replies[0]! : reply).Set ?? VersionSet.Empty;
            // This node's own replica has just checked its values, and they have not travelled since.
            if ((i > 0 || !isFirstOwn) && !answers.Has(set) && !set.Verify()) return null;
            answers.Keep(i, set);
        }

        var joined = _peers.Deletions.Apply(target.Key, answers.Join());
        if (Array.Exists(replies, static reply => reply!.IsUnsure) && joined.Live(_peers.Time.GetUtcNow()).IsEmpty) return null;
        reader.ValueSizes.Note(_position, joined.ValueBytes());
        for (var i = 0; i < replies.Length; i++)
        {
            if (ReferenceEquals(VersionSets.Sync(answers[i]!, joined, target.Bucket.Conflict), answers[i])) continue;
            // While it is being written, the others are about to get it.
            if (!QuorumRead.IsBeingWritten(_peers, joined)) QuorumRead.Start(reader, target);
            break;
        }

        return joined;
    }

    /// <summary>How long the slowest of some replicas usually takes; null where one cannot be reached, may lack writes, or has not been asked often enough to tell.</summary>
    private TimeSpan? PatienceWith(ImmutableArray<ReplicaReference> replicas, bool mayLag, bool isLarge)
    {
        var patience = TimeSpan.Zero;
        foreach (var replica in replicas)
        {
            if (!_peers.IsReachable(replica.Node) || (_peers.MayLag(replica) && mayLag)) return null;
            // The others do not send the value.
            if (Waits.Patience(_peers, replica, isLarge && replica.Node == _peers.Node) is not { } usual) return null;
            if (usual > patience) patience = usual;
        }

        return patience;
    }

    /// <summary>Null when the replica fails: the read of all home replicas finds out what there is to say of it.</summary>
    private async Task<ReadReply?> AskAsync(ReplicaReference home, long ringVersion, uint? known)
    {
        var started = _peers.Time.GetTimestamp();
        home.Calls.Unanswered.Begin(0);
        try
        {
            var reply = await home.ReadAsync(target.Key, ringVersion, known);
            home.Calls.Latency(reply.Set?.ValueBytes() >= _peers.Options.DigestReadFromBytes).Record(_peers.Time.GetElapsedTime(started));
            _peers.NoteWait(target.Key, started, home.Node);
            return target.Fits(reply) ? _peers.Deletions.Apply(target.Key, reply) : null;
        }
        catch (Exception)
        {
            return null;
        }
        finally
        {
            home.Calls.Unanswered.End();
        }
    }
}
