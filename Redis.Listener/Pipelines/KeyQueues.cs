using OrleansKv.Transactions;

namespace OrleansKv.Redis.Listener.Pipelines;

/// <summary>
/// Runs one connection's commands. Work runs when it is the first in the queues of all its keys, and its <see cref="PipelineOrder"/> does
/// not hold it. It only waits for earlier work, so there is no deadlock. Commands that wait for each other go to the store together.
/// </summary>
internal sealed class KeyQueues(IKeyStore store, StoreCaller caller, RedisOptions options)
{
    private const int MaxWorkers = 128;
    private const int MaxBatchCommands = 128;
    private const int MaxJointCommands = 16;
    private const int MaxBatchBytes = 256 * 1024;
    private const int MaxBatchReadBytes = 16 << 20;
    private const int MaxWaitingBytes = 8 << 20;

    /// <summary>For a pipeline that waits for admission. Commands that are parsed only to wait make garbage collections long.</summary>
    private const int HeldBackDepth = 16;

    private readonly Lock _lock = new();
    private readonly Dictionary<ScriptKey, Queue<QueuedWork>> _waiting = [];
    private readonly PipelineOrder _order = new(options.StrictOrder);

    /// <summary>Work that may run. Some of it may have been taken along with earlier work since.</summary>
    private readonly Queue<QueuedWork> _ready = new();
    private TaskCompletionSource? _room, _idle;
    private int _workers, _count;
    private long _bytes;

    public long HeldBytes => Volatile.Read(ref _bytes);

    /// <summary>How much work waits for <see cref="Start"/>; 0 while some is running.</summary>
    public int NotStarted
    {
        get
        {
            lock (_lock) return _workers == 0 ? _count : 0;
        }
    }

    /// <summary>When the commands that are being added were read from the socket.</summary>
    public long ArrivedAt { get; set; }

    private int Depth => caller.IsHeldBack.Value ? Math.Min(HeldBackDepth, options.MaxPipelineDepth) : options.MaxPipelineDepth;

    /// <summary>Queues work until <see cref="Start"/>, so that commands which arrived together can go together.</summary>
    public void Add(QueuedWork work)
    {
        lock (_lock)
        {
            (work.ArrivedAt, work.BusyKeys) = (ArrivedAt, work.Keys.Length);
            _order.Add(work);
            foreach (var key in work.Keys) Enqueue(key, work);
            _count++;
            _bytes += work.Bytes;
        }
    }

    public void Start()
    {
        int more;
        lock (_lock)
        {
            _order.Release(_ready);
            _workers += more = Math.Min(_ready.Count, MaxWorkers - _workers);
        }

        for (; more > 0; more--) _ = WorkAsync();
    }

    public Task<CommandResult> RunAsync(KeyBatch batch, object? whole = null)
    {
        var result = new TaskCompletionSource<CommandResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        Add(new(batch, result.SetResult) { Whole = whole });
        Start();
        return result.Task;
    }

    /// <summary>Completes when more work may be added.</summary>
    public Task WhenRoom()
    {
        Task room;
        lock (_lock) room = _count < Depth && _bytes < MaxWaitingBytes ? Task.CompletedTask : Signal.Wait(ref _room);
        if (!room.IsCompleted) Start();
        return room;
    }

    /// <summary>Completes when all work is done.</summary>
    public Task WhenIdle()
    {
        Start();
        lock (_lock) return _count == 0 ? Task.CompletedTask : Signal.Wait(ref _idle);
    }

    private async Task WorkAsync()
    {
        for (var taken = new List<QueuedWork>(1); TryTake(taken, out var isChain) is { } keys; taken.Clear())
        {
            await caller.Replies.WhenNotFull();
            if (taken.Count == 1 || caller.IsStopped() || !await TryTogetherAsync(taken, keys, isChain))
            {
                foreach (var work in taken)
                {
                    var isStopped = work.Writes && caller.IsStopped();
                    await work.FinishAsync(isStopped ? WriteBarrier.Stopped : await store.RunAsync(work.Batch, work.ArrivedAt, caller));
                }
            }

            // Not on this stack, which would grow with each transaction that fails at once.
            if (End(taken, keys)) ThreadPool.UnsafeQueueUserWorkItem(static queues => queues.Start(), this, preferLocal: true);
        }
    }

