using OrleansKv.Coordination.Batches;
using OrleansKv.DataTypes;

namespace OrleansKv.Coordination;

/// <summary>
/// What became of a quorum write: an error, or the version set after it, the dot it got, and whether that set lacks a delete which another
/// replica holds.
/// </summary>
internal readonly record struct WriteOutcome(RequestError? Error, VersionSet? Set = null, Dot Dot = default, bool LacksDelete = false);

/// <summary>
/// One write: a home replica mints the dot, then the version set that results goes to the others at
/// once; the client has its answer after W acknowledgements, and the rest finish in the background (DeCandia et al.,
/// "Dynamo", section 4.5). In a sloppy quorum, the place of a home replica that cannot be reached, or fails, is taken by the
/// next fallback, which keeps the write for it (section 4.6). Runs in the turns of one coordinator activation.
/// </summary>
internal sealed class QuorumWrite
{
    private static readonly TimeSpan SyncRetry = TimeSpan.FromMilliseconds(20);

    /// <summary>The refusal of an increment that is for another cell of its counter.</summary>
    internal static readonly RequestError IsForOtherCell = new(KvErrorCode.Overloaded, "The increment is for another cell of the counter.");

    /// <summary>For so many epochs of each home replica a key's vector has room where all of them mint.</summary>
    private const int EpochsOfEach = 3;

    private readonly CoordinatorServices _services;
    private readonly DataTarget _target;
    private readonly ReplicaTable _table;
    private readonly int _range;
    private readonly long _ringVersion;
    private readonly Quorum _quorum;
    private readonly Fallbacks? _fallbacks;
    private readonly int _homes;
    private readonly List<Place> _places;
    private RingRefusals? _refusals;
    private WriteReply? _minted;
    private bool _mayBeMinted;
    private bool _lacksDelete;
    private MergeCommand? _merge;
    private LateMints? _late;
    private long _bytes;
    private int _full;
    private int _overloaded;

    public QuorumWrite(CoordinatorServices services, DataTarget target)
    {
        var (table, n) = (services.Replicas, target.Bucket.N);
        _range = KeySpace.RangeOf(target.Key.Bucket, target.Key.Key, table.Ring.KeyRanges);
        _ringVersion = table.Ring.VersionOf(_range);
        (_services, _target, _table) = (services, target, table);
        _quorum = new Quorum(table, target.W, table.HomeReplicas(_range, n), table.OtherHomeReplicas(_range, n));
        _homes = _quorum.Homes.Length;
        _places = new List<Place>(_homes + 1);
        foreach (var home in _quorum.Homes) _places.Add(new Place(home, null));
        if (target.IsSloppy) _fallbacks = new Fallbacks(services, table, _range, _quorum.Homes, target.Deadline, _quorum.IsLocal);
    }

    /// <summary>Whether the content is an operation on a cell, and not what is to be stored.</summary>
    private bool IsOperation => _target.Bucket.Conflict == ConflictPolicy.Merge && CellNames.IsBucket(_target.Key.Bucket);

    /// <summary>Whether the application merges. A replica that lacks the last write would merge a deleted or replaced value.</summary>
    private bool IsMergedByApplication => _target.Bucket.Conflict == ConflictPolicy.Merge && !IsOperation;

    /// <summary>Whether times decide between writes. They then go through one replica, so that one clock orders them.</summary>
    private bool IsByTime => _target.Bucket.Conflict == ConflictPolicy.LastWriteWins;

    /// <summary>
    /// Writes, and waits for the quorum. Where it is missed because replicas go by another ring, the write goes on by that: a version that was minted is spread again, so that it stays the only one.
    /// </summary>
    public Task<WriteOutcome> RunAsync(
        ValueContent content, CausalContext context, Precondition? precondition, VersionSet? known, bool isTouch = false,
        uint? knownDigest = null) =>
        RunAsync(new Wanted(content, context, precondition, known, isTouch, knownDigest), TimeSpan.Zero);

