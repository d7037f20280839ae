using OrleansKv.Backup;
using OrleansKv.Coordination.Bulk;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.DataTypes;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Writes;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Services.Backup;

/// <summary>
/// Gives the keys of one request the state that it names, with the writes that clients use. It reads each key first and leaves an equal
/// one alone, so the request may be sent again. Runs in the turns of one grain.
/// </summary>
internal sealed class ReplaceBatch(
    Peers peers, RequestRunner runner, QuorumReader reader, QuorumWriter writer, Registers registers, ValueMerges merges,
    DataValues values, OperationIds ids, ILogger<BulkWrite> logger)
{
    private const int KeysAtOnce = 32;

    /// <summary>A slow cluster must not make the call time out. The next attempt skips the keys that are done.</summary>
    private static readonly TimeSpan LongestRun = TimeSpan.FromSeconds(30);

    private readonly long _began = peers.Time.GetTimestamp();
    private readonly List<RefusedRecords> _refused = [];
    private DataTarget _bucket = null!;
    private RequestError? _error;
    private int _same;

    private DateTimeOffset Now => peers.Time.GetUtcNow();

    /// <summary>If it does not write, it only counts the equal keys.</summary>
    public async Task<RestoreReceipt> RunAsync(ReplaceRequest request, bool writes)
    {
        // Like any restore, it ignores the quota.
        var (refusal, target) = await runner.PrepareAsync(
            new(request.Bucket, "*"), r: null, w: null, timeout: null, sloppy: null,
            kind: (name, bucket) => request.Records.Count == 0 || ReplaceRequest.KindOf(bucket) == request.Kind ? null
                : $"The bucket '{name}' is of the kind '{ReplaceRequest.KindOf(bucket)}' now, and its keys in the backup are not.");
        if (target is null) return new() { Error = refusal };
        if ((CheckCopy(request.Bucket) ?? request.Check(target.Bucket)) is { } invalid) return new() { Error = invalid };

        _bucket = target;
        if (target.Bucket.Type is not null) await ReplaceCellsAsync(request, writes);
        else if (target.IsLinearizable) await ForEachAsync(request.Records, record => ReplaceRegisterAsync(record, writes));
        else await ReplacePlainAsync(request.Records, writes);
        return new() { Error = _error, Same = _same, Refused = [.. _refused] };
    }

    private RequestError? CheckCopy(string bucket) => peers.Replication.CopyOf(bucket) is { LinkId: not null } copy
        ? RequestRules.Invalid(
            $"The bucket '{bucket}' is a read-only copy, which the link '{copy.LinkName}' fills. Replace it at the source, or promote it.")
        : null;

    private async Task ReplaceRegisterAsync(KeyVersions record, bool writes)
    {
        var (key, wanted) = (record.Key.Key, WantedOf(record));
        if (PartitionNames.IsPage(key))
        {
            // Also one that is there: it may be unused, and about to be removed.
            if (writes) Note(key, (await registers.RunAsync(TargetOf(key), WriteOf(wanted))).Error);
            return;
        }

        var (error, read, _) = await registers.RunAsync(TargetOf(key), RegisterOperation.Read);
        ImmutableArray<ValueContent> held = read?.Content is { } value ? [value] : [];
        if (error is { IsLost: false }) Note(key, error);
        else if (error is null && ShownContents.DigestOf(held) == ShownContents.DigestOf(wanted)) _same++;
        else if (writes) Note(key, (await registers.RunAsync(TargetOf(key), WriteOf(wanted))).Error);

        static RegisterOperation WriteOf(ImmutableArray<ValueContent> wanted) =>
            wanted is [var content] ? new(RegisterAction.Put) { Content = content } : new(RegisterAction.Delete);
    }

    private async Task ReplacePlainAsync(List<KeyVersions> records, bool writes)
    {
        var changes = new List<PlainChange>();
        await ForEachAsync(records, async record =>
        {
            var (key, wanted) = (record.Key.Key, Shown(record.Set));
            var (error, held) = await reader.ReadAsync(WithAllReplicas(TargetOf(key)));
            if (error is { IsLost: false }) Note(key, error);
            else if (error is null && ShownContents.DigestOf(Shown(held!)) == ShownContents.DigestOf(wanted)) _same++;
            else changes.Add(new(key, wanted.IsEmpty ? [ValueChecksum.CreateTombstone()] : wanted, held?.Context ?? CausalContext.Empty));
        });
        if (!writes || _error is not null) return;

        var bulk = BulkWrite.Suits(_bucket) ? new BulkWrite(writer, TargetOf("*"), logger) : null;
        var items = changes.ConvertAll(each => (Change: each, First: bulk?.TryAdd(each.Key, new(each.Contents[0], each.Seen))));
        if (bulk is not null) await bulk.RunAsync(withSets: false);
        await ForEachAsync(items, async item =>
        {
            var ((key, contents, seen), first) = (item.Change, item.First?.Outcome);
            var error = first?.Error;
            // Each write has the context of the read. So it replaces what was there, and stands beside the others.
            for (var i = first is null ? 0 : 1; i < contents.Length && error is null; i++)
                error = (await writer.WriteAsync(TargetOf(key), new(contents[i], seen))).Error;
            Note(key, error);
        });
    }

    /// <summary>Removals come first: they make room in a value that has as many elements as it may.</summary>
    private async Task ReplaceCellsAsync(ReplaceRequest request, bool writes)
    {
        if (!writes && request.Records.Count > 0) _error = RequestRules.Invalid("A bucket with a type has no keys to compare.");
        var cells = new ReplacedCells(reader, writer, values, ids, request.Run);
        var byRemoval = request.Records.ToLookup(record => WantedOf(record).IsEmpty);
        await ForEachAsync([.. byRemoval[true]], ReplaceAsync);
        await ForEachAsync([.. byRemoval[false]], ReplaceAsync);

        async Task ReplaceAsync(KeyVersions record)
        {
            var key = CellNames.ValueOf(record.Key.Key).ToString();
            Note(key, await cells.ReplaceAsync(WithAllReplicas(TargetOf(key)), record.Key.Key[(key.Length + 1)..], WantedOf(record)));
        }
    }

    private ImmutableArray<ValueContent> WantedOf(KeyVersions record) => ShownContents.OfKey(record.Set, ConflictPolicy.Siblings, Now);

    private ImmutableArray<ValueContent> Shown(VersionSet set) => _bucket.Bucket.Conflict == ConflictPolicy.Merge
        ? [.. merges.Show(set.Live(Now)).Select(static each => each.Content)]
        : ShownContents.OfKey(set, _bucket.Bucket.Conflict, Now);

    private DataTarget TargetOf(string key) => _bucket with { Key = _bucket.Key with { Key = key }, Deadline = runner.DeadlineOf(null) };

    /// <summary>A write that reached only one replica must be replaced too, or repair would bring it back later.</summary>
    private DataTarget WithAllReplicas(DataTarget target)
    {
        var table = peers.Replicas;
        var homes = table.HomeReplicas(target.RangeIn(table.Ring), target.Bucket.N);
        var up = homes.Count(home => peers.StandingOf(home.Node) < Standing.Sick);
        return up < QuorumArithmetic.Majority(homes.Length) ? target : target with { Bucket = target.Bucket with { R = up } };
    }

    /// <summary>A key that no repeat can write must not keep the others from going back.</summary>
    private void Note(string key, RequestError? error)
    {
        if (error?.Code is KvErrorCode.TooManySiblings or KvErrorCode.ValueTooLarge or KvErrorCode.InvalidArgument)
            _refused.Add(new(_bucket.Key.Bucket, $"The key '{key}' is not as in the backup: {error.Detail}"));
        else
            _error ??= error is null ? null : error with { Outcome = FailureOutcome.Unknown };
    }

    private Task ForEachAsync<T>(List<T> items, Func<T, Task> run)
    {
        var next = 0;
        return Task.WhenAll(Enumerable.Range(0, KeysAtOnce).Select(async _ =>
        {
            while (_error is null && next < items.Count)
            {
                if (peers.Time.GetElapsedTime(_began) < LongestRun) await run(items[next++]);
                else _error = new(KvErrorCode.DeadlineExceeded, "The request ran out of time. Some of its keys may be written.");
            }
        }));
    }

    private sealed record PlainChange(string Key, ImmutableArray<ValueContent> Contents, CausalContext Seen);
}
