using System.Buffers;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text.Unicode;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;
using OrleansKv.Client.Buckets;
using OrleansKv.Client.Hosting;
using OrleansKv.Coordination;

namespace OrleansKv.Caching;

/// <summary>
/// The entries of one cache in the cluster. A call waits only so long. It uses home replicas alone, so that a read finds each set and
/// removal that has succeeded.
/// </summary>
internal sealed class CacheEntries(
    IKvClient client, KvCacheOptions options, ILogger<CacheEntries> logger, TimeProvider time, bool readsQuorum = false)
{
    private static readonly KvTouchOptions Strict = new() { Sloppy = false };

    private readonly EntryNames _names = new(options.KeyPrefix);

    private readonly PackageBucket _bucket = new(client, options.Bucket, options.Fit);

    private readonly CacheFailures _failures = new(logger, time);

    /// <summary>So short that a read still goes to another front door in time when the first one hangs.</summary>
    private readonly KvGetOptions _quick = new()
    {
        Timeout = options.Timeout / 3,
        R = readsQuorum ? KvQuorum.Majority : (QuorumSize?)null,
        Sloppy = false,
    };

    /// <summary>The value of a key that was found. It has siblings only if the bucket lacks <c>lww</c>, as after a drop.</summary>
    public static KvValue Latest(KvGetResult read) =>
        read.HasSiblings ? read.Siblings.OrderBy(static value => value.WrittenAt ?? value.LastModified).Last() : read.Siblings[0];

    public FeatureCheck CreateCheck(string name, bool deletes, Task? watchPrepared = null) => new(name, client, async token =>
    {
        // Preparing a new bucket at the same time as the watch could switch its feed off again.
        if (watchPrepared is not null) await watchPrepared.WaitAsync(token);
        await _bucket.PrepareAsync(token);
        await BucketProbe.RunAsync(client, options.Bucket, deletes, token);
    });

    /// <summary>Reads an entry; null when the cluster did not answer.</summary>
    public Task<KvGetResult?> ReadAsync(string key, CancellationToken token)
    {
        var name = _names.Of(key);
        return RunAsync("get", end => client.GetAsync(options.Bucket, name, _quick, end), token);
    }

    /// <summary>Writes an entry. The bytes may be used for something else when the task is done.</summary>
    /// <remarks><paramref name="mustSucceed"/>: whether a failure is thrown also where the options do not ask for that.</remarks>
    public Task WriteAsync(string key, ReadOnlyMemory<byte> value, KvPutOptions put, CancellationToken token, bool mustSucceed = false)
    {
        var name = _names.Of(key);
        put = put with { Sloppy = false };
        return RunAsync(
            "set",
            end => _bucket.IsPrepared
                ? client.PutAsync(options.Bucket, name, value, put, end)
                : PrepareAndWriteAsync(name, value.ToArray(), put, end),
            token,
            mustSucceed);
    }

    /// <summary>
    /// Has an entry live on, if it is still there. Only a refresh fails with it: whoever reads an entry has it, however long it lives.
    /// </summary>
    public async Task RenewAsync(string key, TimeSpan ttl, bool isRefresh, CancellationToken token)
    {
        var name = _names.Of(key);
        try
        {
            await RunAsync("touch", end => client.TouchAsync(options.Bucket, name, ttl, Strict, end), token, mustSucceed: true);
        }
        catch (Exception exception) when (
            exception is NotSupportedException || (exception is KvException or TimeoutException && !(isRefresh && options.ThrowOnFailure)))
        {
            _failures.Note("touch", exception);
        }
    }

    public Task RemoveAsync(string key, CancellationToken token)
    {
        var name = _names.Of(key);
        return RunAsync("remove", end => client.DeleteAsync(options.Bucket, name, new() { Sloppy = false }, end), token);
    }

    /// <summary>What the cluster refuses is the application's own doing, and thrown.</summary>
    private async Task<T?> RunAsync<T>(string operation, Func<CancellationToken, Task<T>> run, CancellationToken token, bool mustSucceed = false)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(token);
        var call = run(end.Token);
        try
        {
            return await call.WaitAsync(options.Timeout, time, token);
        }
        catch (Exception exception) when (exception is TimeoutException or KvException { Status: 408 or >= 500 })
        {
            // Nobody else would look at its failure.
            _ = call.ContinueWith(
                static call => call.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
            if (options.ThrowOnFailure || mustSucceed)
                throw;
            _failures.Note(operation, exception);
            return default;
        }
        finally
        {
            // What was given up must not be tried again later, when something newer may be there.
            await end.CancelAsync();
        }
    }

    private async Task<KvWriteResult> PrepareAndWriteAsync(string name, byte[] value, KvPutOptions put, CancellationToken token)
    {
        await _bucket.PrepareAsync(token);
        return await client.PutAsync(options.Bucket, name, value, put, token);
    }
}

/// <summary>
/// Names of entries in the store. A cache takes any text as a key; one that the store does not take, being too long for it or no valid
/// text, is named by its hash. No other key is named like that.
/// </summary>
internal sealed class EntryNames(string prefix)
{
    private const int MaxNameBytes = 1_024;
    private const string Hashed = "#sha256:";

    public string Of(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        var name = prefix + key;
        return IsTaken(name) && !key.StartsWith(Hashed, StringComparison.Ordinal)
            ? name
            : $"{prefix}{Hashed}{Convert.ToHexStringLower(SHA256.HashData(MemoryMarshal.AsBytes(key.AsSpan())))}";
    }

    /// <summary>HTTP carries no U+0000, and a lone surrogate has no UTF-8 form.</summary>
    private static bool IsTaken(string name) => name.Length > 0
        && !name.Contains('\0')
        && Utf8.FromUtf16(name, stackalloc byte[MaxNameBytes], out _, out _, replaceInvalidSequences: false) == OperationStatus.Done;
}

/// <summary>
/// Logs failures that the application does not see: the first one, and from then on once a minute how many there were.
/// </summary>
internal sealed class CacheFailures(ILogger logger, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private long? _logged;
    private int _count;

    public void Note(string operation, Exception exception)
    {
        int count;
        lock (_lock)
        {
            _count++;
            if (_logged is { } last && time.GetElapsedTime(last) < Interval)
                return;
            (count, _count, _logged) = (_count, 0, time.GetTimestamp());
        }
        CacheLog.Failed(logger, operation, count, exception);
    }
}
