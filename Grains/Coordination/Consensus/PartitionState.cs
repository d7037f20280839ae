using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Consensus;

/// <summary>The partitions that a proposer has met in one term. Used in the replica's turns.</summary>
/// <param name="bucket">Their bucket.</param>
/// <param name="separator">Its separator.</param>
/// <param name="droppedAt">The cutoff of its last drop. Another drop takes the heads, so what is known of them needs a new term.</param>
internal sealed class TermPartitions(string bucket, string separator, long droppedAt)
{
    /// <summary>Beyond so many, the idle ones are forgotten. Their next request reads the head again.</summary>
    private const int MaxIdle = 256;

    private readonly Dictionary<string, PartitionState> _known = new(StringComparer.Ordinal);
    private int _sweepAt = MaxIdle;

    public string Separator => separator;

    public long DroppedAt => droppedAt;

    /// <inheritdoc cref="HeadContext.LatestPrepare"/>
    public long LatestPrepare { get; set; }

    /// <summary>The partition of a key or of a head.</summary>
    public PartitionState Of(string key)
    {
        var name = PartitionNames.PartitionOf(key, separator);
        if (_known.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(name, out var known)) return known;
        if (_known.Count >= _sweepAt)
        {
            foreach (var (other, state) in _known)
                if (state.IsIdle) _known.Remove(other);
            _sweepAt = _known.Count + MaxIdle;
        }

        var partition = name.ToString();
        return _known[partition] = new PartitionState(new(bucket, PartitionNames.HeadOf(partition, separator)), partition + separator);
    }
}

/// <summary>An accept of a key, with the states before and after it.</summary>
internal sealed record KeyRound(Proposal? Before, Proposal After, Task<ConsensusStatus> Accept);

/// <summary>What an operation must wait for, before it may run on its key.</summary>
internal enum Obstacle
{
    None,

    /// <summary>The head has not been read in this term.</summary>
    UnknownHead,

    /// <summary>Nobody has looked for entries beyond the head's last number.</summary>
    UnknownEntries,

    /// <summary>An accept of the head is under way, which trims the key or appends it.</summary>
    HeadRound,

    /// <summary>Entries are not stored yet.</summary>
    UnstoredEntries,

    /// <summary>The head still has the key's entry, and would store it again after a delete.</summary>
    PendingEntry,

    /// <summary>The head says that the key has no value.</summary>
    Start,
}

/// <summary>What a proposer knows of one partition in one term. Used in the replica's turns.</summary>
internal sealed class PartitionState(ObjectKey headKey, string prefix)
{
    /// <summary>Each accept of the head writes the unstored entries again. Beyond so many bytes, appends wait for those.</summary>
    private const int MaxUnstoredBytes = 256 << 10;

    private readonly Dictionary<string, KeyRound> _rounds = new(StringComparer.Ordinal);
    private readonly List<PageWatch> _watches = [];
    private PartitionHead? _proposed;

    public ObjectKey HeadKey => headKey;

    public string Prefix => prefix;

    /// <summary>Null until the head has had a round in this term.</summary>
    public PartitionHead? Chosen { get; private set; }

    /// <summary>The last accept of the head.</summary>
    public Task<ConsensusStatus> HeadRound { get; private set; } = Task.FromResult(ConsensusStatus.Ok);

    /// <inheritdoc cref="HeadContext.Highest"/>
    public long Highest { get; set; }

    /// <summary>Whether <see cref="Highest"/> covers earlier terms too.</summary>
    public bool KnowsEntries { get; set; }

    public Task<ConsensusStatus>? Searching { get; set; }

    /// <inheritdoc cref="HeadContext.StoredUpTo"/>
    public long StoredUpTo { get; set; }

    public Task<ConsensusStatus>? Storing { get; set; }

    /// <summary>The requests that are under way.</summary>
    public int Users { get; set; }

    public bool IsIdle => Users == 0 && _rounds.Count == 0 && _proposed is null;

    public Obstacle ObstacleTo(string key, RegisterOperation operation)
    {
        // These end what others wait for, and show no value.
        if (operation.Action is RegisterAction.Settle or RegisterAction.FindIntent or RegisterAction.StoreEntry) return Obstacle.None;
        var isHead = PartitionNames.IsHead(key);
        if (isHead && !Register.ChangesHead(operation) && operation.Action != RegisterAction.Page) return Obstacle.None;
        if (Chosen is not { } head) return Obstacle.UnknownHead;
        if (!isHead) return ObstacleTo(key, operation, head);
        return operation.Action switch
        {
            RegisterAction.Append or RegisterAction.Trim when !KnowsEntries => Obstacle.UnknownEntries,
            RegisterAction.Append when UnstoredBytes(head) > MaxUnstoredBytes => Obstacle.UnstoredEntries,
            _ => Obstacle.None,
        };
    }

