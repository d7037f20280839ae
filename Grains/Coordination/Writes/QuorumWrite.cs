// The quorum write of Dynamo (DeCandia et al., 2007, sections 4.5 and 4.6). One replica mints the version by giving it a dot. The
// coordinator sends the resulting version set to the other replicas, and answers after W acknowledgements. The rest finish in the
// background.
//
// Invariants:
// 1. A write succeeds only when W distinct nodes have stored its version set, or a merge of it. While the range moves, it needs such a
//    quorum among the old replicas and among the new. W is capped at the number of home replicas.
// 2. A strict quorum counts only home replicas. In a sloppy quorum, a fallback counts in place of one replica that has been given up, and
//    is told for which home replicas it must keep a hint.
// 3. The coordinator waits for one minter at a time, and asks the next only after a refusal, a failure or a timeout. Asking two at once
//    would turn one write into two siblings. If a minter that was given up has stored a version after all, LateMints withdraws the
//    duplicate where it would show as a sibling.
// 4. A retry under a newer ring sends the version that is already minted, and mints no other. If no mint is confirmed but one may have
//    happened, the write is not retried.
// 5. The minter counts toward W only when its store has the version, even if the others got it earlier. A conditional or last-write-wins
//    write also waits until the minter has stored it, failed or timed out.
// 6. A failed write is not rolled back, and may become visible later. The outcome says that it is stored nowhere only if no replica can
//    have minted it.

using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Writes;

/// <summary>Coordinates one write. It runs in the turns of one coordinator activation.</summary>
internal sealed class QuorumWrite
{
    private static readonly Backoff SyncRetry = Backoff.FromMilliseconds(20);

    /// <summary>A key's version vector must have room for this many epochs of each replica that may mint.</summary>
    private const int EpochsOfEach = 3;

    private readonly QuorumWriter _writer;
    private readonly WriteIntent _intent;
    private readonly WritePolicy _policy;
    private readonly Peers _peers;
    private readonly DataTarget _target;
    private readonly ReplicaTable _table;
    private readonly int _range;
    private readonly long _ringVersion;
    private readonly Quorum _quorum;
    private readonly FallbackList? _fallbacks;
    private readonly int _homes;
    private readonly int _widest;
    private readonly List<Place> _places;
    private RingRefusals? _refusals;
    private WriteReply? _minted;
    private bool _mayBeMinted;
    private bool _lacksDelete;
    private bool _isForgottenByMinter;
    private MergeCommand? _merge;
    private LateMints? _late;
    private string? _givenUp;
    private long _bytes;
    private int _full;
    private bool _lacksMemory;
    private int _overloaded;

    public QuorumWrite(QuorumWriter writer, DataTarget target, WriteIntent intent, WritePolicy policy)
    {
        var (table, n) = (writer.Peers.Replicas, target.Bucket.N);
        _range = target.RangeIn(table.Ring);
        _ringVersion = table.Ring.VersionOf(_range);
        (_writer, _intent, _policy, _peers, _target, _table) = (writer, intent, policy, writer.Peers, target, table);
        var other = table.Ring.LayoutOf(_range).OtherSide(target.Key.Bucket, target.Bucket);
        _widest = Math.Max(n, other.N);
        _quorum = new Quorum(
            table, target.W, table.HomeReplicas(_range, n), table.OtherHomeReplicas(_range, other.N), NeededReplicas.Of(other.W, other.N));
        _homes = _quorum.Homes.Length;
        _places = new List<Place>(_homes + 1);
        foreach (var home in _quorum.Homes) _places.Add(new Place(home, null));
        if (target.IsSloppy) _fallbacks = new FallbackList(_peers, table, _range, _quorum.Homes, target.Deadline, _quorum.IsLocal);
    }

