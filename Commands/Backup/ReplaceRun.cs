using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Coordination;
using OrleansKv.Partitions;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Services.Backup;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;

namespace OrleansKv.Commands.Backup;

/// <summary>One <c>kv restore --replace</c>: a comparison that changes nothing, and then new writes of the keys that differ.</summary>
internal sealed class ReplaceRun(
    RestoreSource source, RestoreSelection selection, RestoreClient client, BackupClient pages, RestoreProgress progress) : IDisposable
{
    private const int RequestsAtOnce = 4, RecordsPerRequest = 512, BytesPerRequest = 2 << 20, RefusalsShown = 10;
    private const string Waiting = "Waiting for the cluster";

    private readonly string _bucket = selection.Bucket!;
    private readonly ulong _id = (ulong)Random.Shared.NextInt64();
    private readonly Lock _lock = new();
    private readonly HashSet<string> _said = [];
    private readonly long[] _counts = new long[Enum.GetValues<Remedy>().Length];
    private BucketComparison? _comparison;
    private BucketProperties _properties = null!;

    /// <summary>The backup's properties, if the bucket is to get them.</summary>
    private BucketRecord? _restored;
    private long _records, _refused;

    public bool HasWork => _restored is not null || Count(Remedy.Change) + Count(Remedy.BringBack) + Count(Remedy.Delete) > 0;

    /// <summary>Reads the bucket and the whole backup, and changes nothing. Returns the lines that say what a run would do.</summary>
    /// <exception cref="CommandException">The bucket cannot be replaced from this backup.</exception>
    public async Task<List<string>> PrepareAsync(CancellationToken cancellationToken)
    {
        try
        {
            await CompareAsync(cancellationToken);
        }
        catch (Exception exception) when (exception is CommandException or IOException or InvalidDataException)
        {
            var exitCode = (exception as CommandException)?.ExitCode ?? ExitCode.Failed;
            throw new CommandException($"{exception.Message} Nothing was changed.", exitCode);
        }

        var which = selection.Prefix is "" ? "" : $" that begin with '{TerminalText.OneLine(selection.Prefix)}'";
        var counts = $"Keys of '{_bucket}'{which}: {Count(Remedy.Change)} to change, {Count(Remedy.BringBack)} to bring back, "
            + $"{Count(Remedy.Delete)} to delete, {Count(Remedy.None)} unchanged.";
        return _restored is null ? [counts] : [counts, "The bucket gets the backup's properties."];
    }

    /// <summary>Returns the exit code: a failure if the cluster has refused some keys.</summary>
    public async Task<int> RunAsync(TextWriter output, CancellationToken cancellationToken)
    {
        var watch = Stopwatch.StartNew();
        progress.Begin(static () => Waiting);
        try
        {
            if (_restored is not null) await client.SendAsync(Encode(_restored), cancellationToken);
            if (HasWork) await SendAsync(RestoreStep.Replace, _comparison!.Keys(), cancellationToken);
        }
        catch (Exception exception) when (exception is CommandException or IOException or InvalidDataException)
        {
            throw new CommandException(
                $"{exception.Message} Only some keys may have gone back. Mend that and run it again, which is safe.");
        }

        progress.Begin(null);
        if (_refused > 0) throw new CommandException($"The cluster refused {_refused} writes. All other keys are as in the backup.");
        await output.WriteLineAsync(
            $"Changed {Count(Remedy.Change)} keys, brought back {Count(Remedy.BringBack)} and deleted {Count(Remedy.Delete)}, in "
            + BackupCommand.Seconds(watch.Elapsed));
        return ExitCode.Done;
    }

    public void Dispose() => _comparison?.Dispose();

    private static byte[] Encode(BucketRecord bucket)
    {
        using var bytes = new MemoryStream();
        LooseRecords.Write([bucket.ToObject()], bytes);
        return bytes.ToArray();
    }

    private long Count(Remedy remedy) => _counts[(int)remedy];

    private async Task CompareAsync(CancellationToken cancellationToken)
    {
        progress.Begin(static () => Waiting);
        await client.CheckAsync(cancellationToken);
        // Without records, this asks whether the node knows the step, and whether the bucket takes writes.
        await client.RunAsync(RestoreStep.Compare, new ReplaceRequest(_bucket, "any", _id).Write(), cancellationToken);
        var backup = await source.OpenAsync(progress, cancellationToken);
        var origin = backup.Identity == client.Identity
            ? "its own backup"
            : $"a backup of another cluster, {RestoreClient.Describe(backup.Cluster, backup.Identity)},";
        progress.Say($"Comparing '{_bucket}' in {client.Description} with {origin} taken at {backup.Began:u}.");
        CheckGaps();

        progress.Begin(static () => Waiting);
        var live = await LiveBucket.OpenAsync(pages, _bucket, cancellationToken);
        var saved = backup.Buckets.Find(each => each.Name == _bucket);
        await ChoosePropertiesAsync(saved, live, cancellationToken);
        // A backup without properties may lack the bucket, which is the better reason and is known only at its end.
        var mismatch = FindMismatch(saved?.Properties ?? backup.Defaults);
        var comparison = _comparison = new BucketComparison(selection, _properties, live.Now);
        if (mismatch is null)
        {
            await live.ReadAsync(comparison.StoredAs, (records, warnings) =>
            {
                comparison.AddLive(records);
                Say(warnings);
                Advance(records.Length, "live records read");
            }, cancellationToken);
        }

        var hasRecords = await ReadBackupAsync(live.Now, keeps: mismatch is null, cancellationToken);
        CheckGaps();
        if (!hasRecords && saved is not { Properties.IsDropped: false })
            throw new CommandException($"The backup has no bucket '{_bucket}'.");
        if (mismatch is not null) throw new CommandException(mismatch);
        Say(source.Warnings);
        await CountAsync(cancellationToken);
        progress.Begin(null);
    }

    private void CheckGaps()
    {
        if (source.Gaps.FirstOrDefault() is { } gap)
            throw new CommandException($"{TerminalText.OneLine(gap)} With --replace, the keys that it lacks would be deleted.");
    }

    /// <summary>The cluster decides as for a plain restore: newer properties stay, and a dropped bucket gets the backup's.</summary>
    private async Task ChoosePropertiesAsync(BucketRecord? saved, LiveBucket live, CancellationToken cancellationToken)
    {
        if (saved is not null && saved.Properties != live.Own)
        {
            var receipt = await client.RunAsync(RestoreStep.Check, Encode(saved), cancellationToken);
            Say(receipt.Notes);
            if (receipt.Kept.IsEmpty) _restored = saved;
        }

        _properties = _restored?.Properties ?? live.Properties;
    }

    private string? FindMismatch(BucketProperties? saved)
    {
        if (saved is null) return null;
        var (here, there) = (ReplaceRequest.KindOf(_properties), ReplaceRequest.KindOf(saved));
        if (here != there) return $"The bucket '{_bucket}' is of the kind '{here}' here, and '{there}' in the backup.";
        return here is "plain" && _properties.Conflict == ConflictPolicy.LastWriteWins && saved.Conflict != _properties.Conflict
            ? $"The bucket '{_bucket}' has conflict 'lww' here, which would drop the backup's siblings. Change that first."
            : null;
    }

    /// <summary>Returns whether it has any record of the bucket, also outside the prefix.</summary>
    private async Task<bool> ReadBackupAsync(DateTimeOffset now, bool keeps, CancellationToken cancellationToken)
    {
        progress.Begin(static () => "Waiting for more of the backup");
        (_records, var hasRecords) = (0, false);
        foreach (var pass in source.ReadPasses(now))
        {
            await Parallel.ForEachAsync(pass, cancellationToken, (piece, _) =>
            {
                var records = piece().ToList();
                Advance(records.Count, "records of the backup read");
                records.RemoveAll(each => !CellNames.OwnerOf(each.Key.Bucket.AsSpan()).SequenceEqual(_bucket));
                if (!records.TrueForAll(static each => each.Set.Verify()))
                    throw new CommandException("The backup is damaged: a value does not match its checksum.");
                if (records.Count > 0) hasRecords = true;
                if (keeps) _comparison!.AddSaved(records);
                return default;
            });
        }

        return hasRecords;
    }

    private async Task CountAsync(CancellationToken cancellationToken)
    {
        progress.Begin(static () => "Counting the keys");
        foreach (var key in _comparison!.Keys())
        {
            cancellationToken.ThrowIfCancellationRequested();
            _counts[(int)key.Remedy]++;
        }

        // Only the nodes have the application's merges, so only they can tell whether siblings come to the same value.
        if (_properties is not { Conflict: ConflictPolicy.Merge, Type: null } || Count(Remedy.Change) == 0) return;
        var changed = _comparison.Keys().Where(static key => key.Remedy == Remedy.Change);
        var same = await SendAsync(RestoreStep.Compare, changed, cancellationToken);
        (_counts[(int)Remedy.Change], _counts[(int)Remedy.None]) = (Count(Remedy.Change) - same, Count(Remedy.None) + same);
    }

    /// <summary>Returns how many keys the cluster found equal.</summary>
    private async Task<long> SendAsync(RestoreStep step, IEnumerable<KeyDifference> keys, CancellationToken cancellationToken)
    {
        (_records, var same) = (0, 0L);
        var options = new ParallelOptions { MaxDegreeOfParallelism = RequestsAtOnce, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(Batch(keys), options, async (requests, cancellation) =>
        {
            foreach (var records in requests)
            {
                var body = new ReplaceRequest(_bucket, ReplaceRequest.KindOf(_properties), _id) { Records = records }.Write();
                var receipt = await client.RunAsync(step, body, cancellation);
                Interlocked.Add(ref same, receipt.Same);
                foreach (var refusal in receipt.Refused)
                    if (Interlocked.Increment(ref _refused) <= RefusalsShown) progress.Say($"kv: {TerminalText.OneLine(refusal.Reason)}");
                Advance(records.Count, step == RestoreStep.Replace ? "records written" : "keys compared");
            }
        });
        return same;
    }

    /// <summary>Lists of requests. Those of one list go in turn, so that the removals in a large set come before its additions.</summary>
    private static IEnumerable<List<List<KeyVersions>>> Batch(IEnumerable<KeyDifference> keys)
    {
        var (requests, bytes) = (new List<List<KeyVersions>>(), 0L);
        foreach (var key in keys)
        {
            foreach (var record in key.Records)
            {
                // The records of a request are written at once, and a head must follow its pages.
                if (requests.Count == 0 || IsFull() || (IsPage(requests[^1][^1]) && !IsPage(record)))
                {
                    requests.Add([]);
                    bytes = 0;
                }

                requests[^1].Add(record);
                bytes += record.Set.ValueBytes();
            }

            if (requests.Count == 0 || (requests.Count == 1 && !IsFull())) continue;
            yield return requests;
            requests = [];
        }

        if (requests.Count > 0) yield return requests;

        static bool IsPage(KeyVersions record) => PartitionNames.IsPage(record.Key.Key);

        bool IsFull() => requests[^1].Count >= RecordsPerRequest || bytes >= BytesPerRequest;
    }

    private void Advance(int records, string what) => progress.Advance($"{Interlocked.Add(ref _records, records)} {what}");

    /// <summary>Says each sentence once.</summary>
    private void Say(IEnumerable<string> sentences)
    {
        lock (_lock)
            foreach (var sentence in sentences.Where(_said.Add)) progress.Say(sentence);
    }
}
