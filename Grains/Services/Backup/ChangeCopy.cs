// A backup of one moment is a full copy or an earlier restore point, followed by the keys that have changed since, up to a cut. A cut is a
// consistent snapshot of all nodes' registers: see ClusterCuts. These invariants hold:
//
// 1. The backup holds a lease, under which each node keeps a history of its changed keys. It notes its positions in those histories before
//    the full copy begins, so every later change is named in them. If too many histories have gaps, it is not of one moment.
// 2. A named key stays to be copied until a record of it is written that is sure: a register must be chosen, and its transaction decided.
// 3. Each linearizable key that is still to be copied at the cut is read as it was at the cut. The others have not changed since their
//    copy. Keys of other buckets are read as they are then.
// 4. A transaction's writes are all in the backup if its table had the commit at the cut, and otherwise none is. So all pages of a cut
//    must have read the same state of each table. The next increment reads the keys of undecided transactions again.
// 5. A later record of a key replaces the earlier ones. So a cut that fails is simply made again, and its records do no harm.

using OrleansKv.Backup;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Backup;

/// <summary>The calls of a backup. Each is repeated until it has an answer.</summary>
internal interface IBackupCalls
{
    Task<HistoryReply> FollowAsync(HistoryRequest request, CancellationToken cancellationToken);

    Task<(BackupPageHead Head, ImmutableArray<KeyVersions> Records)> ReadAsync(BackupCursor at, CancellationToken cancellationToken);

    void SayWaiting(string reason, TimeSpan waited);

    /// <summary>Another front door may be on the larger side of a partition.</summary>
    void UseNextDoor();
}

/// <summary>Where the next increment goes on: the positions in the histories, and the keys whose transactions were undecided.</summary>
internal sealed record ResumePoint(HistoryCursor Cursor, ImmutableArray<ObjectKey> Open);

/// <summary>The backup cannot be of one moment.</summary>
/// <param name="status">Says whether a new full backup would help: it does if the history is lost or uncovered.</param>
/// <param name="reason">A sentence.</param>
internal sealed class NoMomentException(HistoryStatus status, string reason) : Exception(reason)
{
    public HistoryStatus Status => status;
}

/// <summary>
/// Copies the keys that have changed since a position, and ends with their states at one cut. A later record of a key replaces the
/// earlier ones, and an empty one says that the key is gone. It runs in <c>kv backup</c>, and calls the cluster.
/// </summary>
/// <param name="calls">The cluster.</param>
/// <param name="source">Its identity and key ranges.</param>
/// <param name="isRepository">See <see cref="HistoryRequest.IsRepository"/>.</param>
/// <param name="patience">How long a step is tried again.</param>
/// <param name="time">The clock for that.</param>
internal sealed class ChangeCopy(IBackupCalls calls, BackupSource source, bool isRepository, TimeSpan patience, TimeProvider time)
{
    private const int RangesAtOnce = 4;

    /// <summary>After so many cuts have failed, the nodes may be too far apart or too busy for a short hold.</summary>
    private const int ShortHolds = 6;

    /// <summary>One attempt may outlast the patience, as when the backup's reader stalls.</summary>
    private const int LeastAttempts = ShortHolds + 2;

    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private readonly HashSet<ObjectKey> _names = [];

    /// <summary>The ballot of each transaction table that the pages of the present cut have read.</summary>
    private readonly Dictionary<ObjectKey, long> _tables = [];

    /// <summary>By bucket, as the cluster has last told.</summary>
    private readonly Dictionary<string, string?> _separators = CatalogState.Empty.Apply(source.Catalog).Buckets.Values
        .ToDictionary(static entry => entry.Name, static entry => entry.Properties?.PartitionBy);

    private HistoryCursor _cursor = null!;
    private long _catalog = source.Catalog.Version;
    private long _renewedAt;