    private async Task<WriteOutcome> RunAsync(Wanted wanted, TimeSpan syncWait)
    {
        if (_services.Time.GetUtcNow() >= _target.Deadline) return Expired("The deadline passed before the write began; nothing was written.");
        LeaveOutTheUnreachable();
        if (_minted is { } minted) Spread(-1, minted);
        else if (!_quorum.IsWithinReach()) return await MissedAsync("Too few of the key's replicas are up; nothing was written.", wanted, syncWait);

        var storesFirst = MustStoreFirst(wanted);
        var first = storesFirst || IsByTime ? 0 : OwnPlace();
        var isInZone = MintsInZone(wanted);
        while (_minted is null && _quorum.IsWithinReach() && NextMinter(first, isInZone) is >= 0 and var i)
        {
            var wait = Waits.Replica(_services, _target.Deadline);
            var content = _mayBeMinted && IsOperation ? CellOperation.MakeAgain(wanted.Content) : wanted.Content;
            var command = new WriteCommand(
                _target.Key, content, wanted.Context, _target.Bucket.Conflict, wanted.Precondition, wanted.Known, _ringVersion,
                _services.Time.GetUtcNow() + wait, _places[i].StandIn, wanted.IsTouch, wanted.KnownDigest);
            var (reply, storing) = await MintAsync(i, command, wait, storesFirst);
            if (reply is { Status: WriteStatus.Stored })
            {
                _late?.Add(reply, isKept: true);
                _minted = reply;
                // Once the minter has stored this version, it gives the next one a later time, even if a crash sets its clock back.
                if (IsByTime) _quorum.Awaited = i;
                Spread(i, reply);
                if (storing is not null) _ = AwaitStoreAsync(i, storing, content.Value.Length);
            }
            else if (reply is not null && Refusal(reply.Status) is { } error) return new WriteOutcome(error);
            else if (_services.Time.GetUtcNow() >= _target.Deadline) return Expired();
        }

        if (_minted is null) return await MissedAsync("Too few replicas took the write. It may still exist on some of them.", wanted, syncWait);
        // A quorum that has already failed comes here too: after the deadline, the client gets the deadline's error.
        if (!_quorum.IsMet || !_quorum.IsDecided)
        {
            _ = _quorum.SettleAsync(_services.Options.ReplicaTimeout, _services.Time, AskInstead);
            var isDecided = await Waits.DecidedAsync(_services, _quorum, _target.Deadline);
#if PLANTED_BUGS
            if (!isDecided && PlantedBug.Is(PlantedBug.ExpiredDeadlineAcks)) return new WriteOutcome(null, _minted.Set, _minted.Dot);
#endif
            if (!_quorum.IsMet && (!isDecided || _services.Time.GetUtcNow() >= _target.Deadline)) return Expired();
        }

        return _quorum.IsMet
            ? new WriteOutcome(null, _minted.Set, _minted.Dot, _lacksDelete)
            : await MissedAsync("Too few replicas acknowledged the write. It exists on some of them and may become visible.", wanted, syncWait);
    }

    /// <summary>
    /// True when the first home replica of the coordinator's zone takes the part of the first of all. The read before a condition waits
    /// for that replica of every zone, and the key's vector must have room for them.
    /// </summary>
    private bool MintsInZone(Wanted wanted) =>
        _quorum.IsLocal && wanted.Precondition is null && !IsMergedByApplication
        && _quorum.Homes.DistinctBy(_table.ZoneOf).Count() * EpochsOfEach <= _services.Versioning.MaxVectorEntries;

    /// <summary>True for a home replica in the zone that reads ask. One to which the range still moves may lack the key.</summary>
    private bool IsInZone(int place) =>
        place < _table.HomeReplicas(_range, _target.Bucket.N).Length && _table.IsLocal(_places[place].Replica.Node);

    /// <summary>True when the first home replica, of all or of the zone, must mint, and store before the others get the version.</summary>
    private bool MustStoreFirst(Wanted wanted) =>
        // One replica puts such writes in order.
        wanted.Precondition is not null || CellNames.IsOrdered(_target.Key) || IsMergedByApplication
        // A condition's read could miss what another replica made.
        || _target.W.IsLocal || !QuorumArithmetic.Intersect(_target.R.Count, _target.W.Count, _target.Bucket.N)
        // The key's vector has no room for all home replicas.
        || _homes * EpochsOfEach > _services.Versioning.MaxVectorEntries
        // After a crash, even a write that was never acknowledged must not win against the next one.
        || (IsByTime && _target.Bucket.Consistency == Consistency.Strong);