    /// <summary>
    /// Writes, and waits for the quorum. If replicas with another ring make it fail, the write is retried under the newer ring.
    /// </summary>
    public async Task<WriteOutcome> RunAsync(TimeSpan syncWait)
    {
        if (_peers.Time.GetUtcNow() >= _target.Deadline) return Expired("The deadline passed before the write began; nothing was written.");
        LeaveOutTheUnreachable();
        if (_minted is { } minted) Spread(-1, minted);
        else if (!_quorum.IsWithinReach()) return await MissedAsync("Too few of the key's replicas are up; nothing was written.", syncWait);

        var minter = (Minter)Math.Max((int)_policy.MinterOf(_target), (int)MinterOfRequest());
        var (own, storesFirst) = (minter == Minter.Nearest ? OwnPlace() : -1, minter >= Minter.FirstDurably);
        // The read before a condition waits for the minter of every zone.
        var isInZone = _quorum.IsLocal && minter < Minter.FirstOfAllZones && HasRoomFor(_quorum.Homes.DistinctBy(_table.ZoneOf).Count());
        if (isInZone) _peers.LocalWrites.Note();
        while (_minted is null && _quorum.IsWithinReach() && NextMinter(own, isInZone) is >= 0 and var i)
        {
            var wait = Waits.Replica(_peers, _target.Deadline);
            var content = _mayBeMinted ? _policy.Repeat(_intent.Content) : _intent.Content;
            var command = new WriteCommand(
                _target.Key, content, _intent.Context, _target.Bucket.Conflict, _intent.Precondition, _intent.Known, _ringVersion,
                _peers.Time.GetUtcNow() + wait, _places[i].StandIn, _intent.IsTouch, _intent.KnownDigest)
            {
                KindVersion = _target.KindVersion,
                AsksForSeen = _late is not null,
                WriteId = _intent.Id,
            };
            var entrusted = _places[i].Replica.Calls.Entrusted;
            entrusted.Begin(0);
            var began = _peers.Time.GetTimestamp();
            var (reply, storing) = await MintAsync(i, command, wait, storesFirst);
            _peers.NoteWait(_target.Key, began, _places[i].Replica.Node);
            // The next minter must have this version before this one stops.
            var mustSpread = reply?.Status == WriteStatus.Stored && IMintLock.IsFor(command, _policy.IsOperation);
            entrusted.EndAfter(mustSpread ? _quorum.Settled : null, 0);
            if (reply is { Status: WriteStatus.Stored })
            {
                _late?.Add(reply, isKept: true);
                _minted = reply;
                if (_policy.AwaitsMinter || _intent.Precondition is not null) _quorum.Awaited = i;
                Spread(i, reply);
                if (storing is not null) _ = AwaitStoreAsync(i, storing, content.Value.Length);
            }
            else if (reply is not null && Refusal(reply.Status) is { } error) return await RefusedAsync(error, reply);
            else if (_peers.Time.GetUtcNow() >= _target.Deadline) return Expired();
        }

        if (_minted is null) return await MissedAsync("Too few replicas took the write. It may still exist on some of them.", syncWait);
        // A quorum that has already failed comes here too: after the deadline, the client gets the deadline's error.
        if (!_quorum.IsMet || !_quorum.IsDecided)
        {
            _ = _quorum.SettleAsync(_peers.Options.ReplicaTimeout, _peers.Time, AskInstead);
            var began = _peers.Time.GetTimestamp();
            var isDecided = await Waits.DecidedAsync(_peers, _quorum, _target.Deadline);
            _peers.NoteWait(_target.Key, began, isDecided ? _quorum.LastAwaited : null);
            if (!_quorum.IsMet && (!isDecided || _peers.Time.GetUtcNow() >= _target.Deadline)) return Expired();
        }

        // A rival's condition may have held too, since the replica that orders them has forgotten this write.
        if (_isForgottenByMinter && _intent.Precondition is not null && _quorum.IsMet)
            return new(_quorum.Failure("The replica that checked the condition did not store the write. It exists on others."));
        return _quorum.IsMet
            ? new WriteOutcome(null, _minted.Set, _minted.Dot, _lacksDelete)
            : await MissedAsync("Too few replicas acknowledged the write. It exists on some of them and may become visible.", syncWait);
    }

    /// <summary>Takes over a write whose version is minted and stored.</summary>
    public Task<WriteOutcome> ResumeAsync(WriteReply minted)
    {
        _minted = minted;
        return RunAsync(TimeSpan.Zero);
    }

