using System.Threading.Tasks.Sources;
using OrleansKv.Storage.Files;

namespace OrleansKv.Storage;

/// <summary>
/// Lets one write, or one transaction, serve everything that waits. The first write that finds none under way begins a batch; what comes
/// meanwhile goes into the next one, which begins after the first has ended. No write waits for a batch to reach a size.
/// </summary>
/// <param name="run">Runs work on a batch, where it may block and whatever becomes of those who wait for it.</param>
/// <param name="write">Writes a batch and makes it durable.</param>
/// <param name="options">How much may wait, and go into one batch.</param>
/// <param name="meter">Times the batches.</param>
internal sealed class GroupCommit<TWrite>(
    Func<Func<ValueTask>, ValueTask> run, Func<IReadOnlyList<TWrite>, ValueTask> write, NodeStoreOptions options, DiskMeter? meter = null)
    where TWrite : QueuedWrite
{
    /// <summary>A backlog of many batches is not to make each as large as itself.</summary>
    private const int UsualBatch = 64;

    private readonly Lock _lock = new();
    private readonly Queue<TWrite> _queue = new();
    private long _queuedBytes;
    private bool _isRunning;
    private bool _isClosed;
    private Exception? _failure;
    private volatile Func<List<TWrite>, ValueTask> _write = write;
    private Func<ValueTask>? _commit;

    /// <summary>Why the store takes no more writes; null while it does.</summary>
    internal Exception? Failure => Volatile.Read(ref _failure);

    /// <summary>Is told when the store fails. If that happens in background work, no request would tell an idle node.</summary>
    internal Action<StoreFailedException>? OnFailure { get; set; }

    /// <summary>Completes with the write's digest when it is as durable as the policy says. To be awaited once.</summary>
    /// <exception cref="StoreOverloadedException">Too much waits; nothing was written.</exception>
    /// <exception cref="StoreFullException">No space is left; nothing was written.</exception>
    /// <exception cref="StoreUnavailableException">The store could not be reached in time; whether it was written is unknown.</exception>
    /// <exception cref="StoreFailedException">The store has failed, now or earlier.</exception>
    internal ValueTask<uint> AppendAsync(TWrite append, bool isLast = false)
    {
        bool begins;
        lock (_lock)
        {
            if (Refuse(append) is { } refusal)
            {
                append.ReturnBuffer();
                return ValueTask.FromException<uint>(refusal);
            }

            begins = !_isRunning;
            _isClosed |= isLast;
            _isRunning = true;
            _queue.Enqueue(append);
            _queuedBytes += append.Length;
        }

        if (begins) BeginBatch();
        return append.Done;
    }

    /// <inheritdoc cref="INodeStore.TryAttach"/>
    internal bool TryAttach(IBatchPrefix prefix, Func<int, ObjectKey, VersionSet, TWrite> encode)
    {
        var plain = _write;
        // A batch without records may be what frees space on a full disk.
        _write = batch => batch.Exists(static each => each.Length > 0) && prefix.Take() is { Count: > 0 } records
            ? WriteAsync([.. records.Select(record => encode(record.Range, record.Key, record.Set))], batch)
            : plain(batch);
        return true;

        async ValueTask WriteAsync(List<TWrite> first, List<TWrite> batch)
        {
            await plain([.. first, .. batch]);
            foreach (var record in first) record.ReturnBuffer();
            prefix.Confirm();
        }
    }

    /// <summary>Ends the store. The first reason counts.</summary>
    internal StoreFailedException Fail(Exception failure)
    {
        StoreFailedException failed;
        lock (_lock) failed = Failed(_failure ??= failure);
        OnFailure?.Invoke(failed);
        return failed;
    }

    /// <summary>For reads of a store that must not go on either.</summary>
    /// <exception cref="StoreFailedException">The store has failed.</exception>
    internal void ThrowIfFailed()
    {
        if (Failure is { } failure) throw Failed(failure);
    }

    private static StoreFailedException Failed(Exception failure) =>
        new($"The store has failed and takes no more writes: {failure.Message} Restart the node: it finds out what is durable.", failure);

    private Exception? Refuse(TWrite append)
    {
        if (_failure is { } failure) return Failed(failure);
        if (_isClosed) return new ObjectDisposedException(nameof(INodeStore), "The store has been closed.");
        return _queuedBytes > 0 && append.Length > 0 && _queuedBytes + append.Length > options.MaxQueuedBytes
            ? new StoreOverloadedException($"{_queuedBytes} bytes wait to be written already; at most {options.MaxQueuedBytes} may.")
            : null;
    }

    private void BeginBatch() => _ = run(_commit ??= CommitAsync).AsTask();

    /// <summary>Takes what waits by now, writes it, tells those who wait for it, and has the next batch begin.</summary>
    private async ValueTask CommitAsync()
    {
        var batch = TakeBatch(out var bytes);
        Exception? failure = null;
        var began = meter?.Writes.Begin() ?? 0;
        try
        {
            await _write(batch);
        }
        catch (Exception exception)
        {
            failure = exception is StoreFullException or StoreUnavailableException ? exception : Fail(exception);
        }

        if (failure is StoreFullException) meter?.NoteFull();
        meter?.EndBatch(began, bytes);
        Release(batch, failure);
        foreach (var append in batch)
        {
            // Otherwise what was given up, a connection for one, may still look at it.
            if (failure is null) append.ReturnBuffer();
            append.Complete(failure is null ? null : CopyOf(failure));
        }

        // Only now may another batch begin: replicas rely on it that writes complete in the order in which they came.
        bool goesOn;
        lock (_lock) goesOn = _isRunning = _queue.Count > 0;
        if (goesOn) BeginBatch();
    }

    /// <summary>Each who waits throws one of its own: an exception takes along the way that it went.</summary>
    private static Exception CopyOf(Exception failure) => failure switch
    {
        StoreFullException => new StoreFullException(failure.Message, failure),
        StoreUnavailableException => new StoreUnavailableException(failure.Message, failure),
        _ => new StoreFailedException(failure.Message, failure),
    };

    private List<TWrite> TakeBatch(out long bytes)
    {
        bytes = 0;
        lock (_lock)
        {
            var batch = new List<TWrite>(Math.Min(_queue.Count, UsualBatch));
            while (_queue.TryPeek(out var next) && (batch.Count == 0 || bytes + next.Length <= options.MaxBatchBytes))
            {
                batch.Add(_queue.Dequeue());
                bytes += next.Length;
            }

            return batch;
        }
    }

    /// <summary>Ends a batch, together with what waited behind one that failed, unless for want of space: it waited as long.</summary>
    private void Release(List<TWrite> batch, Exception? failure)
    {
        lock (_lock)
        {
            if (failure is not null and not StoreFullException)
            {
                batch.AddRange(_queue);
                _queue.Clear();
            }

            foreach (var append in batch) _queuedBytes -= append.Length;
        }
    }
}

