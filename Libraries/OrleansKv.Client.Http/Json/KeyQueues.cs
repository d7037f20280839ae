using OrleansKv.Replicas;

namespace OrleansKv.Client.Json;

/// <summary>
/// Runs a client's updates of one key in turn. If n of them raced, they would need about n * n requests. Correctness does not depend on it,
/// so turns and waits end by themselves. Safe on any thread.
/// </summary>
internal sealed class KeyQueues(TimeProvider time)
{
    /// <summary>Limited, so that the timeouts of an unavailable key do not add up.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    /// <summary>Callers that only read a key must not keep its queue alive.</summary>
    private static readonly TimeSpan BusyFor = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ObjectKey, (Place Last, long WrittenAt)> _queues = [];

    private TimeProvider Time => time;

    public static KeyQueues Of(IKvClient client) => (client as KvClientBase)?.Queues ?? new(client.Clock());

    /// <summary>For a call in which the application's code may take long. Its turn outlasts the pause after a conflict.</summary>
    public Turn Begin() => new(this, TimeSpan.FromMilliseconds(500));

    public async Task<T> RunAsync<T>(string bucket, string key, Func<Task<T>> write, CancellationToken cancellationToken)
    {
        using var turn = new Turn(this, MaxWait);
        await turn.BeforeUpdateAsync([new(bucket, key)], cancellationToken);
        return await write();
    }

    private bool IsBusy(ObjectKey key) => _queues.TryGetValue(key, out var queue) && time.GetElapsedTime(queue.WrittenAt) < BusyFor;

    /// <summary>The turn of one call, for all its runs. It holds no place while it waits for another, so turns cannot deadlock.</summary>
    internal sealed class Turn(KeyQueues owner, TimeSpan longest) : IDisposable
    {
        private Place? _place;
        private bool _hasEnded;

        private bool HasPlace => _place is { Task.IsCompleted: false };

        /// <summary>For a call that may not write. It waits only if others update one of the keys, and it has no turn yet.</summary>
        public Task BeforeReadAsync(IEnumerable<ObjectKey> keys, CancellationToken cancellationToken)
        {
            var earlier = Task.CompletedTask;
            lock (owner._queues)
            {
                if (owner._queues.Count > 0 && !HasPlace && !_hasEnded && keys.Distinct().Where(owner.IsBusy).ToArray() is [_, ..] busy)
                    earlier = Enter(busy);
            }

            return WaitAsync(earlier, cancellationToken);
        }

        /// <summary>Takes a place at these keys, or begins the turn anew if it has one. True if it has waited for other calls.</summary>
        public async Task<bool> BeforeUpdateAsync(ObjectKey[] keys, CancellationToken cancellationToken)
        {
            var earlier = Task.CompletedTask;
            lock (owner._queues)
            {
                if (HasPlace && (keys is [] || keys.Intersect(_place!.Keys).Any())) _place!.Restart();
                else if (keys is not []) earlier = Enter(keys);
                NoteWritten(keys);
            }

            var waits = !earlier.IsCompleted;
            await WaitAsync(earlier, cancellationToken);
            return waits;
        }

        /// <summary>Keeps the queues of these keys open to readers.</summary>
        public void NoteWritten(IEnumerable<ObjectKey> keys)
        {
            lock (owner._queues)
            {
                foreach (var key in keys)
                    if (owner._queues.TryGetValue(key, out var queue)) owner._queues[key] = (queue.Last, owner.Time.GetTimestamp());
            }
        }

        public void Dispose()
        {
            lock (owner._queues)
            {
                _hasEnded = true;
                _place?.TrySetResult();
            }
        }

        /// <summary>Returns the task of the places before.</summary>
        private Task Enter(ObjectKey[] keys)
        {
            _place?.TrySetResult();
            var (place, earlier) = (_place = new(owner, keys, longest), new List<Task>());
            foreach (var key in keys)
            {
                if (owner._queues.TryGetValue(key, out var queue)) earlier.Add(queue.Last.Gone);
                owner._queues[key] = (place, queue.WrittenAt);
            }

            return place.Begin(Task.WhenAll(earlier));
        }

        private async Task WaitAsync(Task earlier, CancellationToken cancellationToken)
        {
            await earlier.WaitAsync(MaxWait, owner.Time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <summary>A place in the queues of some keys. Its task completes when it is given up. Used under the lock of the queues.</summary>
    private sealed class Place(KeyQueues owner, ObjectKey[] keys, TimeSpan longest)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        private ITimer? _timer;

        public ObjectKey[] Keys => keys;

        /// <summary>Completes when this place and all before it are given up.</summary>
        public Task Gone { get; private set; } = Task.CompletedTask;

        public Task Begin(Task earlier)
        {
            Gone = HoldAsync(earlier);
            return earlier;
        }

        public void Restart() => _timer?.Change(longest, Timeout.InfiniteTimeSpan);

        private async Task HoldAsync(Task earlier)
        {
            await earlier;
            using var timer =
                owner.Time.CreateTimer(static place => ((Place)place!).TrySetResult(), this, longest, Timeout.InfiniteTimeSpan);
            lock (owner._queues) _timer = timer;
            await Task;
            lock (owner._queues)
            {
                _timer = null;
                foreach (var key in keys)
                    if (owner._queues.TryGetValue(key, out var queue) && queue.Last == this) owner._queues.Remove(key);
            }
        }
    }
}