    /// <summary>Takes over a write whose minter has been given up, and may have made a version all the same.</summary>
    public Task<WriteOutcome> ResumeAsync(string minter, Task<WriteReply> reply)
    {
        (_givenUp, _mayBeMinted) = (minter, true);
        Late().Watch(minter, reply);
        return RunAsync(TimeSpan.Zero);
    }

    /// <summary>What the request needs in any kind of bucket.</summary>
    private Minter MinterOfRequest()
    {
        // Without quorums that intersect, a condition's read could miss what another replica has minted.
        var intersects = !_target.W.IsLocal && QuorumArithmetic.Intersect(_target.R.Count, _target.W.Count, _target.Bucket.N);
        var mayTellEarly = intersects && HasRoomFor(_homes);
        // One replica puts conditional writes in order.
        if (_intent.Precondition is not null) return mayTellEarly ? Minter.First : Minter.FirstOfAllZones;
        return mayTellEarly ? Minter.Nearest : Minter.FirstDurably;
    }

    /// <summary>Whether the key's version vector has room for so many minters.</summary>
    private bool HasRoomFor(int minters) => minters * EpochsOfEach <= _writer.Versioning.MaxVectorEntries;

    /// <summary>True for a home replica in the zone that reads ask. One to which the range still moves may lack the key.</summary>
    private bool IsInZone(int place) =>
        place < _table.HomeReplicas(_range, _target.Bucket.N).Length && _table.IsLocal(_places[place].Replica.Node);

    /// <summary>The index of the next replica to ask for a mint; -1 if none is left. The preference list breaks ties.</summary>
    private int NextMinter(int own, bool isInZone)
    {
        var (next, best) = (-1, default((bool, bool, RoleRank, bool, RoleRank)));
        // A far replica is near to its own zone, and a stalling one delays its own requests anyway.
        var worstNear = !isInZone ? RoleRank.Yields : _peers.LocalWrites.AreKnown ? RoleRank.Far : RoleRank.Holds;
        for (var i = 0; i < _places.Count; i++)
        {
            if (!_quorum.IsOpen(i)) continue;
            var node = _places[i].Replica.Node;
            var (role, isNear) = (_peers.RoleOf(node), isInZone ? IsInZone(i) : i == own);
            var claim = isNear && role <= worstNear ? RoleRank.Holds : role;
            // A silent node would cost each write a time-out, and each fallback that mints takes room in the key's vector.
            var rank = (_peers.StandingOf(node) >= Standing.Silent, i >= _homes, claim, !isNear, role);
            if (next < 0 || rank.CompareTo(best) < 0) (next, best) = (i, rank);
        }

        return next;
    }

    /// <summary>The place of this node's replica, which mints without a message; -1 if the node has none, or spares its disk.</summary>
    private int OwnPlace()
    {
        for (var i = 0; i < _homes; i++)
            if (_places[i].Replica.Node == _peers.Node) return _peers.SparesOwnDisk ? -1 : i;
        return -1;
    }

    /// <summary>Handles a missed quorum. Retries under a newer ring, unless it is unknown whether a version was minted.</summary>
    private async Task<WriteOutcome> MissedAsync(string detail, TimeSpan syncWait)
    {
        var outcome = Missed(detail) with { IsStoredNowhere = _minted is null && !_mayBeMinted };
        if (outcome.Error is not { Code: KvErrorCode.QuorumNotMet } || _refusals is null) return outcome;
        if (_minted is null && _mayBeMinted) return outcome;
        if (!await _refusals.IsRingLearnedAsync() || _peers.Time.GetUtcNow() + syncWait >= _target.Deadline) return outcome;
        if (_target.IsOutdated(_peers.Catalog)) return outcome;
        if (syncWait > TimeSpan.Zero) await Task.Delay(syncWait, _peers.Time);
        var again = new QuorumWrite(_writer, _target, _intent, _policy) { _minted = _minted, _late = _late };
        return await again.RunAsync(SyncRetry.After(syncWait));
    }

