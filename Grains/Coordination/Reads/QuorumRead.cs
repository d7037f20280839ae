// The quorum read of Dynamo (DeCandia et al., 2007, sections 4.5 and 5). It asks all home replicas of a key, merges their answers once R
// have come, and repairs stale replicas in the background. NarrowRead first tries with only R replicas.
//
// Invariants:
// 1. The result is the merge of at least R answers, requested under one version of the range, without what range tombstones have deleted.
//    No answer is chosen over another, so the order in which they arrive does not matter.
// 2. A strict read counts only home replicas that have all that they ever acknowledged, and so none that is being refilled. With R + W > N,
//    it therefore sees every write that a strict quorum acknowledged before the read began.
// 3. A sloppy read uses the answers of fallbacks and of home replicas that were recently away. But it waits for the other home replicas
//    until R of them have answered, or none is left. A hedged request counts like a home replica, if its fallback has the key.
// 4. Only R home replicas can establish that a key has no record, because a fallback lacks most keys. If some of them were recently away,
//    the read also asks the fallbacks, and then the home replicas again: a hint may have been handed off in between.
// 5. An answer that fails its checksum counts toward no quorum. In a digest read, a version whose value no replica delivers fails the read,
//    which never returns an older version instead.
// 6. Read repair only merges, so it cannot undo a write. The client does not wait for it, and a later read may still return an older
//    version of a write that has not reached its quorum.

using System.Runtime.InteropServices;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Reads;

/// <summary>
/// Coordinates one read. For a large value, one replica sends the value and the others send digests. It runs in the turns of one
/// coordinator activation.
/// </summary>
internal sealed partial class QuorumRead
{
    /// <summary>Longer pauses would give up much of the request's time.</summary>
    internal static readonly Backoff Retry = Backoff.FromMilliseconds(50, 400);

    private readonly QuorumReader _reader;
    private readonly Peers _peers;
    private readonly DataTarget _target;
    private readonly UInt128 _position;
    private readonly long _ringVersion;
    private readonly ImmutableArray<ReplicaReference> _homes;
    private readonly FallbackList? _fallbacks;
    private readonly ReadAnswers _answers;
    private readonly bool _isLarge;
    private readonly long _started;
    private readonly ValueFetch? _fetch;
    private RingRefusals? _refusals;
    private List<Task>? _awaited;
    private int _damaged = -1;
    private int _damagedHomes;

    private QuorumRead(QuorumReader reader, DataTarget target)
    {
        var peers = reader.Peers;
        var (table, key, isSloppy) = (peers.Replicas, target.Key, target.IsSloppy);
        _position = target.Position();
        var range = KeySpace.RangeOf(_position, table.Ring.KeyRanges);
        (_reader, _peers) = (reader, peers);
        _target = target;
        _ringVersion = table.Ring.VersionOf(range);
        _started = peers.Time.GetTimestamp();
        _isLarge = reader.ValueSizes.Find(_position) >= peers.Options.DigestReadFromBytes;
        _homes = table.HomeReplicas(range, target.Bucket.N);
        _answers = new ReadAnswers(_homes.Length, target.Bucket.Conflict);
        // Fallbacks and lagging replicas that lack a write answer as fast as a replica that has it, and must not form a quorum without it.
        Quorum = new Quorum(table, target.R, _homes, []) { WaitsForHomes = true, Lagging = isSloppy && table.MayMissWrites(target) ? Lagging() : 0 };
        if (isSloppy) _fallbacks = new FallbackList(peers, table, range, _homes, target.Deadline, Quorum.IsLocal);
        if (ChooseSource() is >= 0 and var source)
            _fetch = new ValueFetch(peers, reader.Repair, Quorum, _answers, _homes, source, target, _ringVersion, RefusedBy);
    }

    public Quorum Quorum { get; }

    /// <summary>
    /// True if a retry may meet the quorum: a strict read met a replica that is being refilled, or no answer had the key while home
    /// replicas were slow or failed.
    /// </summary>
    public bool MetIncomplete { get; private set; }