    /// <summary>
    /// The nodes keep the states of a cut in memory while it is read. So more changed keys than this are copied before it.
    /// </summary>
    public int FewNames { get; init; } = 20_000;

    /// <summary>Bounds the memory for names: so many are copied at once.</summary>
    public int MostNames { get; init; } = 500_000;

    /// <summary>Whether to go on without the replicas that stay away. Their gaps are then among the notes.</summary>
    public bool AllowsGaps { get; init; }

    /// <summary>Takes records, and the head of their page. It is called for several pages at once, but for no key twice at once.</summary>
    public required Func<BackupPageHead, List<KeyVersions>, CancellationToken, Task> Write { get; init; }

    /// <summary>Begins at an earlier cut, or with null at the present. A full copy must begin after that.</summary>
    /// <exception cref="NoMomentException">The cluster keeps no history.</exception>
    public async Task BeginAsync(ResumePoint? from, CancellationToken cancellationToken)
    {
        for (var since = time.GetTimestamp(); await RenewLeaseAsync(cancellationToken) is { Status: not HistoryStatus.Ok } refusal;)
            await WaitAsync(refusal, since, cancellationToken);
        _cursor = from?.Cursor ?? await StartAsync(cancellationToken);
        Add(from?.Open ?? []);
    }

    /// <summary>Has keys read again. Safe on any thread.</summary>
    public void Add(IEnumerable<ObjectKey> keys)
    {
        lock (_lock) _names.UnionWith(keys);
    }

    /// <summary>To be called now and then during a full copy: nodes may leave, or trim their histories, before that ends.</summary>
    /// <exception cref="NoMomentException">The history is lost, and no gaps are allowed.</exception>
    public async Task PollAsync(CancellationToken cancellationToken)
    {
        var reply = await CollectAsync(cut: null, cancellationToken);
        if (reply.Status == HistoryStatus.Lost && !AllowsGaps) throw new NoMomentException(reply.Status, reply.Reason!);
        // A key that cannot be read now stays among the names.
        if (reply.Status == HistoryStatus.More) await CopyAsync(Names(), cut: null, takesGaps: false, cancellationToken);
    }

    /// <summary>Returns the cut's time and catalog, and where the next increment goes on.</summary>
    /// <remarks><paramref name="takesGaps"/>: whether the backup has gaps already, so that no wait can make it whole.</remarks>
    /// <exception cref="NoMomentException">No cut succeeded in time.</exception>
    public async Task<(BackupSource Moment, ResumePoint Next)> FinishAsync(bool takesGaps, CancellationToken cancellationToken)
    {
        var (since, backlog) = (time.GetTimestamp(), int.MaxValue);
        for (var (cuts, failures) = (0, 0); ;)
        {
            var (reply, names) = (await CollectAsync(cut: null, cancellationToken), _names.Count);
            // Where writers are as fast as the copy, the backlog stops shrinking. A cut may have failed for the size of its values.
            var isBehind = names > (cuts > 0 ? 0 : FewNames) && names < backlog;
            if (reply.Status == HistoryStatus.More || (reply.Status == HistoryStatus.Ok && isBehind))
            {
                backlog = reply.Status == HistoryStatus.More ? int.MaxValue : names;
                reply = await CopyAsync(Names(), cut: null, takesGaps, cancellationToken);
                if (_names.Count < names && cuts == 0) since = time.GetTimestamp();
                if (reply.Status == HistoryStatus.Ok && _names.Count < names) continue;
            }

            if (reply.Status == HistoryStatus.Ok) reply = await CutAsync(isPatient: cuts++ >= ShortHolds, takesGaps, cancellationToken);
            if (reply.Status == HistoryStatus.Ok) return (reply.Source!, new(_cursor, [.. Sorted(_names)]));
            if (AllowsGaps && !takesGaps && time.GetElapsedTime(since) >= patience) (takesGaps, since) = (true, time.GetTimestamp());
            await WaitAsync(reply, since, cancellationToken, mayGiveUp: ++failures >= LeastAttempts);
            backlog = int.MaxValue;
        }
    }