    /// <summary>
    /// Handles a refusal. A condition may fail on this write's own version from a slow minter, and the client must not be told that nothing
    /// was written.
    /// </summary>
    private async Task<WriteOutcome> RefusedAsync(RequestError error, WriteReply refusal)
    {
        if (refusal.Status != WriteStatus.PreconditionFailed || _late is null) return new(error, Refusal: refusal.Status);
        if (await _late.FindStoredAsync(Waits.Half(_peers, _target.Deadline)) is { } stored)
            return await new QuorumWrite(_writer, _target, _intent, _policy) { _late = _late }.ResumeAsync(stored);
        return refusal.Seen is { } seen && _late.MayBeAmong(seen, _intent.Known?.Context ?? CausalContext.Empty)
            ? new(_quorum.Failure("The replica that checked the condition has failed. The key's new version may be this write."))
            : new(error, Refusal: refusal.Status);
    }

    private void LeaveOutTheUnreachable()
    {
        List<string>? withoutFallback = null;
        for (var i = 0; i < _homes; i++)
        {
            var node = _places[i].Replica.Node;
            if (node != _givenUp && _peers.IsWorthAsking(node, _fallbacks, _quorum.Needed)) continue;
            if (Replace(i) < 0) (withoutFallback ??= []).Add(node);
            _quorum.Close(i, ReplicaStatus.Down, null);
        }

        if (withoutFallback is null || _fallbacks is null) return;
        // No fallback is left for these replicas. The last reachable node keeps their hints, even if it is a home replica.
        var keeper = _places.FindLastIndex(target => target.Replica.Node != _givenUp && _peers.IsReachable(target.Replica.Node));
        if (keeper < 0) return;
        var targets = _places[keeper].StandIn?.Targets ?? [];
        _places[keeper] = _places[keeper] with { StandIn = new StandIn([.. targets, .. withoutFallback], _widest) };
    }

    /// <summary>Replaces a replica by the next fallback, and returns the fallback's index; -1 if no fallback or no time is left.</summary>
    private int Replace(int replica)
    {
        if (_fallbacks is not null && replica < _homes) _places[replica].Replica.Calls.StandIn(_peers.Time);
        if (_fallbacks?.Next(_places[replica].Replica.Node) is not { } fallback) return -1;
        var targets = _places[replica].StandIn?.Targets ?? [];
        if (replica < _homes) targets = targets.Add(_places[replica].Replica.Node);
        _places.Add(new Place(fallback, new StandIn(targets, _widest)));
        return _quorum.Add(fallback, replica);
    }

