using System.Globalization;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Usage;

namespace OrleansKv.Coordination.Usage;

/// <summary>
/// Refuses clients' writes to a bucket that has reached its quota. A count gives this node its share of the room that is left. It counts
/// again when that share is spent, or the count is old. So an idle bucket costs nothing. Safe for concurrent use.
/// </summary>
internal sealed class Quotas(Peers peers, EvictingQuotas evicting, ILogger<BucketCounter> logger)
{
    /// <summary>About what a record has beside its key and value.</summary>
    public const int RecordBytes = 100;

    /// <summary>The nodes share at least this part of the quota. Just below it, each overwrite would need a count otherwise.</summary>
    private const int LeastRoomDivisor = 100;

    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(1);

    /// <summary>A client that has just deleted keys expects its next write to succeed.</summary>
    private static readonly TimeSpan MaxAgeWhileFull = TimeSpan.FromMilliseconds(100);

    /// <summary>A node that hangs delays a count. Writes then go by the one before.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Account> _accounts = new(StringComparer.Ordinal);
    private TimeSpan _sweptAt;

    private TimeSpan Now => peers.Time.GetElapsedTime(0);

    public static RequestError Refusal(string bucket, long bytes, long quota, bool evicts = false)
    {
        var detail = string.Create(CultureInfo.InvariantCulture, $"The bucket '{bucket}' holds {bytes} bytes, and its quota is {quota}. ")
            + $"{(evicts ? "It evicts only keys that expire, and has none. " : "")}Nothing was written. Delete keys, or raise the quota.";
        return new RequestError(KvErrorCode.StoreFull, detail) { IsOverQuota = true }.NotDone();
    }

    /// <summary>Lets a client add about so many bytes to a bucket, or says why not.</summary>
    public async ValueTask<(RequestError? Refusal, DataTarget? Target)> AdmitAsync(DataTarget target, long quota, long bytes)
    {
        bytes += RecordBytes + target.Key.Key.Length;
        var (refusal, share) = target.Bucket.Evicts
            ? await evicting.TakeAsync(target, quota, bytes)
            : (await CheckAsync(target, quota, bytes), null);
        return refusal is null ? (null, target with { Room = share }) : (refusal, null);
    }

    private async ValueTask<RequestError?> CheckAsync(DataTarget target, long quota, long bytes)
    {
        Account account;
        TaskCompletionSource? begun = null;
        lock (_lock)
        {
            account = AccountOf(target.Key.Bucket);
            if (account.Counting.IsCompleted && IsDue(account, quota))
                (account.Counting, account.CountedAt, account.Spent) = ((begun = new()).Task, Now, 0);
        }

        if (begun is not null) _ = CountAsync(target.Key.Bucket, account, begun);
        var (left, half) = (account.CountedAt + MaxWait - Now, Waits.Half(peers, target.Deadline));
        await Waits.EndsWithinAsync(account.Counting, account.Bytes is not null && left < half ? left : half, peers.Time);
        lock (_lock)
        {
            if (account.Bytes >= quota) return Refusal(target.Key.Bucket, account.Bytes.Value, quota);
            account.Spent += bytes;
            return null;
        }
    }

    private bool IsDue(Account account, long quota) => account.Bytes is not { } bytes
        || Now - account.CountedAt >= (bytes >= quota ? MaxAgeWhileFull : MaxAge)
        || account.Spent > Math.Max(quota - bytes, quota / LeastRoomDivisor) / peers.Ring.Snapshot.Ring.Members.Length;

    private Account AccountOf(string bucket)
    {
        if (_accounts.TryGetValue(bucket, out var account)) return account;
        if (Now - _sweptAt >= KeptFor)
        {
            _sweptAt = Now;
            foreach (var (name, other) in _accounts)
                if (_sweptAt - other.CountedAt >= KeptFor) _accounts.Remove(name);
        }

        return _accounts[bucket] = new Account();
    }

    private async Task CountAsync(string bucket, Account account, TaskCompletionSource done)
    {
        var answers = await peers.AskAllAsync(
            [peers.Node], (INodeUsageGrain grain) => grain.CountBytesAsync(bucket), peers.Options.RequestTimeout,
            (node, exception) => logger.NotCounted(node, exception.Reason()));
        lock (_lock) account.Bytes = answers.GetValueOrDefault(peers.Node, account.Bytes ?? 0);
        done.SetResult();
    }

    private sealed class Account
    {
        /// <summary>Null until the first count has ended.</summary>
        public long? Bytes { get; set; }

        public Task Counting { get; set; } = Task.CompletedTask;

        /// <summary>When the last count began.</summary>
        public TimeSpan CountedAt { get; set; }

        /// <summary>What this node has let in since then.</summary>
        public long Spent { get; set; }
    }
}