/// <summary>
/// What waits in a <see cref="GroupCommit{TWrite}"/> for its batch. It is itself what its one caller awaits: a task for each, and
/// one for each method on the way to it, cost more than the rest of a write.
/// </summary>
internal abstract class QueuedWrite : IValueTaskSource<uint>
{
    // Whoever waits goes on in turns of its own.
    private ManualResetValueTaskSourceCore<uint> _done = new() { RunContinuationsAsynchronously = true };

    /// <summary>Bytes that it takes in the queue.</summary>
    public abstract int Length { get; }

    /// <summary>The digest of the version set that it writes; 0 where it writes none.</summary>
    public virtual uint Digest => 0;

    /// <summary>Completes with the digest when it is as durable as the store's settings say. To be awaited once.</summary>
    internal ValueTask<uint> Done => new(this, _done.Version);

    /// <summary>Gives back what it was encoded into.</summary>
    public abstract void ReturnBuffer();

    /// <summary>Has who waits go on, or fail.</summary>
    internal void Complete(Exception? failure)
    {
        if (failure is null) _done.SetResult(Digest);
        else _done.SetException(failure);
    }

    uint IValueTaskSource<uint>.GetResult(short token) => _done.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<uint>.GetStatus(short token) => _done.GetStatus(token);

    void IValueTaskSource<uint>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _done.OnCompleted(continuation, state, token, flags);
}
