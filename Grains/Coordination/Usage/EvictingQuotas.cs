using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Ring;
using OrleansKv.Usage;

namespace OrleansKv.Coordination.Usage;

/// <summary>
/// Keeps this node's writes to a bucket that evicts from outrunning the eviction. A write holds a share of the room until a count has seen
/// it. Writes without a share wait in turn, and none is refused while keys can go. An idle bucket costs nothing. Safe for concurrent use.
/// </summary>
internal sealed class EvictingQuotas(Peers peers, ILogger<BucketCounter> logger)
{
    /// <summary>As parts of the quota: the size at which writes wait, and what all nodes may add between two counts.</summary>
    private const double Ceiling = 1.1, MostRoom = 0.15;

    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(5), LongestPause = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Account> _accounts = new(StringComparer.Ordinal);

    private TimeSpan Now => peers.Time.GetElapsedTime(0);

    private int Nodes => peers.Ring.Snapshot.Ring.Members.Length;

    /// <summary>Returns a refusal, or the share to dispose when the write has ended.</summary>
    public async ValueTask<(RequestError? Refusal, IDisposable? Share)> TakeAsync(DataTarget target, long quota, long bytes)
    {
        var (bucket, wait) = (target.Key.Bucket, Waits.Half(peers, target.Deadline));
        var share = new Share(this, bytes, Now + (2 * wait)) { IsLarge = bytes > (Ceiling - 1) * quota / Nodes };
        Account? account;
        TaskCompletionSource? urgent;
        bool isNew;
        lock (_lock)
        {
            if (isNew = !_accounts.TryGetValue(bucket, out account)) _accounts[bucket] = account = new();
            account!.Quota = quota;
            if (account.Waiting.Count == 0 && Fits(account, share)) account.Add(share);
            else account.Waiting.AddLast(share.Wait());
            urgent = IsUrgent(account) ? account.Urgent : null;
        }

        urgent?.TrySetResult();
        if (isNew) _ = KeepRoomAsync(bucket, account);
        if (share.Turn is not { } turn) return (null, share);
        await Waits.EndsWithinAsync(turn.Task, wait, peers.Time);
        // The cluster is slow to evict. An overfull bucket is better than a failed write.
        lock (_lock) Answer(account, share, null);
        return share.Refusal is { } refusal ? (refusal, null) : (null, share);
    }

    private static void Answer(Account account, Share share, RequestError? refusal)
    {
        if (share.Place!.List is null) return;
        account.Waiting.Remove(share.Place);
        share.Refusal = refusal;
        if (refusal is null) account.Add(share);
    }

    /// <summary>This node's part. Far above a lowered quota, writes get half of what eviction frees.</summary>
    private double RoomOf(Account account) => account.Last is not { IsFull: false } last ? 0
        : Math.Min(MostRoom * account.Quota, Math.Max((Ceiling * account.Quota) - last.Bytes, last.Freed / 2.0)) / Nodes;

    /// <summary>A large write needs a round that has reserved its room. If that could free nothing, waiting would not help.</summary>
    private bool Fits(Account account, Share share) => share.IsLarge
        ? share.IsReserved && (RoomOf(account) > 0 || account.Last!.Freed == 0)
        : RoomOf(account) is > 0 and var room && (account.UnseenBytes == 0 || account.UnseenBytes + share.Bytes <= room);

    private bool IsUrgent(Account account) => account.Waiting.Count > 0 || account.UnseenBytes > RoomOf(account) / 2
        || (account.Last is { Freed: > 0 } last && last.Bytes >= account.Quota);