    private static IEnumerable<ObjectKey> Sorted(IEnumerable<ObjectKey> keys) => keys.OrderBy(KeyHash.Of);

    private List<ObjectKey> Names()
    {
        lock (_lock) return [.. _names];
    }

    /// <summary>Waits for silent nodes: their histories may later show gaps, and too many gaps would end the backup.</summary>
    private async Task<HistoryCursor> StartAsync(CancellationToken cancellationToken)
    {
        for (var since = time.GetTimestamp(); ;)
        {
            var reply = await CallAsync(HistoryStep.Read, cursor: null, cut: null, cancellationToken);
            if (reply.Status == HistoryStatus.Ok || time.GetElapsedTime(since) >= patience) return reply.Cursor!;
            await WaitAsync(reply, since, cancellationToken, mayGiveUp: false);
        }
    }

    private async Task<HistoryReply> CutAsync(bool isPatient, bool takesGaps, CancellationToken cancellationToken)
    {
        var made =
            await calls.FollowAsync(new(HistoryStep.Cut, source.Catalog.Cluster, isRepository, IsPatient: isPatient), cancellationToken);
        var reply = made is { Source.Gaps: [var gap, ..] } && !takesGaps ? new(HistoryStatus.Void, gap) : made;
        if (reply.Status == HistoryStatus.Ok)
        {
            var catalog = CatalogState.Empty.Apply(made.Source!.Catalog);
            _tables.Clear();
            reply = await CollectAsync(made.Cut, cancellationToken);
            var names = _names.ToLookup(key => catalog.EntryOf(key.Bucket).Properties?.Consistency == Consistency.Linearizable);
            if (reply.Status == HistoryStatus.Ok) reply = await CopyAsync([.. names[true]], made.Cut, takesGaps, cancellationToken);
            await CallAsync(HistoryStep.End, cursor: null, made.Cut, cancellationToken);
            if (reply.Status == HistoryStatus.Ok) reply = await CopyAsync([.. names[false]], cut: null, takesGaps, cancellationToken);
        }
        else if (made.Cut is not null)
        {
            await CallAsync(HistoryStep.End, cursor: null, made.Cut, cancellationToken);
        }

        return reply.Status == HistoryStatus.Ok ? made : reply;
    }

    /// <summary>Reads names up to a cut. Without one, it stops at the histories' ends, or with "more" when it has enough names.</summary>
    private async Task<HistoryReply> CollectAsync(BackupCut? cut, CancellationToken cancellationToken)
    {
        for (var since = time.GetTimestamp(); ;)
        {
            if (cut is null && time.GetElapsedTime(_renewedAt) > ClusterHistory.ShortLease / 5)
                await RenewLeaseAsync(cancellationToken);
            if (cut is null && _names.Count >= MostNames) return new(HistoryStatus.More);
            var reply = await CallAsync(HistoryStep.Read, _cursor, cut, cancellationToken);
            var hasAdvanced = reply.Cursor?.Nodes.SequenceEqual(_cursor.Nodes) == false;
            (_cursor, _catalog) = (reply.Cursor ?? _cursor, Math.Max(_catalog, reply.Catalog));
            Add(reply.Keys ?? []);
            foreach (var key in reply.Keys ?? []) _separators[key.Bucket] = reply.Separators?.GetValueOrDefault(key.Bucket);
            if (reply.Status != HistoryStatus.More) return reply;
            if (hasAdvanced) since = time.GetTimestamp();
            else if (time.GetElapsedTime(since) > 4 * Retry) return new(HistoryStatus.Void, "A node's disk has not stored its history.");
            else await Task.Delay(Retry / 25, time, cancellationToken);
        }
    }

