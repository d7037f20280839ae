using OrleansKv.Coordination;
using OrleansKv.Transactions;

namespace OrleansKv.Redis;

/// <summary>
/// Runs one connection's commands: concurrently where their keys differ, and in order for one key. Commands that wait for the same key go
/// to the store together. Work runs when it is the first in the queues of all its keys. They have one order, so there is no deadlock.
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

    /// <summary>Work that may run, and has no worker.</summary>
    private readonly Queue<QueuedWork> _ready = new();
    private TaskCompletionSource? _room, _idle;
    private int _workers, _count;
    private long _bytes;

    public long HeldBytes => Volatile.Read(ref _bytes);

    /// <summary>When the commands that are being added were read from the socket.</summary>
    public long ArrivedAt { get; set; }

    private int Depth => caller.IsHeldBack.Value ? Math.Min(HeldBackDepth, options.MaxPipelineDepth) : options.MaxPipelineDepth;

    /// <summary>Queues work until <see cref="Start"/>, so that commands which arrived together can go together.</summary>
    public void Add(QueuedWork work)
    {
        lock (_lock)
        {
            (work.ArrivedAt, work.BusyKeys) = (ArrivedAt, work.Keys.Length);
            foreach (var key in work.Keys) Enqueue(key, work);
            _count++;
            _bytes += work.Bytes;
        }
    }

    public void Start()
    {
        int more;
        lock (_lock) _workers += more = Math.Min(_ready.Count, MaxWorkers - _workers);
        for (; more > 0; more--) _ = WorkAsync();
    }

    public Task<CommandResult> RunAsync(KeyBatch batch)
    {
        var result = new TaskCompletionSource<CommandResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        Add(new(batch, result.SetResult));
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
        for (var taken = new List<QueuedWork>(1); TryTake(taken) is { } keys; taken.Clear())
        {
            await caller.Replies.WhenNotFull();
            if (taken.Count == 1 || !await TryTogetherAsync(taken, keys))
                foreach (var work in taken) await FinishAsync(work, await store.RunAsync(work.Batch, work.ArrivedAt, caller));
            lock (_lock)
            {
                foreach (var key in keys) Release(key);
                Discount(taken);
            }

            // Several keys may be ready now. Not on this stack, which would grow with each transaction that fails at once.
            if (keys.Length > 1) ThreadPool.UnsafeQueueUserWorkItem(static queues => queues.Start(), this, preferLocal: true);
        }
    }

    /// <summary>False if the store has refused the batch for a reason that some of its commands may not share.</summary>
    private async Task<bool> TryTogetherAsync(List<QueuedWork> taken, ScriptKey[] keys)
    {
        var batch = taken[0].Batch with { Commands = [.. taken.Select(static work => work.Batch.Commands[0])], Keys = keys };
        var result = await store.RunAsync(batch, taken.Max(static work => work.ArrivedAt), caller);
        if (result.Error is { } error && !StoreErrors.IsUnknown(error))
        {
            // A command that lacks one of the keys may not share the outage.
            if (!StoreErrors.IsTemporary(error) || taken.Exists(work => work.Keys.Length < keys.Length)) return false;
        }

        for (var i = 0; i < taken.Count; i++)
            taken[i].Finish(result.Error is null ? new(null, ByteStrings.Of([result.Replies.Items[i]])) : result);
        return true;
    }

    private async Task FinishAsync(QueuedWork work, CommandResult result)
    {
        if (work.Fallback is null || result.Error is not { Code: KvErrorCode.InvalidArgument, Outcome: FailureOutcome.NotDone })
        {
            work.Finish(result);
            return;
        }

        // Queues of its own, because it keeps its place in these.
        var own = new KeyQueues(store, caller, options) { ArrivedAt = work.ArrivedAt };
        await work.Fallback.StartAsync(own);
        await own.WhenIdle();
    }

    /// <summary>Returns the keys of the work that it took. Null ends the worker.</summary>
    private ScriptKey[]? TryTake(List<QueuedWork> taken)
    {
        lock (_lock)
        {
            if (_ready.TryDequeue(out var first)) return first.IsJoint ? TakeJoint(first, taken) : TakeOnOneKey(first, taken);
            _workers--;
            return null;
        }
    }

    private ScriptKey[] TakeOnOneKey(QueuedWork first, List<QueuedWork> taken)
    {
        var (queue, bytes, readBytes) = (_waiting[first.Keys[0]], 0L, 0L);
        while (taken.Count < MaxBatchCommands && queue.TryPeek(out var next))
        {
            bytes += next.Bytes;
            readBytes += next.HasSmallReply ? 0 : store.MaxValueBytes;
            if (taken.Count > 0 && (bytes > MaxBatchBytes || readBytes > MaxBatchReadBytes || !first.GoesWith(next))) break;
            taken.Add(queue.Dequeue());
        }

        return first.Keys;
    }

    /// <summary>Also takes like commands that wait only for these. Each would otherwise need a transaction of its own, in turn.</summary>
    private ScriptKey[] TakeJoint(QueuedWork first, List<QueuedWork> taken)
    {
        var (held, bytes) = (new HashSet<ScriptKey>(first.Keys.Length), 0L);
        for (var next = first; next is not null; next = taken.Count < MaxJointCommands ? held.Select(Head).FirstOrDefault(Fits) : null)
        {
            taken.Add(next);
            bytes += next.Bytes;
            held.UnionWith(next.Keys);
            foreach (var key in next.Keys) _waiting[key].Dequeue();
        }

        return [.. held];

        QueuedWork? Head(ScriptKey key) => _waiting[key].TryPeek(out var head) ? head : null;

        bool Fits(QueuedWork? work) => work is not null && first.GoesWith(work) && bytes + work.Bytes <= MaxBatchBytes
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
        if (--next.BusyKeys == 0) _ready.Enqueue(next);
    }

    private void Discount(List<QueuedWork> done)
    {
        _count -= done.Count;
        for (var i = 0; i < done.Count; i++) _bytes -= done[i].Bytes;
        if (_count <= Depth / 2 && _bytes < MaxWaitingBytes) Signal.Set(ref _room);
        if (_count == 0) Signal.Set(ref _idle);
    }
}