    /// <summary>The place that is asked to mint next; -1 if none is left. Of equal ones the earlier in the preference list wins.</summary>
    private int NextMinter(int first, bool isInZone)
    {
        var next = -1;
        for (var i = 0; i < _places.Count; i++)
            if (_quorum.IsOpen(i) && (next < 0 || Rank(i).CompareTo(Rank(next)) < 0)) next = i;
        return next;

        // A silent node would cost each write a time-out, and each fallback that mints takes room in the key's vector.
        (bool IsSilent, bool IsFallback, bool IsOther) Rank(int i) =>
            (_services.Nodes.IsSilent(_places[i].Replica.Node), i >= _homes, isInZone ? !IsInZone(i) : i != first);
    }

    /// <summary>The place of this node's replica, which mints without a message. The first place if the node has none.</summary>
    private int OwnPlace()
    {
        for (var i = 0; i < _homes; i++)
            if (_places[i].Replica.Node == _services.Node) return i;
        return 0;
    }

    /// <summary>Goes on by the ring of the replicas that go by another one, unless it is not known whether a version was minted.</summary>
    private async Task<WriteOutcome> MissedAsync(string detail, Wanted wanted, TimeSpan syncWait)
    {
        var outcome = Missed(detail);
        if (outcome.Error is not { Code: KvErrorCode.QuorumNotMet } || _refusals is null) return outcome;
        if (_minted is null && _mayBeMinted) return outcome;
        if (!await _refusals.IsRingLearnedAsync() || _services.Time.GetUtcNow() + syncWait >= _target.Deadline) return outcome;
        if (syncWait > TimeSpan.Zero) await Task.Delay(syncWait, _services.Time);
        var again = new QuorumWrite(_services, _target) { _minted = _minted, _late = _late };
        return await again.RunAsync(wanted, syncWait == TimeSpan.Zero ? SyncRetry : syncWait * 2);
    }

    private void LeaveOutTheUnreachable()
    {
        List<string>? withoutFallback = null;
        for (var i = 0; i < _homes; i++)
        {
            var node = _places[i].Replica.Node;
            if (_services.IsWorthAsking(node, _fallbacks, _quorum.Needed)) continue;
            if (Replace(i) < 0) (withoutFallback ??= []).Add(node);
            _quorum.Close(i, ReplicaStatus.Down, null);
        }

        if (withoutFallback is null || _fallbacks is null) return;
        // One of those that are left keeps the write for them, a home replica where there is nobody else.
        var keeper = _places.FindLastIndex(target => _services.IsReachable(target.Replica.Node));
        if (keeper < 0) return;
        var targets = _places[keeper].StandIn?.Targets ?? [];
        _places[keeper] = _places[keeper] with { StandIn = new StandIn([.. targets, .. withoutFallback], _target.Bucket.N) };
    }

    /// <summary>Has the next fallback take a replica's place, and returns its own; -1 when there is none, or no time for it.</summary>
    private int Replace(int replica)
    {
        if (_fallbacks is not null && replica < _homes) _places[replica].Replica.Calls.StandIn(_services.Time);
        if (_fallbacks?.Next(_places[replica].Replica.Node) is not { } fallback) return -1;
        var targets = _places[replica].StandIn?.Targets ?? [];
        if (replica < _homes) targets = targets.Add(_places[replica].Replica.Node);
        _places.Add(new Place(fallback, new StandIn(targets, _target.Bucket.N)));
        return _quorum.Add(fallback, replica);
    }

