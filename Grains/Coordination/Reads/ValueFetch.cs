using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Coordination.Reads;

/// <summary>
/// Gets the values in a read whose replicas were asked for digests, but one. Where that one has all that the quorum knows, nothing more is asked; where it
/// failed, or others know more, those are asked for their values. Where it takes longer than 99 % of its node's last answers did, one other is asked
/// instead of waiting: never more values are asked for than if digests had not been, so that these hedges need no further bound. Runs in the turns of one coordinator activation.
/// </summary>
internal sealed class ValueFetch(
    Peers peers, ReadRepair repair,
    Quorum quorum,
    ReadAnswers answers,
    ImmutableArray<ReplicaReference> homes,
    int source,
    DataTarget target,
    long ringVersion,
    Action<string> refusedBy)
{
    private readonly long _started = peers.Time.GetTimestamp();
    private readonly bool[] _asked = new bool[homes.Length];
    private Task _other = Task.CompletedTask;
    private bool _isHedged;

    /// <summary>The place of the replica that was asked for its value at first.</summary>
    public int Source => source;

    /// <summary>The call that asks it.</summary>
    public Task SourceCall { private get; set; } = Task.CompletedTask;

    /// <summary>The join of the quorum's answers with all values; null before they are here.</summary>
    public VersionSet? Result { get; private set; }

    /// <summary>Waits until the values of what the quorum knows are here, and asks further replicas for them as needed; null when they are.</summary>
    public async Task<RequestError?> RunAsync()
    {
        // Each replica is asked for its values once at most: what it then answers covers what it knew.
        while (true)
        {
            var joined = answers.Join();
            if ((Result = answers.Fill(joined)) is not null) break;
            var left = target.Deadline - peers.Time.GetUtcNow();
            if (left <= TimeSpan.Zero)
                return quorum.Failure("The deadline passed before the value was read.", KvErrorCode.DeadlineExceeded);
            var holder = answers.FindHolder(joined, _asked);
            var mayHedge = holder >= 0 && !_isHedged && _other.IsCompleted;
            var running = SourceCall.IsCompleted ? _other : _other.IsCompleted ? SourceCall : Task.WhenAny(SourceCall, _other);
            if (!running.IsCompleted && SourceLeft(mayHedge) is var wait && wait > TimeSpan.Zero)
            {
                await Waits.EndsWithinAsync(running, Waits.Whole(wait < left ? wait : left), peers.Time);
                continue;
            }

            if (!running.IsCompleted && !mayHedge)
            {
                // The source has used up its time.
                SourceCall = Task.CompletedTask;
                continue;
            }

            if (holder < 0) return quorum.Failure("The value of a version that replicas know could not be read from any of them.");
            if (!running.IsCompleted)
            {
                CoordinationMetrics.Hedges.Add(1, "value");
                _isHedged = true;
            }

            _other = AskAsync(holder);
        }

        CoordinationMetrics.DigestReads.Add(1, _asked.Contains(true) ? "fetched" : "agreed");
        return null;
    }

    /// <summary>The values of a join for its repair; null when nobody has them, or the node has too much to do to ask.</summary>
    public async Task<VersionSet?> ForRepairAsync(VersionSet joined)
    {
        while (true)
        {
            if (answers.Fill(joined) is { } whole) return whole;
            var holder = answers.FindHolder(joined, _asked);
            if (holder < 0 || !repair.HasRoom()) return null;
            await (_other = AskAsync(holder));
        }
    }

    /// <summary>How long the source may still take: until it is slow, where another can be asked then, else until it is given up.</summary>
    private TimeSpan SourceLeft(bool mayHedge)
    {
        if (SourceCall.IsCompleted) return TimeSpan.MaxValue;
        var most = peers.Options.ReplicaTimeout;
        if (mayHedge && Waits.Patience(peers, homes[source], isLarge: true) is { } patience && patience < most) most = patience;
        return most - peers.Time.GetElapsedTime(_started);
    }

    /// <summary>Asks a replica that has answered with a digest for its values.</summary>
    private async Task AskAsync(int replica)
    {
        _asked[replica] = true;
        var set = await homes[replica].ReadBesideAsync(target.Key, ringVersion, peers.Options.ReplicaTimeout, peers.Time, refusedBy);
        // One that has lost what it knew must not be taken for having read it: others have counted on it.
        if (ReferenceEquals(VersionSets.Sync(set, answers[replica]!), set)) answers.Keep(replica, set);
    }
}
