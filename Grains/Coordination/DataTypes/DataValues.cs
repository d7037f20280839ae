using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Writes;
using OrleansKv.Storage.Log;

namespace OrleansKv.Coordination.DataTypes;

/// <summary>
/// Carries out operations on values of data types, and reads them: each operation on a cell is a write of a key of its own.
/// </summary>
internal sealed class DataValues(Peers peers, QuorumReader reader, QuorumWriter writer, DataTypeOptions options, OperationIds ids)
{
    /// <summary>So many cells are written at once for one request.</summary>
    private const int WritesAtOnce = 32;

    /// <summary>So many noted cells are removed at once. They share messages and syncs.</summary>
    private const int RemovalsAtOnce = 512;

    /// <summary>Names come from a replica's index alone, so their pages can be long.</summary>
    private const int NamesAtOnce = 16_384;

    /// <summary>A removal notes so many cells for later, which bounds its memory. It removes any others as it lists them.</summary>
    private const int MaxNoted = 250_000;

    /// <summary>So many cells are tidied up after one read.</summary>
    private const int MaxTidied = 8;

    /// <summary>First cells that are remembered to be full; more are found out about again.</summary>
    private const int MaxFull = 10_000;

    private const int TagBytes = 12;

    private readonly ConcurrentDictionary<ObjectKey, bool> _full = new();
    private readonly OperationLedger _ledger = new(reader, writer);
    private readonly RemovedShares _removedShares = new(reader, writer, options, ids);

    private long Now => peers.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>A value as plain reads and lists show it.</summary>
    public static ValueContent ContentOf(DataValue value) =>
        ValueChecksum.Create([.. DataText.ValueOf(value)], DataText.MediaType, value.ExpiresAt);

    /// <summary>The answer to a plain read.</summary>
    public GetResult ResultOf((RequestError? Error, DataValue? Value) read)
    {
        var result = new GetResult(read.Error, [], null, null) { RingVersion = peers.Replicas.Ring.Version };
        if (read.Error is null) CoordinationMetrics.ReadFound(read.Value is null ? 0 : 1);
        if (read.Value is not { } value) return result;
        // A value has many parts, each written at a time of its own: who asks by the time gets it anew.
        var (content, now) = (ContentOf(value), new HybridTimestamp(Now << HybridTimestamp.LogicalBits));
        return result with
        {
            Siblings = [new VersionedValue(default, now, content)],
            ETag = Base64Url.EncodeToString(SHA256.HashData(content.Value.AsSpan()).AsSpan(0, TagBytes)),
            ReadAt = value.ExpiresAt is null ? null : now.Time,
        };
    }

    /// <summary>Reads a value; null where there is none.</summary>
    /// <param name="target">The value.</param>
    /// <param name="written">What the request has just written.</param>
    /// <param name="window">When that expires. If it just has, the value is read as it was before.</param>
    /// <param name="field">The path of the field to read; empty for the whole value.</param>
    public async Task<(RequestError? Error, DataValue? Value)> ReadAsync(
        DataTarget target, IReadOnlyDictionary<string, VersionSet>? written = null, long window = CellExpiry.Never, string field = "")
    {
        var pages = new CellPages(peers, target, field, withContent: true) { At = Math.Min(Now, window - 1) };
        var read = new CellRead(reader, target, options.MaxBytes, pages);
        var (error, cells) = await read.RunAsync(written);
        foreach (var path in read.Leftovers.Take(MaxTidied)) _ = TidyAsync(target, path);
        return (error,
            error is null && ValueBuilder.Of(cells, field) is { } value ? value with { ExpiresAt = read.Lifetime.ExpiresAt } : null);
    }

    public OperationPlan PlanOf(DataOperation operation, string? key, bool mayBeRetry)
    {
        var id = IdOf(key, operation, mayBeRetry);
        var plan = new OperationPlan(options, peers.Options.MaxValueBytes, id.Value) { Fingerprint = id.Fingerprint };
        plan.TryAdd(operation);
        return plan;
    }

    /// <summary>Carries out an operation; returns the value after it where that is wanted.</summary>
    public async Task<(RequestError? Error, DataValue? Value)> UpdateAsync(
        DataTarget target, DataOperation operation, OperationPlan plan, bool withValue, TimeSpan? ttl)
    {
        if (plan.Refusal is not null) return (plan.Refusal, null);
        var id = new OperationId(plan.Id, plan.Fingerprint);
        var (reused, isComplete) = id.Fingerprint == 0 ? default : await _ledger.LookUpAsync(target, operation, id);
        if (reused is not null) return (reused, null);
        if (isComplete) return withValue ? await ReadAfterAsync(target, written: null, CellExpiry.Never) : default;
        if (await FieldTypes.CheckAsync(reader, target, plan) is { } otherType) return (otherType, null);
        var written = withValue ? new Dictionary<string, VersionSet>(StringComparer.Ordinal) : null;
        var (error, done, window) = await WriteInWindowAsync(target, plan.Writes, ttl, written);
        foreach (var prefix in plan.Removals)
        {
            if (error is not null) break;
            (error, var removed) = await RemoveAsync(target, prefix, plan.Id, written);
            done += removed;
        }

        if (error is null && OperationLedger.Keeps(operation)) error = await CompleteAsync(target, id, plan.Removals.Count > 0 && done > 0);
        if (error is not null) return (After(error, done), null);
        return withValue ? await ReadAfterAsync(target, written, window) : default;
    }

