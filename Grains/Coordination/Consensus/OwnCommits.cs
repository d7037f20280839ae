using System.Collections.Concurrent;
using OrleansKv.Admission.Memory;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Consensus;

/// <summary>
/// The transactions that this node has answered as committed, until their keys are settled. Its reads take their staged writes, so a client
/// that reads what it has just written does not wait. Safe on any thread.
/// </summary>
internal sealed class OwnCommits
{
    private const int MaxUnsettled = 256;
    private const long MaxUnsettledBytes = 4 << 20;

    /// <summary>No admission control counts these transactions any more.</summary>
    private readonly WorkUnderWay _unsettled = new(MaxUnsettled, MaxUnsettledBytes);

    private readonly ConcurrentDictionary<TransactionId, (long Number, long Bytes)> _commits = new();
    private long _latest;

    /// <summary>The number of the latest commit. A read notes it before it asks any replica.</summary>
    public long Latest => Volatile.Read(ref _latest);

    /// <summary>False if there is no room, and the answer must wait for the settles.</summary>
    public bool TryAdd(TransactionId id, long bytes)
    {
        if (_unsettled.IsFull) return false;
        _unsettled.Begin(bytes);
        _commits[id] = (Interlocked.Increment(ref _latest), bytes);
        return true;
    }

    public void Remove(TransactionId id)
    {
        if (_commits.TryRemove(id, out var commit)) _unsettled.End(commit.Bytes);
    }

    /// <summary>
    /// A chosen state with its staged write, if that had committed before the read began. Of a later commit, the read may have looked at
    /// another key before that had its intent.
    /// </summary>
    /// <remarks><paramref name="latest"/>: <see cref="Latest"/> at the begin of the read.</remarks>
    public Proposal? Apply(Proposal? chosen, long latest) =>
        StoredIntents.IntentOf(chosen)?.Owner is { } owner && _commits.TryGetValue(owner, out var commit) && commit.Number <= latest
            ? chosen!.WithCommit(owner)
            : chosen;
}
