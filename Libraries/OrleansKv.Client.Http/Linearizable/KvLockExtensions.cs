using OrleansKv.Client.Buckets;
using OrleansKv.Client.Linearizable;
using OrleansKv.Client.Requests;
using OrleansKv.Client.Transport;

namespace OrleansKv.Client;

/// <summary>How to hold a lock.</summary>
public sealed record KvLockOptions
{
    /// <summary>How long the lock outlives its last renewal. 1 s to 1 day; default 15 s.</summary>
    public TimeSpan Lease { get; init; } = TimeSpan.FromSeconds(15);

    internal bool IsValid => Lease >= TimeSpan.FromSeconds(1) && Lease <= TimeSpan.FromDays(1);
}

/// <summary>Locks with leases and fencing tokens. A lock is a key of a linearizable bucket. Locks are neither reentrant nor fair.</summary>
public static class KvLockExtensions
{
    /// <summary>Waits for a lock, also while the cluster is unavailable. The lock renews itself until it is disposed of.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">A linearizable bucket.</param>
    /// <param name="name">The lock's key.</param>
    /// <param name="options">The lease; null: the default.</param>
    /// <param name="cancellationToken">Ends the wait. It has no effect on a lock that was returned.</param>
    /// <exception cref="KvException">The bucket is not known to be linearizable, or a request was refused.</exception>
    public static async Task<KvLock> LockAsync(
        this IKvClient client, string bucket, string name, KvLockOptions? options = null, CancellationToken cancellationToken = default) =>
        (await client.TryLockAsync(bucket, name, Timeout.InfiniteTimeSpan, options, cancellationToken))!;

    /// <summary>Takes a lock, or returns null if another holder keeps it. The lock renews itself until it is disposed of.</summary>
    /// <param name="client">The client.</param>
    /// <param name="bucket">A linearizable bucket.</param>
    /// <param name="name">The lock's key.</param>
    /// <param name="wait">How long to keep trying; zero: one try.</param>
    /// <param name="options">The lease; null: the default.</param>
    /// <param name="cancellationToken">Ends the wait. It has no effect on a lock that was returned.</param>
    /// <exception cref="KvException">The bucket is not linearizable, a request was refused, or the last try failed.</exception>
    public static async Task<KvLock?> TryLockAsync(
        this IKvClient client, string bucket, string name, TimeSpan wait = default, KvLockOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        options ??= new KvLockOptions();
        if (!options.IsValid) throw KvErrors.Invalid($"The lease must be 1 s to 1 day; it is {options.Lease}.");
        if (wait == Timeout.InfiniteTimeSpan) wait = TimeSpan.MaxValue;
        if (wait < TimeSpan.Zero) throw KvErrors.Invalid($"The wait must not be negative; it is {wait}.");
        var record = new LockRecord(client, RequestCheck.Key(bucket, name), options.Lease);
        await BucketKinds.RequireLinearizableAsync(client, bucket, "A lock", cancellationToken);
        try
        {
            return await WaitAsync(client, record, wait, cancellationToken);
        }
        catch (Exception exception) when (exception is KvException or OperationCanceledException)
        {
            // A write without an answer may have taken the lock. If this fails too, the lease ends by itself.
            await record.TryRemoveAsync();
            throw;
        }
    }

    private static async Task<KvLock?> WaitAsync(IKvClient client, LockRecord record, TimeSpan wait, CancellationToken cancellationToken)
    {
        var time = client.Clock();
        var started = time.GetTimestamp();
        for (var tries = 0; ; tries++)
        {
            try
            {
                if (await record.TryTakeAsync(cancellationToken) is { } revision) return new KvLock(client, record, revision);
                if (time.GetElapsedTime(started) >= wait) return null;
            }
            catch (KvException failure) when (KvErrors.MayPassLater(failure.Status))
            {
                if (time.GetElapsedTime(started) >= wait) throw;
            }
            await client.BackOffAsync(tries, cancellationToken);
        }
    }
}