    /// <summary>Asks for rounds until the bucket's last write has been counted, and eviction has caught up.</summary>
    private async Task KeepRoomAsync(string bucket, Account account)
    {
        while (true)
        {
            var (began, range) = (Now, KeySpace.RangeOf(bucket, "", peers.Ring.Snapshot.KeyRanges));
            long reserved;
            bool isEarly;
            lock (_lock)
            {
                reserved = account.Reserve(began, MostRoom * account.Quota / Nodes);
                isEarly = reserved > 0 && account.Waiting.Count == 0;
            }

            // A large write that runs has its room already. A round could count it twice, and evict the very value that it writes.
            if (isEarly)
            {
                await Task.Delay(ShortestPause, peers.Time);
                continue;
            }

            var answers = await peers.AskAllAsync(
                [Evictor.OwnerOf(peers, range, BucketRules.MaxN)],
                (IEvictionGrain grain) => grain.MakeRoomAsync(bucket, peers.Node, reserved), peers.Options.RequestTimeout,
                (node, exception) => logger.NotEvicted(node, exception.Reason()));
            foreach (var share in Settle(bucket, account, answers.Values.FirstOrDefault(), began)) share.Turn!.SetResult();
            await Task.Delay(ShortestPause, peers.Time);
            await Waits.EndsWithinAsync(account.Urgent.Task, LongestPause, peers.Time);
            lock (_lock)
            {
                if (reserved == 0 && account.UnseenBytes == 0 && !IsUrgent(account) && _accounts.Remove(bucket)) return;
            }
        }
    }

    /// <summary>Takes a round, or null if it failed. Returns the writes to wake, which must not run under the lock.</summary>
    private List<Share> Settle(string bucket, Account account, EvictionRound? round, TimeSpan began)
    {
        lock (_lock)
        {
            account.Last = round ?? new(account.Quota, 0, IsFull: false);
            account.Forget(began);
            var refusal = account.Last.IsFull ? Quotas.Refusal(bucket, account.Last.Bytes, account.Quota, evicts: true) : null;
            List<Share> answered = [];
            while (account.Waiting.First?.Value is { } next && (refusal is not null || Fits(account, next)))
            {
                Answer(account, next, refusal);
                answered.Add(next);
            }

            account.Urgent = new();
            if (IsUrgent(account)) account.Urgent.SetResult();
            return answered;
        }
    }

    private sealed class Account
    {
        /// <summary>The writes that the last count may have missed.</summary>
        private readonly List<Share> _unseen = [];

        public long Quota { get; set; }

        /// <summary>Null until the first round has ended.</summary>
        public EvictionRound? Last { get; set; }

        public long UnseenBytes { get; private set; }

        public LinkedList<Share> Waiting { get; } = [];

        /// <summary>Completes when the next round should not wait.</summary>
        public TaskCompletionSource Urgent { get; set; } = new();

        public void Add(Share share)
        {
            _unseen.Add(share);
            UnseenBytes += share.Bytes;
        }

        /// <summary>Returns the bytes of the large writes that run, and of the next one if those leave it room.</summary>
        public long Reserve(TimeSpan now, double room)
        {
            var running = _unseen.Where(share => share.IsLarge && share.EndsAt > now).Sum(static share => share.Bytes);
            if (Waiting.First?.Value is not { IsLarge: true } next || running > room) return running;
            next.IsReserved = true;
            return running + next.Bytes;
        }

        public void Forget(TimeSpan endedBy)
        {
            _unseen.RemoveAll(share => share.EndsAt <= endedBy);
            UnseenBytes = _unseen.Sum(static share => share.Bytes);
        }
    }

    private sealed class Share(EvictingQuotas owner, long bytes, TimeSpan deadline) : IDisposable
    {
        public long Bytes => bytes;

        /// <summary>Whether it exceeds the room that a node has at the quota.</summary>
        public bool IsLarge { get; init; }

        public bool IsReserved { get; set; }

        public TimeSpan EndsAt { get; private set; } = deadline;

        public LinkedListNode<Share>? Place { get; private set; }

        /// <summary>Null if it did not have to wait.</summary>
        public TaskCompletionSource? Turn { get; private set; }

        public RequestError? Refusal { get; set; }

        public LinkedListNode<Share> Wait()
        {
            Turn = new();
            return Place = new(this);
        }

        public void Dispose()
        {
            lock (owner._lock) EndsAt = owner.Now;
        }
    }
}