    /// <summary>A round that has proposed nothing.</summary>
    public void NoteUnchanged(Register register)
    {
        if (register.HeadContext is not null) Chosen = register.Head;
    }

    /// <summary>Notes an accept, from its begin to its end.</summary>
    /// <param name="key">A key of the partition, or its head.</param>
    /// <param name="round">The accept.</param>
    /// <param name="register">What was proposed.</param>
    /// <param name="intent">The key's intent before the round.</param>
    public async Task<ConsensusStatus> FollowAsync(string key, KeyRound round, Register register, Intent? intent)
    {
        if (register.HeadContext is not null) return await (HeadRound = FollowHeadAsync(register.Head, round.Accept));
        var prepared = ReferenceEquals(register.Notes.Intent, intent) ? null : register.Notes.Intent;
        if (!round.After.Content.IsTombstone || prepared?.Staged?.Content.IsTombstone == false)
            Highest = Math.Max(Highest, PartitionNames.NumberOf(key, prefix));
        _rounds[key] = round;
        // A waiting reader may go on within this call, and end its watch.
        foreach (var watch in _watches.Count == 0 ? [] : _watches.ToArray()) watch.Note(key, round, register.Settled, prepared?.Owner);
        var status = await round.Accept;
        _rounds.Remove(key);
        return status;
    }

    /// <summary>Fixes the state of some keys as it is now, with all that has been proposed. The head must be known.</summary>
    public PageWatch Watch(KeyInterval keys)
    {
        var watch = new PageWatch(keys, _proposed ?? Chosen!, HeadRound, _watches);
        foreach (var (key, round) in _rounds)
            if (keys.Contains(key)) watch.States[key] = (round.After, round.Accept);
        _watches.Add(watch);
        return watch;
    }

    private Obstacle ObstacleTo(string key, RegisterOperation operation, PartitionHead head)
    {
        var number = PartitionNames.NumberOf(key, prefix);
        var mayAdd = operation.Writes() && operation.Action is not (RegisterAction.Delete or RegisterAction.Evict);
        if (_proposed is { } next && (mayAdd || !head.IsBelowStart(key) || !next.IsBelowStart(key))
            && (next.CoverOf(key) != head.CoverOf(key) || (number > head.Last && number <= next.Last)))
            return Obstacle.HeadRound;
        // A backup's or a link's record competes with the entry by its revision.
        if (operation.Restored is null && head.FindPending(number) is { } entry)
        {
            if (entry.Revision > StoredUpTo) return Obstacle.UnstoredEntries;
            if (operation.TakesBallot()) return Obstacle.PendingEntry;
        }

        return mayAdd && head.IsBelowStart(key) ? Obstacle.Start : Obstacle.None;
    }

    private long UnstoredBytes(PartitionHead head)
    {
        var bytes = 0L;
        foreach (var entry in head.Pending) bytes += entry.Revision > StoredUpTo ? entry.Content.Value.Length + prefix.Length : 0;
        return bytes;
    }

    private async Task<ConsensusStatus> FollowHeadAsync(PartitionHead head, Task<ConsensusStatus> accept)
    {
        _proposed = head;
        var status = await accept;
        // Otherwise the term is over, and nobody may rely on either state.
        (Chosen, _proposed) = (status == ConsensusStatus.Ok ? head : null, null);
        return status;
    }
}

/// <summary>
/// Keeps the states that some keys had at one moment, from the first round that changes each. So a page can be read while writes go on.
/// Used in the replica's turns.
/// </summary>
internal sealed class PageWatch(KeyInterval keys, PartitionHead head, Task<ConsensusStatus> headRound, List<PageWatch> all) : IDisposable
{
    private readonly TaskCompletionSource _changed = new();

    public PartitionHead Head => head;

    public Task<ConsensusStatus> HeadRound => headRound;

    /// <summary>A state counts only if its accept succeeds: a later proposer could otherwise continue from another.</summary>
    public Dictionary<string, (Proposal? State, Task<ConsensusStatus> Accept)> States { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether a transaction is to be shown. One that has prepared a key since the moment had not committed by then.</summary>
    public Dictionary<TransactionId, bool> Commits { get; } = [];

    /// <summary>Completes when a round begins for one of the keys.</summary>
    public Task Changed => _changed.Task;

    public void Note(string key, KeyRound round, Verdict? settled, TransactionId? prepared)
    {
        if (!keys.Contains(key)) return;
        States.TryAdd(key, (round.Before, round.Accept));
        if (prepared is not null) Commits.TryAdd(prepared, false);
        if (settled is not null) Commits.TryAdd(settled.Id, settled.IsCommitted);
        _changed.TrySetResult();
    }

    public void Dispose() => all.Remove(this);
}