    private async Task<(RequestError? Error, DataValue? Value)> ReadAfterAsync(
        DataTarget target, Dictionary<string, VersionSet>? written, long window)
    {
        var (error, value) = await ReadAsync(target.ForNextStep(peers).WithReadsOfWrite(), written, window);
        if (error is null) return (null, value);
        var detail = $"The change was made, but the value could not be read after it. {error.Detail}";
        return (error with { Code = KvErrorCode.PartlyDone, Detail = detail }, null);
    }

    /// <summary>Removes all that a read quorum knows of a value.</summary>
    public async Task<RequestError?> DeleteAsync(DataTarget target, string? key, bool mayBeRetry)
    {
        var id = IdOf(key, operation: null, mayBeRetry);
        var (reused, isComplete) = id.Fingerprint == 0 ? default : await _ledger.LookUpAsync(target, operation: null, id);
        if (reused is not null || isComplete) return reused;
        var (error, done) = await RemoveAsync(target, "", id.Value, written: null);
        error ??= await CompleteAsync(target, id, hasRemoved: key is not null && done > 0);
        return error is null ? null : After(error, done);
    }

    /// <summary>
    /// Enters a complete operation in the ledger. A key that its sender has just made will not be reused, and the cells recognize its
    /// retry. Only a removal of all that it finds needs the entry then.
    /// </summary>
    private async Task<RequestError?> CompleteAsync(DataTarget target, OperationId id, bool hasRemoved) =>
        id.Fingerprint != 0 || (hasRemoved && WriteIds.AreHonored(peers))
            ? await _ledger.AddAsync(target.ForNextStep(peers), id)
            : null;

    /// <summary>The failure of a request that has changed something: clients must not take it for one that has changed nothing.</summary>
    private static RequestError After(RequestError error, int changes) => changes == 0 ? error : error with
    {
        Code = error.Code is KvErrorCode.InvalidArgument or KvErrorCode.ValueTooLarge ? KvErrorCode.PartlyDone : error.Code,
        Outcome = null,
        Detail = $"{error.Detail} A part of the value was changed before; sent again under the same id, nothing counts twice.",
    };

    /// <summary>
    /// Joins what a read quorum knows of a cell, beside the answer: so old increments are summed up, and a cell that is not there is
    /// forgotten.
    /// </summary>
    private async Task TidyAsync(DataTarget target, string path)
    {
        if (!reader.Repair.HasRoom()) return;
        var later = target.Within(peers.Options.RequestTimeout, peers.Time);
        var cell = later.CellAt(path);
        var (error, known) = await ReadAsync(later, cell);
        if (error is null) await WriteAsync(later, cell, new CellOperation(CellOperationKind.Join, ids.Next(), 0, []), known);
    }

    private OperationId IdOf(string? key, DataOperation? operation, bool mayBeRetry)
    {
        if (key is null) return new(ids.Next());
        // A coordinator of release 0.3.0 must give a retry the same id.
        if (!WriteIds.AreHonored(peers)) return new(OperationIds.Of(key));
        var id = OperationId.Of(OperationIds.Of(key), operation);
        return mayBeRetry ? id : new(id.Value);
    }