    /// <summary>False if the store has refused the batch for a reason that some of its commands may not share.</summary>
    private async Task<bool> TryTogetherAsync(List<QueuedWork> taken, ScriptKey[] keys, bool isChain)
    {
        var batch = new KeyBatch([.. taken.SelectMany(static work => work.Batch.Commands)], keys, taken[0].Batch.IsResp3)
        {
            IsChain = isChain,
        };
        var result = await store.RunAsync(batch, taken.Max(static work => work.ArrivedAt), caller);
        if (result.Error is { } error && !StoreErrors.IsUnknown(error))
        {
            // A command that lacks one of the keys may not share the outage.
            if (isChain || !StoreErrors.IsTemporary(error) || taken.Exists(work => work.Keys.Length < keys.Length)) return false;
        }

        var at = 0;
        foreach (var work in taken)
        {
            var own = at..(at += work.Batch.Commands.Length);
            await work.FinishAsync(result.Error is null ? new(null, ByteStrings.Of(result.Replies.Items[own])) : result);
        }

        return true;
    }

    /// <summary>Returns the keys of the work that it took. Null ends the worker.</summary>
    private ScriptKey[]? TryTake(List<QueuedWork> taken, out bool isChain)
    {
        lock (_lock)
        {
            while (_ready.TryDequeue(out var first))
            {
                if (first.IsTaken) continue;
                var chain = _order.ChainFrom(first, MaxBatchBytes);
                isChain = chain is not null;
                if (chain is null) return first.IsJoint ? TakeJoint(first, taken) : TakeOnOneKey(first, taken);
                foreach (var work in chain) Take(work, taken);
                return [.. chain.SelectMany(static work => work.Keys).Distinct()];
            }

            (_workers, isChain) = (_workers - 1, false);
            return null;
        }
    }

    private void Take(QueuedWork work, List<QueuedWork> taken)
    {
        work.IsTaken = true;
        taken.Add(work);
        foreach (var key in work.Keys) _waiting[key].Dequeue();
    }

    private ScriptKey[] TakeOnOneKey(QueuedWork first, List<QueuedWork> taken)
    {
        var (queue, bytes, readBytes, areOldest) = (_waiting[first.Keys[0]], 0L, 0L, !options.StrictOrder);
        while (taken.Count < MaxBatchCommands && queue.TryPeek(out var next))
        {
            bytes += next.Bytes;
            readBytes += next.HasSmallReply ? 0 : store.MaxValueBytes;
            // Work that is held only by these may go with them.
            areOldest &= next.Place.Previous?.Value == (taken.Count == 0 ? null : taken[^1]);
            if (next.IsHeld && !areOldest) break;
            if (taken.Count > 0 && (bytes > MaxBatchBytes || readBytes > MaxBatchReadBytes || !first.GoesWith(next))) break;
            Take(next, taken);
        }

        return first.Keys;
    }

    /// <summary>Also takes like reads that wait only for these. Each would otherwise need a transaction of its own, in turn.</summary>
    private ScriptKey[] TakeJoint(QueuedWork first, List<QueuedWork> taken)
    {
        var (held, bytes) = (new HashSet<ScriptKey>(first.Keys.Length), 0L);
        for (var next = first; next is not null; next = taken.Count < MaxJointCommands ? held.Select(Head).FirstOrDefault(Fits) : null)
        {
            Take(next, taken);
            bytes += next.Bytes;
            held.UnionWith(next.Keys);
        }

        return [.. held];

        QueuedWork? Head(ScriptKey key) => _waiting[key].TryPeek(out var head) ? head : null;

        bool Fits(QueuedWork? work) => work is { IsHeld: false } && first.GoesWith(work) && bytes + work.Bytes <= MaxBatchBytes
            && held.Count + work.Keys.Length - work.BusyKeys <= TransactionRequest.MaxOperations
            && work.Keys.Count(key => held.Contains(key) && Head(key) == work) == work.BusyKeys;
    }

    private void Enqueue(ScriptKey key, QueuedWork work)
    {
        if (!_waiting.TryGetValue(key, out var queue))
        {
            _waiting.Add(key, queue = new(1));
            Give(work);
        }

        queue.Enqueue(work);
    }

    private void Release(ScriptKey key)
    {
        if (_waiting[key].TryPeek(out var next)) Give(next);
        else _waiting.Remove(key);
    }

    private void Give(QueuedWork next)
    {
        if (--next.BusyKeys == 0 && !next.IsHeld) _ready.Enqueue(next);
    }

    /// <summary>True if more work is ready now than the calling worker will take.</summary>
    private bool End(List<QueuedWork> done, ScriptKey[] keys)
    {
        lock (_lock)
        {
            foreach (var key in keys) Release(key);
            foreach (var work in done)
            {
                _order.Remove(work);
                (_count, _bytes) = (_count - 1, _bytes - work.Bytes);
            }

            _order.Release(_ready);
            if (_count <= Depth / 2 && _bytes < MaxWaitingBytes) Signal.Set(ref _room);
            if (_count == 0) Signal.Set(ref _idle);
            return _ready.Count > 1 && _workers < MaxWorkers;
        }
    }
}