    /// <summary>Reads, and waits for the quorum.</summary>
    public static Task<(RequestError? Error, VersionSet? Set)> RunAsync(QuorumReader reader, DataTarget target, bool isForCondition = false)
    {
        var minters = isForCondition ? MintersOfOtherZones(reader.Peers, target) : [];
        // A create needs nothing from the replica that checks its condition, so the other minters may be the whole quorum.
        var isNarrow = minters.IsEmpty || (target.IsCreate && minters.Length >= target.R.Count);
        return isNarrow ? new NarrowRead(reader, target).RunAsync(minters) : AskAllAsync(reader, target, minters);
    }

    /// <summary>
    /// Reads from all home replicas. It retries until the deadline if too few of them have confirmed that the key is missing, or if
    /// replicas are being refilled: a new node soon learns that it lacks nothing. If replicas have another ring, it retries under the
    /// newer one.
    /// </summary>
    public static async Task<(RequestError? Error, VersionSet? Set)> AskAllAsync(
        QuorumReader reader, DataTarget target, ImmutableArray<ReplicaReference> minters)
    {
        var (peers, deadline) = (reader.Peers, target.Deadline);
        RequestError? missed = null;
        var haveKeepersSpoken = !target.IsSloppy;
        for (var wait = Retry.First; ; wait = Retry.After(wait))
        {
            var read = Start(reader, target, minters);
            // They are not needed for the quorum, so they must leave time for the write.
            if (read._awaited is { } calls) await Waits.EndsWithinAsync(Task.WhenAll(calls), Waits.Half(peers, deadline), peers.Time);
            // Another try waits for them again only if they have answered.
            if (read._awaited?.Exists(static call => !call.IsCompleted) == true) minters = [];
            if ((await read.WaitAsync() ?? await read.AwaitWitnessesAsync(wait)) is not { } error)
            {
                var joined = read.Join();
                if (joined.IsNothing && !read.IsKnownToBeNothing && read._fetch is null)
                {
                    // The quorum did not wait for home replicas that lately came back. Only their answers can tell now whether
                    // there is a value, and another try would ask all of them anew.
                    await Waits.EndsWithinAsync(read.Quorum.Settled, Waits.Replica(peers, deadline), peers.Time);
                    joined = read.Join();
                }

                if (!joined.IsNothing) return (null, joined);
                if (read.IsKnownToBeNothing)
                {
                    if (haveKeepersSpoken || !read.MayLackWhatOthersKeep) return (null, joined);
                    // A hint may be handed off before its fallback answers. The next attempt finds it on the home replicas.
                    haveKeepersSpoken = true;
                    if (await read.AskKeepersAsync() is { IsNothing: false } kept) return (null, kept);
                    continue;
                }

                error = read.Quorum.Failure(
                    "Too few of the key's home replicas answered the read. Others have nothing of the key, which says nothing of whether "
                    + "there is a value.") with
                { Got = read.Answered };
                read.MetIncomplete = read.Quorum.Outcomes()[..read._homes.Length].Any(static home => home.Status is ReplicaStatus.Pending or ReplicaStatus.TimedOut or ReplicaStatus.Failed);
            }

            if (read._damagedHomes > 0 && await read.IsLostAsync()) return (RequestError.Lost, null);
            // The previous attempt's outcomes tell the client more than those of an attempt that the deadline cut off.
            if (error.Code == KvErrorCode.DeadlineExceeded) return (missed is null || read.Quorum.IsMet ? error : missed with { Code = error.Code, Detail = error.Detail }, null);
            if (read._refusals is { } refusals && await refusals.IsRingLearnedAsync() && peers.Time.GetUtcNow() < deadline)
            {
                if (read._target.IsOutdated(peers.Catalog)) return (error, null);
                if (wait == Retry.First) continue;
                read.MetIncomplete = true;
            }

            if (!read.MetIncomplete || peers.Time.GetUtcNow() + wait >= deadline) return (error, null);
            missed = error;
            await Task.Delay(wait, peers.Time);
        }
    }