    /// <summary>
    /// Removes all cells whose paths begin with a prefix. A request that runs out of time has less to do when it is sent again. Only what
    /// it has seen before its first deadline is removed, so an attempt that its client has given up takes no later write.
    /// </summary>
    public async Task<(RequestError? Error, int Done)> RemoveAsync(
        DataTarget target, string prefix, ulong id, Dictionary<string, VersionSet>? written)
    {
        var (reads, done) = (WithReadsOfRemoval(target) with { MayBeExtended = false }, 0);
        var removal = new CellOperation(CellOperationKind.Remove, id, 0, []);
        var shares = new SortedSet<string>(StringComparer.Ordinal);
        var (noted, began) = (new List<(string Path, uint Digest)>(), Now);
        var failure = await RemoveEachAsync(new(peers, reads, prefix, withContent: false, NamesAtOnce), (found, _) => !TryNote(found));
        // An earlier attempt may have left a tombstone on fewer than W disks, while a replica that was not asked still has the cell.
        if (failure is null && target.W.Count > 1)
        {
            failure = await RemoveEachAsync(
                new(peers, reads, prefix, withContent: false, NamesAtOnce) { WithEnded = true },
                (found, answers) => !found.IsSame || found.Copies < Math.Min(target.W.Count, answers));
        }

        failure ??= await _removedShares.TellFirstCellsAsync(reads, shares);
        // Also after a failure, so that the next attempt has less to do.
        var late = await RemoveNotedAsync();
        return (failure ?? late, done);

        async Task<RequestError?> RemoveNotedAsync()
        {
            var (cells, error) = (noted, (RequestError?)null);
            noted = [];
            foreach (var some in cells.Chunk(RemovalsAtOnce).TakeWhile(_ => error is null))
            {
                var step = target.ForNextStep(peers);
                var outcomes = await Task.WhenAll(some.Select(cell => RemoveListedAsync(target, step, cell, removal, began)));
                foreach (var ((path, _), outcome) in some.Zip(outcomes))
                {
                    error ??= outcome.Error;
                    if (outcome.Set is null) continue;
                    done++;
                    if (written is not null) written[path] = outcome.Set;
                }
            }

            return error;
        }

        // All is listed first, and removed afterwards. Counters are not, because their first cells must hear of the shares.
        bool TryNote(FoundCell found)
        {
            var isNoted = found.IsSame && noted.Count < MaxNoted
                && CellNames.TypeOf(CellNames.End + found.Cell.Path) != DataType.Counter;
            if (isNoted) noted.Add((found.Cell.Path, found.Cell.Digest));
            return isNoted;
        }

        async Task<RequestError?> RemoveEachAsync(CellPages pages, Func<FoundCell, int, bool> isDue)
        {
            while (!pages.IsLast)
            {
                var (error, cells) = await pages.NextAsync();
                if (error is not null) return error;
                shares.UnionWith(cells.Select(static found => found.Cell.Path).Where(path => CellNames.IsShare(target.CellAt(path).Key)));
                var writes = cells.Where(found => isDue(found, pages.Replicas!.Answers.Count)).Select(found =>
                    new CellWrite(found.Cell.Path, removal, found.IsSame && !pages.WithEnded ? found.Cell.Digest : null));
                (error, var removed) = await WriteAsync(target, writes, written);
                done += removed;
                // Without more time, a request could spend all that it has on listing.
                if (!target.MayBeExtended) error ??= await RemoveNotedAsync();
                if (error is not null) return error;
            }

            return null;
        }
    }

    /// <summary>A removal that finds nothing succeeds. So it asks W replicas: an earlier attempt may have reached fewer.</summary>
    private static DataTarget WithReadsOfRemoval(DataTarget target) =>
        target.R.Count < target.W.Count ? target with { Bucket = target.Bucket with { R = target.Bucket.W } } : target.WithReadsOfWrite();

    /// <summary>Writes cells with their value's expiry. Without a ttl, it is looked up only if a replica says that there is one.</summary>
    private async Task<(RequestError? Error, int Done, long Window)> WriteInWindowAsync(
        DataTarget target, List<CellWrite> writes, TimeSpan? ttl, Dictionary<string, VersionSet>? written)
    {
        var done = 0;
        if (ttl is null || !writes.Exists(static write => write.Operation.Adds))
        {
            (var refusal, done) = await WriteAsync(target, writes, written);
            if (refusal != CellWritePolicy.NeedsExpiry) return (refusal, done, CellExpiry.Never);
        }

        var (error, window) = await ExpiryWindows.FindAsync(reader, target, ttl);
        if (error is not null) return (error, done, window);
        (error, var more) = await WriteAsync(
            target, writes.Select(write => write with { Operation = write.Operation with { ExpiresAt = window } }), written);
        return (error, done + more, window);
    }

    /// <summary>Writes cells; says how many were changed, also when it fails.</summary>
    private async Task<(RequestError? Error, int Done)> WriteAsync(
        DataTarget target, IEnumerable<CellWrite> writes, Dictionary<string, VersionSet>? written)
    {
        var done = 0;
        foreach (var some in writes.Chunk(WritesAtOnce))
        {
            var outcomes = await Task.WhenAll(some.Select(write => WriteAsync(target, write)));
            foreach (var (path, _, set) in outcomes)
            {
                if (set is null) continue;
                done++;
                if (written is not null) written[path] = set;
            }

            if (outcomes.FirstOrDefault(static outcome => outcome.Error is not null).Error is { } error) return (error, done);
        }

        return (null, done);
    }

