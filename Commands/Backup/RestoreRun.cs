using OrleansKv.Access;
using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Commands.Plans;
using OrleansKv.Coordination;
using OrleansKv.Partitions;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Services.Access;
using OrleansKv.Services.Backup;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;

namespace OrleansKv.Commands.Backup;

/// <summary>One restore: the checks that change nothing, and then bucket properties, keys and access keys, in this order.</summary>
internal sealed class RestoreRun(RestoreSource source, RestoreSelection selection, RestoreClient client, RestoreProgress progress)
{
    /// <summary>Requests on their way at once. Their size bounds the memory of the command, and of the node that takes them.</summary>
    private const int AtOnce = 6, KeysPerRequest = 4_096, BucketsPerRequest = 256;

    private const string Waiting = "Waiting for the cluster";

    private readonly Stopwatch _watch = Stopwatch.StartNew();

    private readonly Lock _lock = new();
    private readonly HashSet<string> _said = [], _refused = [];

    /// <summary>One moment of the cluster's time decides for all records what has expired.</summary>
    private DateTimeOffset _now;

    /// <summary>Null if none are to be left.</summary>
    private RestoreMarks? _marks;
    private BackupContents _backup = null!;
    private List<BucketRecord> _buckets = [];
    private bool _hadKeys;
    private long _keys, _bytes, _cells, _pages, _deleted, _expired, _superseded, _leftOut;

    public bool WithAccessKeys { get; init; }

    private bool IsOwnBackup => _backup.Identity == client.Identity;

    /// <summary>Changes nothing. Returns what the operator should agree to first, or null.</summary>
    /// <exception cref="CommandException">The backup cannot be restored to this cluster.</exception>
    public async Task<string?> PrepareAsync(CancellationToken cancellationToken)
    {
        progress.Begin(static () => Waiting);
        await client.CheckAsync(cancellationToken);
        _backup = await source.OpenAsync(progress, cancellationToken);
        _now = client.Time.Now;
        var origin = IsOwnBackup ? "its own backup" : $"a backup of {RestoreClient.Describe(_backup.Cluster, _backup.Identity)}";
        progress.Say($"Restoring into {client.Description}, from {origin} taken at {_backup.Began:u}.");
        Say(source.Warnings.Concat(source.Gaps));
        if (_backup.Defaults?.Conflict is { } conflict && EnumText.Of(conflict) is var former && former != client.DefaultConflict)
            Say([$"Buckets without their own properties had conflict '{former}', and have '{client.DefaultConflict}' in this cluster."]);

        progress.Begin(static () => Waiting);
        var cluster = await client.RunAsync(RestoreStep.Check, [], cancellationToken);
        _hadKeys = cluster.HasKeys;
        var isNameInUse = await CheckBucketsAsync(cancellationToken) && selection.NewName is not null;
        var marks = new RestoreMarks(_backup.Identity, source.Editions, selection, WithAccessKeys);
        if (cluster.Marks is not null && (!IsOwnBackup || selection.NewName is not null)) _marks = marks;
        var merge = marks.AreAmong(cluster.Marks ?? []) ? null
            : isNameInUse ? $"The bucket '{selection.NewName}' has keys already. The restore merges the backup's keys with them."
            : await FindForeignDataAsync(marks, cluster.Marks, cancellationToken);
        _watch.Stop();
        return (merge ?? source.Risk) is null ? null : $"{merge} {source.Risk}".Trim();
    }

    /// <summary>Returns the exit code: a failure if some data may be missing.</summary>
    public async Task<int> RunAsync(TextWriter output, CancellationToken cancellationToken)
    {
        _watch.Start();
        progress.Begin(() => client.IsSending ? Waiting : "Waiting for more of the backup");
        await StoreAllAsync(cancellationToken);
        progress.Begin(static () => Waiting);
        Say(source.Warnings);
        foreach (var line in Summarize()) await output.WriteLineAsync(line);
        foreach (var line in await AddAccessKeysAsync(cancellationToken)) await output.WriteLineAsync(TerminalText.OneLine(line));

        var gaps = source.Gaps.Concat(_refused.Order(StringComparer.Ordinal)).ToList();
        foreach (var gap in gaps) progress.Say($"kv: {gap}");
        return gaps.Count == 0 ? ExitCode.Done : ExitCode.Failed;
    }