    /// <summary>Asks every home replica whose node can be reached; the answers come in while the caller waits for the quorum.</summary>
    public static QuorumRead Start(QuorumReader reader, DataTarget target, ImmutableArray<ReplicaReference> awaited = default)
    {
        var read = new QuorumRead(reader, target);
        for (var i = 0; i < read._homes.Length; i++)
        {
            if (reader.Peers.IsWorthAsking(read._homes[i].Node, read._fallbacks, read.Quorum.Needed))
            {
                var call = read.AskAsync(i, read._homes[i], isLate: false, forDigest: read._fetch is { } other && other.Source != i);
                if (read._fetch is { } fetch && fetch.Source == i) fetch.SourceCall = call;
                if (!awaited.IsDefault && Quorum.IsAmong(awaited, read._homes[i].Node)) (read._awaited ??= []).Add(call);
                continue;
            }

            read.StandIn(i);
            read.Quorum.Close(i, ReplicaStatus.Down, null);
        }
        _ = read.RepairAsync();
        return read;
    }

    /// <summary>Waits for the quorum and, in a digest read, for the values. Returns null on success.</summary>
    public async ValueTask<RequestError?> WaitAsync()
    {
        var began = _peers.Time.GetTimestamp();
        var isDecided = await Waits.DecidedAsync(_peers, Quorum, _target.Deadline);
        _peers.NoteWait(_target.Key, began, isDecided ? Quorum.LastAwaited : null);
        if (Quorum.IsMet) return _fetch is null ? null : await _fetch.RunAsync();
        return isDecided && _peers.Time.GetUtcNow() < _target.Deadline
            ? Quorum.Failure("Too few of the key's home replicas answered the read.")
            : Quorum.Failure("The deadline passed before enough home replicas answered.", KvErrorCode.DeadlineExceeded);
    }

    /// <summary>The join of the answers so far; in a read with digests, of those that <see cref="WaitAsync"/> had values for.</summary>
    public VersionSet Join()
    {
        var joined = _peers.Deletions.Apply(_target.Key, _fetch?.Result ?? _answers.Join());
        _reader.ValueSizes.Note(_position, joined.ValueBytes());
        return joined;
    }

    /// <summary>
    /// The home replica that sends the value in a digest read: the fastest of the best standing, and for a local quorum one in the zone.
    /// Returns -1 if all are to send values: the value is not known to be large, or no latencies are known by which to call a replica slow.
    /// </summary>
    private int ChooseSource()
    {
        if (_homes.Length < 2 || !_isLarge) return -1;
        var (source, best) = (-1, default((Standing, TimeSpan)));
        for (var i = 0; i < _homes.Length; i++)
        {
            var latency = _homes[i].Calls.Latency(isLarge: true);
            if (latency.P99 is null || !Quorum.Counts(i) || !_peers.IsWorthAsking(_homes[i].Node, _fallbacks, Quorum.Needed)) continue;
            var rank = (_peers.StandingOf(_homes[i].Node), latency.Median);
            if (source < 0 || rank.CompareTo(best) < 0) (source, best) = (i, rank);
        }
        return source;
    }

