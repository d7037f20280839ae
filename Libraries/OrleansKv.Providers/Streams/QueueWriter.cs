using OrleansKv.Client;
using OrleansKv.Providers.Tables;

namespace OrleansKv.Providers.Streams;

/// <summary>
/// Appends a process's sends to one queue. One append is under way at a time, which keeps their order, and the sends that wait meanwhile
/// share the next. Safe for concurrent use.
/// </summary>
internal sealed class QueueWriter(EntryLog log, TimeProvider time)
{
    /// <summary>A larger send has an entry of its own, so that a refusal of its size fails no other.</summary>
    private const int MaxSharedBytes = 64 << 10;

    private readonly Lock _lock = new();
    private readonly List<Batch> _waiting = [];
    private bool _isWriting;

    /// <summary>Completes when a majority of the replicas has it.</summary>
    public Task SendAsync(Send send)
    {
        lock (_lock)
        {
            if (_waiting is not [.., var batch] || batch.Sends.Count == QueueEntry.MaxSends || batch.Bytes + send.Bytes > MaxSharedBytes)
                _waiting.Add(batch = new Batch());
            batch.Sends.Add(send);
            batch.Bytes += send.Bytes;
            if (_isWriting) return batch.Task;
            _isWriting = true;
            // The work is not the first sender's: it must not run in that grain's turns, or with its context.
            ThreadPool.UnsafeQueueUserWorkItem(static self => _ = self.WriteAllAsync(), this, preferLocal: false);
            return batch.Task;
        }
    }

    private async Task WriteAllAsync()
    {
        while (TakeNext() is { } batch)
        {
            try
            {
                await log.AppendAsync(QueueEntry.Write(time.GetUtcNow(), batch.Sends));
                batch.SetResult();
            }
            catch (Exception failure)
            {
                batch.SetException(failure);
                if (failure is KvException { IsTransient: true } outage) FailWaiting(outage);
            }
        }
    }

    private Batch? TakeNext()
    {
        lock (_lock)
        {
            _isWriting = _waiting.Count > 0;
            if (_waiting is not [var next, ..]) return null;
            _waiting.RemoveAt(0);
            return next;
        }
    }

    /// <summary>They would overtake the events that have failed, and each would wait for the same outage in its turn.</summary>
    private void FailWaiting(KvException outage)
    {
        var failure = outage.Restate($"The events were not sent, because earlier ones failed. {outage.Message}", isUndone: true);
        lock (_lock)
        {
            foreach (var batch in _waiting) batch.SetException(failure);
            _waiting.Clear();
        }
    }

    private sealed class Batch() : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public List<Send> Sends { get; } = [];

        public long Bytes { get; set; }
    }
}