    /// <summary>
    /// Asks one replica to mint. The reply is null after a failure or a timeout, which the quorum records. The minter may reply before it
    /// has stored the version, so that the others store it at the same time. Storing then completes with its final reply.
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
            call = target.MintAsync(command, _policy.IsOperation, early);
            await (early is null ? (Task)call : Task.WhenAny(early.Task, call)).WaitAsync(wait, _peers.Time);
            isStoring = !call.IsCompleted;
            if (isStoring) return (await early!.Task, call);
            var reply = await call;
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
            if (call is not null) Late().Watch(target.Node, call);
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
        await ((Task)storing).ConfigureAwait(Turns.InTurn);
        _places[replica].Replica.Calls.Unanswered.End(bytes);
        try
        {
            var status = (await storing).Status;
            _isForgottenByMinter = status != WriteStatus.Stored;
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

    private LateMints Late() => _late ??= new LateMints(_peers, _writer.Repair, _target, _policy, _range, _quorum.Homes)
    {
        HasReceipts = _intent.Id is not null,
    };

    private void Spread(int minter, WriteReply minted)
    {
        _merge = new MergeCommand(_target.Key, minted.Set!, _target.Bucket.Conflict, _ringVersion)
        {
            IsNewWrite = true,
            KindVersion = _target.KindVersion,
            Replaces = minted.Replaces,
        };
        _bytes = minted.Set!.ValueBytes();
        for (int i = 0, asked = _places.Count; i < asked; i++)
            if (i != minter && _quorum.IsOpen(i)) _ = MergeAsync(i);
    }

    /// <summary>
    /// Replaces a replica by a fallback, and sends that the version. If none is minted yet, the fallback becomes a candidate for minting.
    /// </summary>
    private void AskInstead(int replica)
    {
        if (Replace(replica) is >= 0 and var fallback && _merge is not null) _ = MergeAsync(fallback, isLate: true);
    }

    /// <summary>Sends the version to a replica. The first replicas share one timeout, and one that is asked later gets its own.</summary>
    private async Task MergeAsync(int replica, bool isLate = false)
    {
        var (target, standIn) = _places[replica];
        Task<WriteStatus>? call = null;
        WriteStatus status;
        _quorum.Asked(replica);
        target.Calls.Unanswered.Begin(_bytes);
        try
        {
            call = target.MergeAsync(standIn is null ? _merge! : _merge! with { StandIn = standIn });
            status = await (isLate ? call.WaitAsync(Waits.Replica(_peers, _target.Deadline), _peers.Time) : call);
        }
        catch (Exception exception)
        {
            target.Calls.Unanswered.EndAfter(call, _bytes);
            if (_quorum.IsOpen(replica)) AskInstead(replica);
            _quorum.Failed(replica, exception);
            return;
        }

        // End the call before the quorum counts it: the waiting request resumes at once, and may call the same node again.
        target.Calls.Unanswered.EndAfter(call, _bytes);
        Count(replica, status);
    }

    private RequestError? Refusal(WriteStatus status) => _policy.RefusalOf(status, _writer.Versioning);

    /// <summary>The error for a missed quorum. It blames full or overloaded stores if the quorum could have been met with them.</summary>
    private WriteOutcome Missed(string detail)
    {
        if (_full > 0 && _minted is null && !_mayBeMinted) detail = "Too few replicas can take the write; nothing was written.";
        var lacking = _lacksMemory ? "memory left for new keys" : "disk space left";
        if (_full > 0 && _quorum.IsWithinReach(_full))
            return new(_quorum.Failure($"{detail} Others have no {lacking}.", KvErrorCode.StoreFull));
        return new(_overloaded > 0 && _quorum.IsWithinReach(_overloaded)
            ? _quorum.Failure($"{detail} Others have too much to do.", KvErrorCode.Overloaded)
            : _quorum.Failure(detail));
    }

    private void NotTaken(int replica, WriteStatus status)
    {
        if (status != WriteStatus.StaleRing && _quorum.IsOpen(replica)) AskInstead(replica);
        if (status is WriteStatus.StaleRing or WriteStatus.NeedsConsensus or WriteStatus.BucketHasType)
            (_refusals ??= new RingRefusals(_peers, _range, _ringVersion, _target.Deadline)).Add(_quorum.NodeOf(replica));
        if (_quorum.IsOpen(replica) && _quorum.Counts(replica) && status is WriteStatus.StoreFull or WriteStatus.MemoryFull) _full++;
        _lacksMemory |= status == WriteStatus.MemoryFull;
        if (_quorum.IsOpen(replica) && _quorum.Counts(replica) && status == WriteStatus.StoreOverloaded) _overloaded++;
        _quorum.Close(replica, status == WriteStatus.StoreFailed ? ReplicaStatus.Failed : ReplicaStatus.Refused, Describe(status));
    }

    private static string Describe(WriteStatus status) => status switch
    {
        WriteStatus.StoreFull => "The node's disk has no space left.",
        WriteStatus.MemoryFull => "The node is near its memory limit and refuses new keys.",
        WriteStatus.StoreOverloaded => "Too much waits for the node's disk.",
        WriteStatus.StoreFailed => "The node's store has failed, or cannot be reached.",
        WriteStatus.BucketHasType => "The bucket has got a type, as far as the node knows: its values are changed by operations.",
        WriteStatus.NeedsConsensus => "The bucket is changing its consistency, type or n, or may have done so.",
        _ => status.ToString(),
    };

    private WriteOutcome Expired(string detail = "The deadline passed. The write may still exist on some replicas.") =>
        new(_quorum.Failure(detail, KvErrorCode.DeadlineExceeded));

    private readonly record struct Place(ReplicaReference Replica, StandIn? StandIn);
}