    private static byte[] Encode(IEnumerable<KeyVersions> records)
    {
        using var bytes = new MemoryStream();
        LooseRecords.Write(records, bytes);
        return bytes.ToArray();
    }

    private static IEnumerable<byte[]> Encode(IEnumerable<BucketRecord> buckets) =>
        buckets.Select(static each => each.ToObject()).Chunk(BucketsPerRequest).Select(static some => Encode(some));

    /// <summary>A sentence if the restore would mix the data of two clusters. A copy under an unused name mixes nothing.</summary>
    private async Task<string?> FindForeignDataAsync(RestoreMarks marks, ImmutableArray<string>? known, CancellationToken cancellationToken)
    {
        if (!_hadKeys || IsOwnBackup || (selection.NewName is not null && !WithAccessKeys)) return null;
        // A new cluster may be filled bucket by bucket.
        if (!await client.MayHaveValuesAsync(bucket => marks.HaveBucket(known ?? [], bucket), cancellationToken)) return null;
        var origin = _backup.Identity is "" ? "is too old to name its cluster, so it may come from another" : "comes from another cluster";
        return $"Warning: {client.Description} has data, and the backup {origin}. The restore merges the two."
            + (known is not null ? "" : " Until it is upgraded, this cluster cannot tell whether that is a rerun.");
    }

    /// <summary>Finds the properties to set. Returns whether the cluster found keys in their way.</summary>
    private async Task<bool> CheckBucketsAsync(CancellationToken cancellationToken)
    {
        _buckets = [.. _backup.Buckets.Where(IsSelected)];
        var toCheck = _buckets;
        if (selection.NewName is { } name)
        {
            _buckets = _buckets.ConvertAll(each => new BucketRecord(name, each.Properties with { IsDropped = false }, Written: 0));
            // A bucket without properties needs a target for plain values, with any N.
            var plain = new BucketProperties(
                1, QuorumSize.Quorum, QuorumSize.Quorum, _backup.Defaults?.Conflict ?? ConflictPolicy.Siblings, Consistency.Eventual);
            toCheck = [.. _buckets.DefaultIfEmpty(new BucketRecord(name, plain, Written: 0))];
        }

        var receipts = new List<RestoreReceipt>();
        foreach (var body in Encode(toCheck)) receipts.Add(await client.RunAsync(RestoreStep.Check, body, cancellationToken));
        if (_buckets.Count > 0) Say(receipts.SelectMany(static each => each.Notes));
        _buckets = [.. _buckets.ExceptBy(receipts.SelectMany(static each => each.Kept), static each => each.Name)];
        return receipts.Exists(static each => each.HasKeys);
    }

    private bool IsSelected(BucketRecord bucket) => (selection.Bucket ?? bucket.Name) == bucket.Name;

    private async Task StoreAllAsync(CancellationToken cancellationToken)
    {
        // Not before the first key, so that a mistyped prefix creates no bucket.
        var properties = new Lazy<Task>(async () =>
        {
            if (_marks is not null) await client.RunAsync(RestoreStep.Mark, _marks.Write(), cancellationToken);
            foreach (var body in Encode(_buckets)) await client.SendAsync(body, cancellationToken);
        });
        var options = new ParallelOptions { MaxDegreeOfParallelism = AtOnce, CancellationToken = cancellationToken };
        try
        {
            foreach (var pass in source.ReadPasses(_now))
            {
                await Parallel.ForEachAsync(pass, options, async (piece, cancellation) =>
                {
                    foreach (var some in piece().Where(each => selection.Takes(each.Key)).Select(selection.Rename).Chunk(KeysPerRequest))
                    {
                        await properties.Value;
                        var body = Encode(some);
                        Count(some, body.Length, await client.SendAsync(body, cancellation));
                    }

                    if (!client.IsSending) Count([], 0, new());
                });
            }

            if (selection.Bucket is { } bucket && !properties.IsValueCreated
                && (selection.Prefix is not "" || !_backup.Buckets.Exists(each => IsSelected(each) && !each.Properties.IsDropped)))
            {
                var which = selection.Prefix is "" ? "" : $" that begin with '{TerminalText.OneLine(selection.Prefix)}'";
                throw new CommandException($"The backup has no keys of '{bucket}'{which}. Nothing was restored.");
            }

            await properties.Value;
        }
        catch (Exception exception) when (exception is CommandException or IOException or InvalidDataException && properties.IsValueCreated)
        {
            throw new CommandException(
                $"{exception.Message} The restore is incomplete: at least {_keys} keys are stored. Mend that and run it again, "
                + "which is safe.");
        }
    }

