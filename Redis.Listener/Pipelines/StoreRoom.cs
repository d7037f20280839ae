using System.Threading.RateLimiting;
using OrleansKv.Replicas;
using OrleansKv.Transactions;

namespace OrleansKv.Redis.Listener.Pipelines;

/// <summary>
/// Bounds the memory of running batches. A short command can have a huge reply, so a batch runs only within the bytes that it has reserved.
/// Large batches have a queue of their own, and hold up no small ones. The rest of the node's room is for HTTP, and for other nodes.
/// </summary>
internal sealed class StoreRoom(NodeLimits limits, TimeProvider time) : IDisposable
{
    private const int SmallBytes = 64 * 1024;

    private static readonly TimeSpan Remember = TimeSpan.FromSeconds(1);

    private readonly Lane _small = new(Math.Max(1, limits.MaxRequests / 8)), _large = new(Math.Max(1, limits.MaxRequests / 4));
    private readonly Lane _jointKeys = new(Math.Max(1, limits.MaxRequests / 4));
    private readonly Need?[] _needs = new Need?[1_024];

    /// <summary>The largest batch. On its way between nodes it is in memory several times.</summary>
    public long MaxBytes => Math.Max(4 * limits.MaxBytesInFlight, SmallBytes);

    /// <summary>What a batch for the key has needed just now; else 0. It saves a busy large key the first attempt.</summary>
    public long NeedOf(ObjectKey key) =>
        SlotOf(key) is { } need && need.Key == key && time.GetElapsedTime(need.At) < Remember ? need.Bytes : 0;

    /// <summary>Returns the bytes to reserve. They allow for growth, so that other writers cannot starve the batch.</summary>
    public long NoteNeed(ObjectKey key, long bytes) => (SlotOf(key) = new(key, bytes + (bytes / 4), time.GetTimestamp())).Bytes;

    /// <summary>For <see cref="CommandBatch.MaxBytes"/>.</summary>
    public long AllowanceOf(long reserved) => Math.Min(reserved + SmallBytes, MaxBytes);

    public ValueTask<RateLimitLease> ReserveAsync(long bytes, StoreCaller caller) =>
        bytes > SmallBytes ? ReserveLargeAsync(bytes, caller) : AcquireAsync(_small, bytes, caller);

    /// <summary>For <see cref="TransactionPlan.MaxBytes"/>.</summary>
    public long AllowanceOf(long reserved, int keys) =>
        Math.Min(reserved + Math.Min(keys * (SmallBytes / 2L), TransactionRequest.MaxBytes), MaxBytes);

    public async ValueTask<RateLimitLease?> ReserveIfLargeAsync(long bytes, StoreCaller caller) =>
        bytes > SmallBytes ? await ReserveLargeAsync(bytes, caller) : null;

    /// <summary>Transactions may wait for locks, so they have a queue of their own. The largest leaves room for small ones.</summary>
    public ValueTask<RateLimitLease> ReserveKeysAsync(int keys, StoreCaller caller) =>
        _jointKeys.Limiter.AcquireAsync(Math.Min(keys, 1 + (_jointKeys.Permits / 2)), caller.Aborted);

    public void Dispose()
    {
        _jointKeys.Limiter.Dispose();
        _small.Limiter.Dispose();
        _large.Limiter.Dispose();
    }

    /// <summary>A connection has one place in the queue, so connections take turns.</summary>
    private async ValueTask<RateLimitLease> ReserveLargeAsync(long bytes, StoreCaller caller)
    {
        if (caller.Replies.IsFull) caller.Place?.Dispose();
        await caller.Turn.WaitAsync(caller.Aborted);
        try
        {
            if (caller.Replies.IsFull) caller.Place?.Dispose();
            await caller.Replies.WhenNotFull();
            return await AcquireAsync(_large, bytes, caller);
        }
        finally
        {
            caller.Turn.Release();
        }
    }

    /// <summary>A batch that is larger than all room runs alone.</summary>
    private ValueTask<RateLimitLease> AcquireAsync(Lane lane, long bytes, StoreCaller caller) =>
        lane.Limiter.AcquireAsync((int)Math.Min(1 + (bytes * limits.MaxRequests / limits.MaxBytesInFlight), lane.Permits), caller.Aborted);

    private ref Need? SlotOf(ObjectKey key) => ref _needs[(uint)key.GetHashCode() % _needs.Length];

    private sealed record Need(ObjectKey Key, long Bytes, long At);

    private sealed record Lane(int Permits)
    {
        public ConcurrencyLimiter Limiter { get; } = new(new() { PermitLimit = Permits, QueueLimit = int.MaxValue });
    }
}