    /// <summary>
    /// The first reachable home replica of each zone, except the one that checks a condition. Each has all local writes of its zone, which
    /// a read quorum may miss. Any write may ask for a local quorum, unless the bucket is strong.
    /// </summary>
    private static ImmutableArray<ReplicaReference> MintersOfOtherZones(Peers peers, DataTarget target)
    {
        if (target.Bucket.Consistency == Consistency.Strong) return [];
        var table = peers.Replicas;
        var homes = table.HomeReplicas(target.RangeIn(table.Ring), target.Bucket.N);
        var minters = new List<ReplicaReference>(homes.Length);
        foreach (var role in (ReadOnlySpan<RoleRank>)[RoleRank.Holds, RoleRank.Far, RoleRank.Yields, RoleRank.Resigned])
        {
            foreach (var home in homes)
            {
                var isMinter = peers.RoleOf(home.Node) == role && peers.IsReachable(home.Node);
                // After its handover, its zone's writes are minted elsewhere.
                if (isMinter && peers.ConditionOf(home.Node) is { Handover: > 0 })
                    isMinter = role == RoleRank.Far && peers.Members.Current.Members.Any(HasLocalWrites);
                foreach (var earlier in minters) isMinter &= table.ZoneOf(earlier) != table.ZoneOf(home);
                if (isMinter) minters.Add(home);
            }
        }

        return minters.Count > 1 ? [.. CollectionsMarshal.AsSpan(minters)[1..]] : [];

        static bool HasLocalWrites(MemberState member) => member.Record.Facts.Condition?.HasLocalWrites == true;
    }

    private uint Lagging()
    {
        var lagging = 0u;
        for (var i = 0; i < _homes.Length; i++)
            if (_homes[i].Calls.MayLag(_peers.Time)) lagging |= 1u << i;
        return lagging;
    }

    /// <summary>Replaces a replica that is given up by the next fallback, and notes that it may be missing writes too.</summary>
    private void StandIn(int replica)
    {
        if (_fallbacks is not null && replica < _homes.Length) _homes[replica].Calls.StandIn(_peers.Time);
        AskInstead(replica);
    }

    /// <summary>Asks the next fallback in place of a replica, if there is one and time for it.</summary>
    private void AskInstead(int replica)
    {
        // The hedged request replaces the failed replica, unless that is of a zone that does not count. If the hedge itself has failed,
        // nothing needs replacing.
        if (_hedge >= 0 && (replica == _hedge || Quorum.Counts(replica)))
        {
            if (_isHedgeEmpty) Quorum.Succeeded(_hedge);
            _hedge = -1;
            return;
        }

        if (_fallbacks?.Next(Quorum.NodeOf(replica)) is not { } fallback) return;
        _ = AskAsync(Quorum.Add(fallback, replica), fallback, isLate: true);
    }

    private async Task AskAsync(int replica, ReplicaReference target, bool isLate, bool forDigest = false)
    {
        Quorum.Asked(replica);
        var asked = isLate ? _peers.Time.GetTimestamp() : _started;
        try
        {
            var call = forDigest ? target.ReadDigestAsync(_target.Key, _ringVersion) : target.ReadAsync(_target.Key, _ringVersion);
            // The first replicas share one timeout, and one that is asked later gets its own.
            var counted = target.Calls.Unanswered.CountAsync(call);
            var reply = isLate ? await counted.WaitAsync(Waits.Replica(_peers, _target.Deadline), _peers.Time) : await counted;
            var isLarge = reply.Set?.ValueBytes() >= _peers.Options.DigestReadFromBytes && !forDigest;
            target.Calls.Latency(isLarge).Record(_peers.Time.GetElapsedTime(asked));
            Take(replica, _peers.Deletions.Apply(_target.Key, reply), forDigest);
        }
        catch (Exception exception)
        {
            if (Quorum.IsOpen(replica)) StandIn(replica);
            Quorum.Failed(replica, exception);
        }
    }

    private void RefusedBy(string node)
    {
        var range = KeySpace.RangeOf(_position, _peers.Replicas.Ring.KeyRanges);
        (_refusals ??= new RingRefusals(_peers, range, _ringVersion, _target.Deadline)).Add(node);
    }

