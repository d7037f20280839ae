using OrleansKv.Client.Http;
using OrleansKv.Client.Requests;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Batches;

/// <summary>Sends small puts in bulk writes, where the transport and the cluster have them. All other puts go alone.</summary>
internal sealed class BulkPuts(IKvClient client, HttpTransport? http, RequestRunner runner, KvClientOptions options, TimeProvider time)
{
    /// <summary>Fewer puts are answered sooner alone.</summary>
    internal const int MinPuts = 32;

    /// <summary>A larger put gains little from sharing a request.</summary>
    private const int MaxPutBytes = BulkLimits.MaxBytes / MinPuts;

    private const int MaxRequests = 4;

    /// <summary>How long puts go alone after a bulk write has failed as a whole, or has met a rate limit.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);

    private long _pausedUntil = long.MinValue;

    private bool IsPaused => time.GetTimestamp() < Volatile.Read(ref _pausedUntil);

    /// <summary>Writes all puts, in bulk or alone.</summary>
    public async Task<ImmutableArray<KvOutcome<KvWriteResult>>> RunAsync(IReadOnlyList<KvPut> puts, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(puts);
        var outcomes = await TryAsync(puts, isMinimal: false, cancellationToken);
        // A create-only put is safe to repeat.
        int[] rest = [.. Enumerable.Range(0, puts.Count).Where(
            i => outcomes[i] is not { } outcome || (outcome.Error is { MayPass: true } && puts[i].Options?.Condition is not null))];
        var alone = await Batch.RunAsync(
            Array.ConvertAll(rest, i => puts[i]), static put => put.Key, options.BatchConcurrency,
            (put, token) => client.PutAsync(put.Key.Bucket, put.Key.Key, put.Bytes, put.Options, token), cancellationToken);
        // A repeat may fail because the first attempt was written. Then the first doubt is the answer.
        foreach (var (i, outcome) in rest.Zip(alone)) outcomes[i] = outcome.Error is null ? outcome : outcomes[i] ?? outcome;
        return [.. outcomes.Select(static outcome => outcome!)];
    }

    /// <summary>Returns an outcome for each put. Null means that it was certainly not written, and should be sent alone.</summary>
    /// <param name="puts">The puts. Null entries are skipped.</param>
    /// <param name="isMinimal">True for a caller that needs no contexts and entity tags, and resolves unknown outcomes itself.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public async Task<KvOutcome<KvWriteResult>?[]> TryAsync(IReadOnlyList<KvPut?> puts, bool isMinimal, CancellationToken cancellationToken)
    {
        var outcomes = new KvOutcome<KvWriteResult>?[puts.Count];
        if (http is null || puts.Count < MinPuts || IsPaused) return outcomes;
        var valid = puts.Select(Prepare).ToArray();
        var groups = Enumerable.Range(0, valid.Length).Where(i => valid[i] is not null)
            .GroupBy(i => (valid[i]!.Key.Bucket, valid[i]!.Options?.W, valid[i]!.Options?.Sloppy));
        var limits = new ParallelOptions
        {
            MaxDegreeOfParallelism = Math.Min(MaxRequests, options.BatchConcurrency),
            CancellationToken = cancellationToken,
        };
        foreach (var group in groups)
        {
            if (group.Count() < MinPuts || !(isMinimal || await SuitsAsync(group.Key.Bucket, cancellationToken))) continue;
            await Parallel.ForEachAsync(Cut(group, valid), limits, async (indexes, token) =>
            {
                var results = await SendAsync(indexes.ConvertAll(i => valid[i]!), isMinimal, token);
                for (var i = 0; i < results.Length; i++)
                    if (results[i].Error is not { IsCertainlyUndone: true }) outcomes[indexes[i]] = results[i];
            });
        }

        return outcomes;
    }

    /// <summary>Returns no outcomes if nothing was written.</summary>
    private async Task<KvOutcome<KvWriteResult>[]> SendAsync(List<KvPut> puts, bool isMinimal, CancellationToken cancellationToken)
    {
        if (IsPaused) return [];
        try
        {
            var outcomes = await runner.RunAsync(
                new Call("put-many", puts[0].Key, null, IsWrite: true, MayRepeat: false),
                (address, token) => http!.PutManyAsync(address, puts, isMinimal, token), static _ => 0, cancellationToken);
            if (outcomes.Any(static outcome => outcome.Error?.Code == KvCodes.TooManyRequests)) BeginPause();
            return outcomes;
        }
        catch (KvException exception)
        {
            BeginPause();
            // A proxy may refuse the method or the size.
            return exception.Status is < 500 or 501 ? [] : [.. puts.Select(_ => new KvOutcome<KvWriteResult>(null, exception))];
        }
    }

    private void BeginPause() =>
        Volatile.Write(ref _pausedUntil, time.GetTimestamp() + (long)(Pause.TotalSeconds * time.TimestampFrequency));

    /// <summary>In a linearizable bucket each put is retried under its own idempotency key, so it goes alone.</summary>
    private async Task<bool> SuitsAsync(string bucket, CancellationToken cancellationToken)
    {
        try
        {
            return !IsPaused && (await runner.RunAsync(
                new Call("get-bucket", null, null, IsWrite: false, MayRepeat: false),
                (address, token) => http!.GetBucketAsync(address, bucket, token), static _ => 0,
                cancellationToken)).Consistency != Consistency.Linearizable;
        }
        catch (KvException)
        {
            // Each put then meets the failure itself, or succeeds in spite of it.
            BeginPause();
            return false;
        }
    }

    /// <summary>The put as it is sent. Null if it must go alone.</summary>
    private KvPut? Prepare(KvPut? put)
    {
        if (put is not { Key: { Bucket: not null, Key: not null } } || HttpTransport.MaxLengthOf(put) > MaxPutBytes) return null;
        if (put.Options is { Timeout: not null } or { Condition.MustBeAbsent: false }) return null;
        try
        {
            RequestCheck.Key(put.Key.Bucket, put.Key.Key);
            RequestCheck.Value(put.Bytes, options.MaxValueBytes);
            RequestCheck.ContentType(put.Options?.ContentType);
            RequestCheck.Context(put.Options?.Context);
            return put.Options?.Ttl is { } ttl ? put with { Options = put.Options with { Ttl = RequestCheck.Ttl(ttl) } } : put;
        }
        catch (KvException)
        {
            // The single put reports it.
            return null;
        }
    }

    private static IEnumerable<List<int>> Cut(IEnumerable<int> indexes, KvPut?[] puts)
    {
        var (part, bytes) = (new List<int>(), 0L);
        foreach (var index in indexes)
        {
            var length = HttpTransport.MaxLengthOf(puts[index]!);
            if (part.Count == BulkLimits.MaxPuts || bytes + length > BulkLimits.MaxBytes)
            {
                yield return part;
                (part, bytes) = ([], 0);
            }

            part.Add(index);
            bytes += length;
        }

        yield return part;
    }
}
