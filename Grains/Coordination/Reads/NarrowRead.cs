using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Reads;

/// <summary>
/// One read that asks only as many home replicas as must answer: this node's own, and the fastest others. If one of them is late, fails or
/// has a damaged value, a <see cref="QuorumRead"/> asks all. If they differ, one repairs what is stale, beside the answer.
/// </summary>
internal sealed class NarrowRead(QuorumReader reader, DataTarget target)
{
    private readonly Peers _peers = reader.Peers;
    private readonly UInt128 _position = target.Position();

    /// <summary>Null for a replica that has not answered, or whose answer does not count. This node's own is the first.</summary>
    private ReadReply?[] _replies = [];
    private int _range;
    private int _homes;
    private bool _isFirstOwn;

    /// <summary>The digest of what this node's own replica holds, if the others were told it.</summary>
    private uint? _known;

    /// <param name="required">The replicas to ask; none if any quorum will do.</param>
    public async Task<(RequestError? Error, VersionSet? Set)> RunAsync(ImmutableArray<ReplicaReference> required)
    {
        if (Begin(required) is var (answers, patience))
        {
            await answers.WaitAsync(patience, _peers.Time).ConfigureAwait(Turns.InTurn);
            if ((answers.IsCompleted || await WaitLongerAsync(answers, patience)) && Join() is { } joined) return (null, joined);
        }

        return await QuorumRead.AskAllAsync(reader, target, required);
    }

    /// <summary>
    /// Asks the replicas. Null if all are to be asked from the outset: in a sample, if one has lately come back or its latency is not known
    /// yet, and for a large value of which this node has no digest.
    /// </summary>
    private (Task Answers, TimeSpan Patience)? Begin(ImmutableArray<ReplicaReference> required)
    {
        var (needed, turn, table) = (target.R, reader.NextRead(), _peers.Replicas);
        if (needed.IsLocal || reader.IsSample(turn)) return null;
        _range = KeySpace.RangeOf(_position, table.Ring.KeyRanges);
        var homes = table.HomeReplicas(_range, target.Bucket.N);
        if (needed.Count >= homes.Length) return null;
        var asked = required.IsEmpty
            ? NearestReplicas.Choose(_peers, homes, needed.Count, turn)
            : NearestReplicas.Choose(_peers, required, required.Length, turn);
        var isLarge = reader.ValueSizes.Find(_position) >= _peers.Options.DigestReadFromBytes;
        if (PatienceWith(asked, table.MayMissWrites(target), isLarge) is not { } patience
            || patience >= Waits.Replica(_peers, target.Deadline)) return null;
        (_homes, _isFirstOwn) = (homes.Length, asked[0].Node == _peers.Node);
        // The others need not send what this node has. Two different sets may share a digest, if rarely, so a strict read does without.
        _known = target.IsSloppy && _isFirstOwn ? _peers.OwnReplicas.FindDigest(_range, target.Key) : null;
        if (_known is null && isLarge) return null;

        reader.Hedges.Earn();
        _replies = new ReadReply?[asked.Length];
        var (ringVersion, calls) = (table.Ring.VersionOf(_range), new Task[asked.Length]);
        // The others are asked first, and answer while this node's own one reads. That one has mostly answered by the end of the loop.
        for (var i = calls.Length - 1; i >= 0; i--) calls[i] = AskAsync(i, asked[i], ringVersion);
        return (calls is [{ IsCompleted: true }, var other] ? other : Task.WhenAll(calls), patience);
    }

    /// <summary>A replica gets more than its usual time only when hedges have used up their share.</summary>
    private async ValueTask<bool> WaitLongerAsync(Task answers, TimeSpan waited) =>
        !reader.Hedges.TrySpend() && await Waits.EndsWithinAsync(answers, Waits.Replica(_peers, target.Deadline) - waited, _peers.Time);

    /// <summary>What the replies come to; null when one of them does not count. What is stale is repaired beside the answer.</summary>
    private VersionSet? Join()
    {
        // What this node held may be damaged or overwritten by now. The others then hold what it no longer does.
        if (Array.Exists(_replies, static reply => reply?.Status == ReadStatus.Same)
            && _peers.OwnReplicas.FindDigest(_range, target.Key) != _known) return null;
        var answers = new ReadAnswers(_replies.Length, target.Bucket.Conflict);
        for (var i = 0; i < _replies.Length; i++)
        {
            if (_replies[i] is not { Status: ReadStatus.Found or ReadStatus.Missing or ReadStatus.Same } reply) return null;
            if (!target.IsSloppy && reply.CompleteUpTo < _homes) return null;
            var set = (reply.Status == ReadStatus.Same ? _replies[0]! : reply).Set ?? VersionSet.Empty;
            // This node's own replica has just checked its values, and they have not travelled since.
            if ((i > 0 || !_isFirstOwn) && !answers.Has(set) && !set.Verify()) return null;
            answers.Keep(i, set);
        }

        var joined = _peers.Deletions.Apply(target.Key, answers.Join());
        if (Array.Exists(_replies, static reply => reply!.IsUnsure) && joined.Live(_peers.Time.GetUtcNow()).IsEmpty) return null;
        reader.ValueSizes.Note(_position, joined.ValueBytes());
        for (var i = 0; i < _replies.Length; i++)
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

    private async Task AskAsync(int place, ReplicaReference home, long ringVersion)
    {
        var started = _peers.Time.GetTimestamp();
        home.Calls.Unanswered.Begin(0);
        try
        {
            var reply = await home.ReadAsync(target.Key, ringVersion, place == 0 ? null : _known);
            home.Calls.Latency(reply.Set?.ValueBytes() >= _peers.Options.DigestReadFromBytes).Record(_peers.Time.GetElapsedTime(started));
            _peers.NoteWait(target.Key, started, home.Node);
            if (target.Fits(reply)) _replies[place] = _peers.Deletions.Apply(target.Key, reply);
        }
        catch (Exception)
        {
            // It has no reply. The read of all home replicas then reports the failure.
        }
        finally
        {
            home.Calls.Unanswered.End();
        }
    }
}