    /// <summary>
    /// A key stays among the names until its record is written and is sure. What a void cut has copied counts as copied without a cut.
    /// </summary>
    private async Task<HistoryReply> CopyAsync(List<ObjectKey> keys, BackupCut? cut, bool takesGaps, CancellationToken cancellationToken)
    {
        var pages = new Queue<(int Range, ObjectKey[] Keys)>(
            from range in keys.GroupBy(key => KeySpace.RangeOf(key, _separators.GetValueOrDefault(key.Bucket), source.KeyRanges))
            orderby range.Key
            from some in Sorted(range).Chunk(BackupCursor.MostKeys)
            select (range.Key, some));
        string? failure = null;
        await Task.WhenAll(Enumerable.Range(0, RangesAtOnce).Select(async _ =>
        {
            while (failure is null && Next() is var (range, some))
                if (await CopyAsync(range, some, cut, takesGaps, cancellationToken) is { } reason) failure = reason;
        }));
        return failure is null ? new(HistoryStatus.Ok) : new(HistoryStatus.Void, failure);

        (int, ObjectKey[])? Next()
        {
            lock (_lock) return pages.TryDequeue(out var page) ? page : null;
        }
    }

    /// <summary>Returns why the keys could not be read; null if they were.</summary>
    private async Task<string?> CopyAsync(int range, ObjectKey[] keys, BackupCut? cut, bool takesGaps, CancellationToken cancellationToken)
    {
        while (keys.Length > 0)
        {
            var cursor = new BackupCursor(source.Catalog.Cluster, _catalog, range) { Keys = [.. keys], Cut = cut };
            var (head, records) = await calls.ReadAsync(cursor, cancellationToken);
            if ((head.Void ?? (takesGaps ? null : head.Gaps.FirstOrDefault())) is { } reason) return reason;
            if (!AgreesOnTables(head)) return "A node that alone knew of a commit at that moment has stopped answering.";
            var read = keys.TakeWhile(key => !(KeyHash.Of(key) >= head.Next)).ToList();
            // With a gap, an earlier record may be the best that there is.
            var gone = head.Gaps.IsEmpty ? read.Except(records.Select(static each => each.Key)) : [];
            await Write(head, [.. records, .. gone.Select(static key => new KeyVersions(key, VersionSet.Empty))], cancellationToken);
            lock (_lock) _names.ExceptWith(read.Except(head.Unsure ?? []));
            keys = keys[read.Count..];
        }

        return null;
    }

    /// <summary>
    /// A commit that only a minority had at the cut is seen by some quorums and not by others. Pages may be served by different nodes, so
    /// only their reader can tell.
    /// </summary>
    private bool AgreesOnTables(BackupPageHead head)
    {
        lock (_lock)
            return (head.Tables ?? []).All(each => _tables.TryAdd(each.Table, each.Ballot) || _tables[each.Table] == each.Ballot);
    }

    private async Task<HistoryReply> RenewLeaseAsync(CancellationToken cancellationToken)
    {
        var reply = await CallAsync(HistoryStep.Keep, cursor: null, cut: null, cancellationToken);
        if (reply.Status == HistoryStatus.Ok) _renewedAt = time.GetTimestamp();
        return reply;
    }

    private Task<HistoryReply> CallAsync(HistoryStep step, HistoryCursor? cursor, BackupCut? cut, CancellationToken cancellationToken) =>
        calls.FollowAsync(new(step, source.Catalog.Cluster, isRepository, cursor, cut), cancellationToken);

    private Task WaitAsync(HistoryReply failure, long since, CancellationToken cancellationToken, bool mayGiveUp = true)
    {
        var waited = time.GetElapsedTime(since);
        if (failure.Status == HistoryStatus.Lost || (mayGiveUp && waited >= patience))
            throw new NoMomentException(failure.Status, failure.Reason!);
        calls.SayWaiting(failure.Reason!, waited);
        calls.UseNextDoor();
        return Task.Delay(Retry, time, cancellationToken);
    }
}
