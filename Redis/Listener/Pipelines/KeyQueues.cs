namespace OrleansKv.Redis;

internal readonly record struct DatabaseKey(int Database, string Key);

/// <summary>One command, or one transaction, that waits for its key.</summary>
/// <param name="Batch">What to run.</param>
/// <param name="Done">Gets the result, on any thread.</param>
internal sealed record KeyWork(CommandBatch Batch, Action<CommandResult> Done)
{
    public long Bytes { get; } =
        Batch.Commands.Aggregate(Batch.Bytes(), static (sum, command) => sum + (RequestParser.ArgumentOverhead * command.Items.Length));

    /// <summary>False if the reply may be as large as the value.</summary>
    public bool HasSmallReply { get; init; }

    public long ArrivedAt { get; set; }

    public bool IsSingle => Batch is { Commands.Length: 1, Watched: null };
}

/// <summary>
/// Runs one connection's commands: concurrently where their keys differ, and in order for one key. Commands that wait for the same key go
/// to the store together.
/// </summary>
internal sealed class KeyQueues(IKeyStore store, ReplyQueue replies, RedisOptions options, CancellationToken aborted)
{
    private const int MaxWorkers = 128;
    private const int MaxBatchCommands = 128;
    private const int MaxBatchBytes = 256 * 1024;
    private const int MaxBatchReadBytes = 16 << 20;
    private const int MaxWaitingBytes = 8 << 20;

    private readonly Lock _lock = new();
    private readonly StoreCaller _caller = new(replies, aborted);
    private readonly Dictionary<DatabaseKey, Queue<KeyWork>> _waiting = [];

    /// <summary>The keys that have work, and no worker.</summary>
    private readonly Queue<DatabaseKey> _ready = new();
    private TaskCompletionSource? _room, _idle;
    private int _workers, _count;
    private long _bytes;

    public long HeldBytes => Volatile.Read(ref _bytes);

    /// <summary>When the commands that are being added were read from the socket.</summary>
    public long ArrivedAt { get; set; }

    /// <summary>Queues work until <see cref="Start"/>, so that commands which arrived together can go together.</summary>
    public void Add(DatabaseKey key, KeyWork work)
    {
        lock (_lock)
        {
            if (!_waiting.TryGetValue(key, out var queue))
            {
                _waiting.Add(key, queue = new(1));
                _ready.Enqueue(key);
            }

            work.ArrivedAt = ArrivedAt;
            queue.Enqueue(work);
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

    public Task<CommandResult> RunAsync(DatabaseKey key, CommandBatch batch)
    {
        var result = new TaskCompletionSource<CommandResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        Add(key, new(batch, result.SetResult));
        Start();
        return result.Task;
    }

    /// <summary>Completes when more work may be added.</summary>
    public Task WhenRoom()
    {
        Task room;
        lock (_lock) room = _count < options.MaxPipelineDepth && _bytes < MaxWaitingBytes ? Task.CompletedTask : Signal.Wait(ref _room);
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
        var taken = new List<KeyWork>(1);
        while (TryTake(taken, out var key))
        {
            await _caller.Replies.WhenNotFull();
            if (taken.Count == 1 || !await TryTogetherAsync(key, taken))
                foreach (var work in taken) Finish(work, await store.RunAsync(key, work.Batch, work.ArrivedAt, _caller));
            Release(key, taken);
        }
    }

    /// <summary>False if the store has refused the batch for a reason that some of its commands may not share.</summary>
    private async Task<bool> TryTogetherAsync(DatabaseKey key, List<KeyWork> taken)
    {
        var batch = new CommandBatch([.. taken.Select(static work => work.Batch.Commands[0])], taken[0].Batch.IsResp3);
        var result = await store.RunAsync(key, batch, taken[^1].ArrivedAt, _caller);
        if (result.Error is { } error && !StoreErrors.IsUnknown(error) && !StoreErrors.IsTemporary(error)) return false;
        for (var i = 0; i < taken.Count; i++)
            Finish(taken[i], result.Error is null ? new(null, ByteStrings.Of([result.Replies.Items[i]])) : result);
        return true;
    }

    private static void Finish(KeyWork work, CommandResult result) =>
        work.Done(result.Error is { } error && KeyCommands.OnlyRead(work.Batch.ToArrays()) ? new(error.NotDone()) : result);

    private bool TryTake(List<KeyWork> taken, out DatabaseKey key)
    {
        lock (_lock)
        {
            if (!_ready.TryDequeue(out key))
            {
                _workers--;
                return false;
            }

            var (queue, bytes, readBytes) = (_waiting[key], 0L, 0L);
            while (taken.Count < MaxBatchCommands && queue.TryPeek(out var next))
            {
                bytes += next.Bytes;
                readBytes += next.HasSmallReply ? 0 : store.MaxValueBytes;
                if (taken.Count > 0 && (bytes > MaxBatchBytes || readBytes > MaxBatchReadBytes || !GoTogether(taken[0], next))) break;
                taken.Add(queue.Dequeue());
            }

            return true;
        }
    }

    private static bool GoTogether(KeyWork one, KeyWork other) =>
        one.IsSingle && other.IsSingle && one.Batch.IsResp3 == other.Batch.IsResp3;

    private void Release(DatabaseKey key, List<KeyWork> taken)
    {
        lock (_lock)
        {
            if (_waiting[key].Count == 0) _waiting.Remove(key);
            else _ready.Enqueue(key);
            _count -= taken.Count;
            foreach (var work in taken) _bytes -= work.Bytes;
            if (_count <= options.MaxPipelineDepth / 2 && _bytes < MaxWaitingBytes) Signal.Set(ref _room);
            if (_count == 0) Signal.Set(ref _idle);
        }

        taken.Clear();
    }
}