    private void Take(int replica, ReadReply reply, bool isDigest)
    {
        if (!Quorum.IsOpen(replica)) return;
        if (reply.IsUnsure && _target.NeedsWitnesses) (_unsure ??= []).Add(replica);
        switch (reply.Status)
        {
            case ReadStatus.Found or ReadStatus.Missing when !_target.Fits(reply):
                RefusedBy(Quorum.NodeOf(replica));
                Quorum.Close(replica, ReplicaStatus.Refused, "The replica knows another kind of bucket.");
                break;
            case ReadStatus.Found or ReadStatus.Missing when reply.CompleteUpTo < _homes.Length && _fallbacks is null:
                MetIncomplete = true;
                Quorum.Close(replica, ReplicaStatus.Refused, "The replica's node is being filled by the others because its disk was lost, or cannot rule out yet that it was.");
                break;
            // Replicas in one process share their version sets, so each is verified once. A digest was verified by its sender.
            case ReadStatus.Found when isDigest || _answers.Has(reply.Set!) || reply.Set!.Verify():
                _answers.Keep(replica, reply.Set!, isDigest);
                Quorum.Succeeded(replica, isHedge: replica == _hedged);
                break;
            case ReadStatus.Missing:
                _answers.Keep(replica, VersionSet.Empty);
                if (replica == _hedge) _isHedgeEmpty = true;
                else Quorum.Succeeded(replica);
                break;
            case ReadStatus.StaleRing:
                RefusedBy(Quorum.NodeOf(replica));
                Quorum.Close(replica, ReplicaStatus.Refused, "The replica has another ring.");
                break;
            default:
                // The value was corrupted on the replica or in transit. It counts toward no quorum, and read repair replaces it.
                _answers.Keep(replica, VersionSet.Empty);
                if (replica < _homes.Length) (_damaged, _damagedHomes) = (replica, _damagedHomes + 1);
                AskInstead(replica);
                Quorum.Close(replica, ReplicaStatus.Refused, "The replica's value does not match its checksum.");
                break;
        }

        // No home replica is pending any more, so an empty hedge has none to replace.
        if (_hedge >= 0 && _isHedgeEmpty && !Enumerable.Range(0, _homes.Length).Any(Quorum.IsOpen))
            Quorum.Close(_hedge, ReplicaStatus.Ok, "Its answer does not count: it has nothing of the key.");
    }

    private async Task RepairAsync()
    {
        var waited = _fallbacks is null ? TimeSpan.Zero : await HedgeAsync();
        await Quorum.SettleAsync(_peers.Options.ReplicaTimeout - waited, _peers.Time, StandIn);
        var joined = _answers.Join();
        if (IsUnknownElsewhere(joined))
            _reader.Repair.Start(_homes[_damaged], new MergeCommand(_target.Key, joined, _target.Bucket.Conflict, _ringVersion));
        if (IsBeingWritten(_peers, joined)) return;
        VersionSet? whole = null;
        for (var i = 0; i < _homes.Length; i++)
        {
            if (_answers[i] is not { } answer || ReferenceEquals(answer, joined)) continue;
            if (ReferenceEquals(VersionSets.Sync(answer, joined, _target.Bucket.Conflict), answer)) continue;
            if (_fetch is not null && whole is null && (whole = await _fetch.ForRepairAsync(joined)) is null) return;
            _reader.Repair.Start(_homes[i], new MergeCommand(_target.Key, whole ?? joined, _target.Bucket.Conflict, _ringVersion));
        }
    }

    /// <summary>
    /// True while the last write's coordinator may still be sending it to replicas. Read repair would only add to the load that delays
    /// them.
    /// </summary>
    internal static bool IsBeingWritten(Peers peers, VersionSet joined) =>
        joined.Context.LatestWrite.Time > peers.Time.GetUtcNow() - peers.Options.ReplicaTimeout;

    /// <summary>
    /// True when one copy is damaged and every other home replica has said that it has none: whatever was lost, no other replica ever
    /// acknowledged it. The damaged copy is merged with nothing, so that it counts towards quorums again. An only copy stays as it is.
    /// </summary>
    private bool IsUnknownElsewhere(VersionSet joined) =>
        _damaged >= 0 && joined.Context.IsEmpty && _homes.Length > 1 && Enumerable.Range(0, _homes.Length).All(i => i == _damaged || Quorum.HasSucceeded(i));
}