    /// <summary>
    /// Asks one replica to mint the dot; null when it did not answer in time or failed, which the quorum then says. This node's own may tell of the
    /// version while it still stores it: the others then store it at the same time.
    /// </summary>
    private async Task<(WriteReply? Reply, Task<WriteReply>? Storing)> MintAsync(
        int replica, WriteCommand command, TimeSpan wait, bool storesFirst)
    {
        Task<WriteReply>? call = null;
        var target = _places[replica].Replica;
        var (bytes, isStoring) = (command.Content.Value.Length, false);
        _quorum.Asked(replica);
        target.Calls.Unanswered.Begin(bytes);
        try
        {
            var early = storesFirst ? null : new TaskCompletionSource<WriteReply>();
            call = target.Own?.MintAsync(command, IsOperation, early)
                ?? (IsOperation ? target.Grain.ApplyAsync(command) : target.Grain.WriteAsync(command)).AsTask();
            await (early is null ? (Task)call : Task.WhenAny(early.Task, call)).WaitAsync(wait, _services.Time);
            isStoring = !call.IsCompleted;
            if (isStoring) return (await early!.Task, call);
            var reply = await call;
#if PLANTED_BUGS
            if (reply.Status == WriteStatus.Stored && PlantedBug.Is(PlantedBug.WriteCountedTwice)) _quorum.CountOnceMore();
#endif
            if (reply.Status == WriteStatus.Stored) _quorum.Succeeded(replica);
            else if (Refusal(reply.Status) is null) NotTaken(replica, reply.Status);
            if (reply is { Status: not WriteStatus.Stored, Set: not null })
            {
                _mayBeMinted = true;
                Late().Add(reply);
            }

            return (reply, null);
        }
        catch (Exception exception)
        {
            _mayBeMinted = true;
            Replace(replica);
            _quorum.Failed(replica, exception);
            // It may have been answered between the time-out and this turn.
            if (call is { IsFaulted: false, IsCanceled: false }) _ = Late().WatchAsync(call);
            return default;
        }
        finally
        {
            if (!isStoring) target.Calls.Unanswered.EndAfter(call, bytes);
        }
    }

    /// <summary>Counts the replica that has minted the dot once the version is durable there.</summary>
    private async Task AwaitStoreAsync(int replica, Task<WriteReply> storing, int bytes)
    {
        await ((Task)storing).ConfigureAwait(Waits.InTurn);
        _places[replica].Replica.Calls.Unanswered.End(bytes);
        try
        {
            var status = (await storing).Status;
#if PLANTED_BUGS
            if (status == WriteStatus.Stored && PlantedBug.Is(PlantedBug.WriteCountedTwice)) _quorum.CountOnceMore();
#endif
            Count(replica, status);
        }
        catch (Exception exception)
        {
            if (_quorum.IsOpen(replica)) AskInstead(replica);
            _quorum.Failed(replica, exception);
        }
    }

    private void Count(int replica, WriteStatus status)
    {
        _lacksDelete |= status == WriteStatus.StoredBesideDelete;
        if (status is WriteStatus.Stored or WriteStatus.StoredBesideDelete) _quorum.Succeeded(replica);
        else NotTaken(replica, status);
    }

    private LateMints Late() => _late ??= new LateMints(_services, _target.Key, _target.Bucket.Conflict, _range, _quorum.Homes);

    private void Spread(int minter, WriteReply minted)
    {
        _merge = new MergeCommand(_target.Key, minted.Set!, _target.Bucket.Conflict, _ringVersion) { IsNewWrite = true };
        _bytes = minted.Set!.ValueBytes();
        for (int i = 0, asked = _places.Count; i < asked; i++)
            if (i != minter && _quorum.IsOpen(i)) _ = MergeAsync(i);
    }

    /// <summary>Has a fallback take a replica's place. While nobody has minted the dot, it is asked for that in its turn.</summary>
    private void AskInstead(int replica)
    {
        if (Replace(replica) is >= 0 and var fallback && _merge is not null) _ = MergeAsync(fallback, isLate: true);
    }