    private void Count(KeyVersions[] records, int bytes, RestoreReceipt receipt)
    {
        var refused = receipt.Refused.Select(static each => each.Bucket).ToHashSet();
        lock (_lock)
        {
            foreach (var (key, set) in records)
            {
                if (refused.Count > 0 && refused.Contains(CellNames.OwnerOf(key.Bucket))) _leftOut++;
                else Count(key, set);
            }

            (_bytes, _superseded) = (_bytes + bytes, _superseded + receipt.Superseded);
            _refused.UnionWith(receipt.Refused.Select(static each => each.Reason));
            Say(receipt.Notes);
            progress.Advance($"{_keys} records sent, {PlanText.Bytes(_bytes)}");
        }
    }

    private void Count(ObjectKey key, VersionSet set)
    {
        _keys++;
        if (CellNames.IsBucket(key.Bucket)) _cells++;
        if (PartitionNames.IsPage(key.Key)) _pages++;
        if (!set.MayEnd() || !set.Live(_now).IsEmpty) return;
        if (set.Siblings.All(static each => each.Content.IsTombstone)) _deleted++;
        else _expired++;
    }

    private IEnumerable<string> Summarize()
    {
        var keys = source.DistinctKeys is { } distinct ? Math.Max(0, distinct - _leftOut) : _keys;
        yield return $"Restored {keys} keys and the properties of {_buckets.Count} buckets, {PlanText.Bytes(_bytes)}, in "
            + BackupCommand.Seconds(_watch.Elapsed);
        if (_cells > 0) yield return $"  {_cells} of them are parts of counters, registers, sets and maps.";
        if (_pages > 0) yield return $"  {_pages} of them are pages of large Redis collections.";
        if (_deleted > 0) yield return $"  {_deleted} of them were deleted before the backup, and have no value.";
        if (_expired > 0) yield return $"  {_expired} of them have expired, and have no value.";
        // In an empty cluster, only the stale copy of some node has lost.
        if (_superseded == 0 || (!_hadKeys && source.DistinctKeys is not null)) yield break;
        yield return $"  {_superseded} of them were skipped: the cluster has a newer write or delete, which stays. "
            + "To see the backup's values, restore under an unused name with --bucket and --as.";
    }

    private async Task<ImmutableArray<string>> AddAccessKeysAsync(CancellationToken cancellationToken)
    {
        ImmutableArray<AccessKey> keys = [.. _backup.Keys.Where(key => key.IsInForce(_now))];
        if (WithAccessKeys && keys.IsEmpty) return ["The backup has no access keys."];
        if (WithAccessKeys) return (await client.RunAsync(RestoreStep.Access, [.. AccessDocument.Write(keys)], cancellationToken)).Notes;
        return keys.IsEmpty || IsOwnBackup || selection.Bucket is not null
            ? []
            : [$"The backup's {keys.Length} access keys were skipped. --access-keys restores them."];
    }

    /// <summary>Says each sentence once.</summary>
    private void Say(IEnumerable<string> sentences)
    {
        foreach (var sentence in sentences.Where(_said.Add)) progress.Say(sentence);
    }
}