    private async Task<(string Path, RequestError? Error, VersionSet? Set)> WriteAsync(DataTarget target, CellWrite write)
    {
        var (path, operation, digest) = write;
        if (operation.Kind == CellOperationKind.Increment) return await IncrementAsync(target, path, operation);
        var outcome = operation.Kind == CellOperationKind.Remove
            ? await RemoveAsync(target, target.CellAt(path), operation, digest)
            : await WriteAsync(target, target.CellAt(path), operation, known: null);
        return (path, outcome.Error, outcome.Set);
    }

    /// <summary>
    /// Removes a cell that a request has listed, in a step that may lie past the request's first deadline. A replica removes all that it
    /// holds, so from then on only a digest may say what to remove.
    /// </summary>
    private async Task<WriteOutcome> RemoveListedAsync(
        DataTarget first, DataTarget step, (string Path, uint Digest) listed, CellOperation removal, long began)
    {
        var cell = first.CellAt(listed.Path);
        if (peers.Time.GetUtcNow() < first.Deadline)
        {
            var inTime = await RemoveAsync(first, cell, removal, listed.Digest);
            if (inTime.Error is null || !first.MayBeExtended) return inTime;
        }

        var removed = await WriteAsync(step, cell, removal, known: null, listed.Digest);
        if (removed.Error is null) return removed;
        var (error, known) = await ReadAsync(WithReadsOfRemoval(step), cell);
        if (error is not null || known!.IsNothing) return new WriteOutcome(error);
        // This also takes another's removal to W replicas.
        var joined = await WriteAsync(step, cell, new CellOperation(CellOperationKind.Join, ids.Next(), 0, []), known);
        if (joined.Set is not { } set || Cells.ReadHeld(set).Present is not [_, ..] present) return joined;
        return present.Any(write => new HybridTimestamp(write.Written).UnixMilliseconds >= began)
            ? joined
            : await WriteAsync(step, cell, removal, known: null, RecordCodec.DigestOf(step.RangeIn(peers.Replicas.Ring), cell, set));
    }

    /// <summary>Removes what a read quorum knows of a cell.</summary>
    private async Task<WriteOutcome> RemoveAsync(DataTarget target, ObjectKey cell, CellOperation removal, uint? digest)
    {
        if (digest is not null)
        {
            // A replica that holds the same needs not be told what that is. Whatever else came in between is found out below.
            var removed = await WriteAsync(target, cell, removal, known: null, digest);
            if (removed.Error is null) return removed;
        }

        var (error, known) = await ReadAsync(WithReadsOfRemoval(target), cell);
        if (error is { IsLost: true }) return await WriteAsync(target, cell, removal, known: null);
        if (error is not null) return new WriteOutcome(error);
        // A removed cell is written again: that removal may be an attempt that reached fewer than W replicas.
        var hasExpired = CellExpiry.EndOf(known!) is > 0 and var end && end <= Now;
        return known!.IsNothing || hasExpired ? default : await WriteAsync(target, cell, removal, known);
    }

    /// <summary>
    /// Counts in the first cell of a counter, or in a share where that is full. The replica says which: a counter that was deleted begins
    /// anew in the end.
    /// </summary>
    public async Task<(string Path, RequestError? Error, VersionSet? Set)> IncrementAsync(
        DataTarget target, string path, CellOperation operation)
    {
        var first = target.CellAt(path);
        while (true)
        {
            var isFull = _full.ContainsKey(first);
            var cell = isFull ? CellNames.ShareOf(first, operation.Id) : first;
            var outcome = await WriteAsync(target, cell, operation, known: null);
            if (outcome.Refusal != WriteStatus.OtherCell)
            {
                path += cell.Key[first.Key.Length..];
                if (outcome.Set is { } set && CounterCell.IsSumUpDue(operation.Id) && HasOld(set)) _ = TidyAsync(target, path);
                return (path, outcome.Error, outcome.Set);
            }

            if (_full.Count >= MaxFull) _full.Clear();
            if (isFull) _full.TryRemove(first, out _);
            else _full[first] = true;
        }
    }

    private bool HasOld(VersionSet counter) =>
        Cells.ReadCounter(counter).HasOld((peers.Time.GetUtcNow() - options.Remember).ToUnixTimeSeconds());

    private Task<(RequestError? Error, VersionSet? Set)> ReadAsync(DataTarget target, ObjectKey cell) =>
        reader.ReadAsync(target with { Key = cell });

    private Task<WriteOutcome> WriteAsync(
        DataTarget target, ObjectKey cell, CellOperation operation, VersionSet? known, uint? knownDigest = null) =>
        writer.WriteAsync(
            target with { Key = cell }, new(operation.ToContent(), CausalContext.Empty, Known: known, KnownDigest: knownDigest),
            CellWritePolicy.Instance);
}