    /// <summary>Sends the version to a replica. One that is asked late has a time of its own: that of the others is kept for all.</summary>
    private async Task MergeAsync(int replica, bool isLate = false)
    {
        var (target, standIn) = _places[replica];
        Task<WriteStatus>? call = null;
        WriteStatus status;
        _quorum.Asked(replica);
        target.Calls.Unanswered.Begin(_bytes);
        try
        {
            call = standIn is null && target.Node != _services.Node
                ? target.Calls.Merges.SendAsync(new BatchedMerge(target.Grain, _range, _merge!), _services)
                : target.Grain.MergeAsync(_merge! with { StandIn = standIn }).AsTask();
            status = await (isLate ? call.WaitAsync(Waits.Replica(_services, _target.Deadline), _services.Time) : call);
        }
        catch (Exception exception)
        {
            target.Calls.Unanswered.EndAfter(call, _bytes);
            if (_quorum.IsOpen(replica)) AskInstead(replica);
            _quorum.Failed(replica, exception);
            return;
        }

        // Before the quorum hears of it: who waits for that goes on at once, and may ask the same node again.
        target.Calls.Unanswered.EndAfter(call, _bytes);
        Count(replica, status);
    }

    /// <summary>A refusal that another replica would repeat; null when it is worth asking the next one.</summary>
    private RequestError? Refusal(WriteStatus status) => status switch
    {
        WriteStatus.PreconditionFailed => new(KvErrorCode.PreconditionFailed, "The condition does not hold for the key's present version."),
        WriteStatus.TooManySiblings => new(
            KvErrorCode.TooManySiblings,
            $"The key has reached the limit of {_services.Versioning.MaxSiblings} siblings or {_services.Versioning.MaxSiblingBytes} bytes of them: read it, resolve them, and write with the context of that read."),
        WriteStatus.OtherCell => IsForOtherCell,
        WriteStatus.NumberTooLarge => new(
            KvErrorCode.InvalidArgument,
            $"The counter would leave the numbers that it can have, which go from -{CounterCell.MaxNumber} to {CounterCell.MaxNumber}."),
        WriteStatus.TooManyElements => new(
            KvErrorCode.ValueTooLarge,
            $"The value has as many elements as {nameof(DataTypeOptions.MaxElements)} allows: remove some, or use another key."),
        WriteStatus.HoldsOther => new(KvErrorCode.QuorumNotMet, "A replica holds another version than those that were asked before."),
        _ => null,
    };

    /// <summary>Disks without space are the reason where the quorum could be met with space on them, and so is too much load.</summary>
    private WriteOutcome Missed(string detail)
    {
        if (_full > 0 && _quorum.IsWithinReach(_full))
            return new(_quorum.Failure($"{detail} Others have no disk space left.", KvErrorCode.StoreFull));
        return new(_overloaded > 0 && _quorum.IsWithinReach(_overloaded)
            ? _quorum.Failure($"{detail} Others have too much to do.", KvErrorCode.Overloaded)
            : _quorum.Failure(detail));
    }

    private void NotTaken(int replica, WriteStatus status)
    {
        if (status != WriteStatus.StaleRing && _quorum.IsOpen(replica)) AskInstead(replica);
        if (status == WriteStatus.StaleRing)
            (_refusals ??= new RingRefusals(_services, _range, _ringVersion, _target.Deadline)).Add(_quorum.NodeOf(replica));
        if (_quorum.IsOpen(replica) && _quorum.Counts(replica) && status == WriteStatus.StoreFull) _full++;
        if (_quorum.IsOpen(replica) && _quorum.Counts(replica) && status == WriteStatus.StoreOverloaded) _overloaded++;
        _quorum.Close(replica, status == WriteStatus.StoreFailed ? ReplicaStatus.Failed : ReplicaStatus.Refused, Describe(status));
    }

    private static string Describe(WriteStatus status) => status switch
    {
        WriteStatus.StoreFull => "The node's disk has no space left.",
        WriteStatus.StoreOverloaded => "Too much waits for the node's disk.",
        WriteStatus.StoreFailed => "The node's store has failed, or cannot be reached.",
        WriteStatus.BucketHasType => "The bucket has got a type, as far as the node knows: its values are changed by operations.",
        _ => status.ToString(),
    };

    private WriteOutcome Expired(string detail = "The deadline passed. The write may still exist on some replicas.") =>
        new(_quorum.Failure(detail, KvErrorCode.DeadlineExceeded));

    private readonly record struct Place(ReplicaReference Replica, StandIn? StandIn);

    private readonly record struct Wanted(
        ValueContent Content, CausalContext Context, Precondition? Precondition, VersionSet? Known, bool IsTouch, uint? KnownDigest);
}
