using System.Buffers;
using System.IO.Pipelines;
using OrleansKv.Redis.Listener.Protocol;

namespace OrleansKv.Redis.Listener.Pipelines;

/// <summary>
/// Sends a connection's replies in the order of its commands, in whichever order they finish. Adding never waits for the client, because
/// many clients write a whole pipeline before they read. Safe for concurrent use.
/// </summary>
internal sealed class ReplyQueue(PipeWriter output, RedisOptions options) : IThreadPoolWorkItem
{
    private const int FlushBytes = 64 * 1024;

    private static readonly byte[] Dropped =
        Reply.Error(StoreErrors.Unknown("Its reply was dropped, because unread replies took too much memory.")).Encode(isResp3: false);

    private readonly Lock _lock = new();
    private readonly Queue<Place> _places = new();
    private readonly Queue<byte[]> _ready = new();
    private TaskCompletionSource? _shallow, _drained, _sent;
    private long _readyBytes, _heldBytes, _takenBytes, _flushes;
    private bool _isSending, _isBroken, _isPaused;

    /// <summary>Unread bytes at which commands wait. A client that only reads slowly gains nothing by more.</summary>
    private int _window = Math.Min(16 << 20, options.MaxOutputBytes);

    /// <summary>The memory of all replies that are not sent yet.</summary>
    public long HeldBytes => Volatile.Read(ref _heldBytes);

    /// <summary>Rises while the client reads.</summary>
    public long Flushes => Volatile.Read(ref _flushes);

    public bool IsSending => Volatile.Read(ref _isSending);

    public bool IsBroken => Volatile.Read(ref _isBroken);

    public bool IsFull => Volatile.Read(ref _readyBytes) > Volatile.Read(ref _window);

    private bool HasWork => _ready.Count > 0 && !_isPaused;

    /// <summary>For a client that does not read, maybe because it is still writing its pipeline.</summary>
    public void WidenWindow()
    {
        lock (_lock)
        {
            _window = options.MaxOutputBytes;
            if (!IsFull) Signal.Set(ref _drained);
        }
    }

    /// <summary>Puts an error in place of each larger reply that waits.</summary>
    public void Shed()
    {
        lock (_lock)
        {
            var before = _heldBytes;
            for (var left = _ready.Count; left > 0; left--) _ready.Enqueue(Shorten(_ready.Dequeue()));
            _readyBytes -= before - _heldBytes;
            foreach (var place in _places)
                if (place.Reply is { } reply) place.Reply = Shorten(reply);
            if (!IsFull) Signal.Set(ref _drained);
        }

        byte[] Shorten(byte[] reply)
        {
            if (reply.Length <= Dropped.Length) return reply;
            _heldBytes -= reply.Length - Dropped.Length;
            return Dropped;
        }
    }

    /// <summary>Takes the next place in the order, for a reply that comes later.</summary>
    public Place Reserve()
    {
        var place = new Place();
        lock (_lock) _places.Enqueue(place);
        return place;
    }

    public void Add(byte[] reply) => Fill(Reserve(), reply);

    public void Fill(Place place, byte[] reply)
    {
        lock (_lock)
        {
            place.Reply = reply;
            _heldBytes += SizeOf(reply);
            while (_places.TryPeek(out var first) && first.Reply is { } next)
            {
                _places.Dequeue();
                _ready.Enqueue(next);
                _readyBytes += SizeOf(next);
            }

            if (_places.Count <= options.MaxPipelineDepth / 2) Signal.Set(ref _shallow);
            if (_isPaused && IsFull) _isPaused = false;
            if (!TryWake()) return;
        }

        // At the end of the pool's queue, so that replies which finish together share a system call.
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    /// <summary>Sends nothing more until <see cref="Resume"/>, or until it is full.</summary>
    public void Pause()
    {
        lock (_lock) _isPaused = !IsFull;
    }

    public void Resume()
    {
        lock (_lock)
        {
            _isPaused = false;
            if (!TryWake()) return;
        }

        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    /// <summary>Completes when the connection may take another command.</summary>
    public Task WhenRoom()
    {
        lock (_lock) return _places.Count >= options.MaxPipelineDepth ? Signal.Wait(ref _shallow) : WhenNotFull();
    }

    public Task WhenNotFull()
    {
        if (!IsFull) return Task.CompletedTask;
        lock (_lock) return IsFull ? Signal.Wait(ref _drained) : Task.CompletedTask;
    }

    /// <summary>Completes when all finished replies are sent, or the client is gone.</summary>
    private Task WhenSent()
    {
        lock (_lock) return _isSending ? Signal.Wait(ref _sent) : Task.CompletedTask;
    }

    /// <summary>Sends what is finished, and then leaves the pipe alone.</summary>
    public async Task CloseAsync()
    {
        Resume();
        await WhenSent();
        Volatile.Write(ref _isBroken, true);
        // A published message may have arrived in between.
        await WhenSent();
    }

    void IThreadPoolWorkItem.Execute() => _ = SendAsync();

    private async Task SendAsync()
    {
        do
        {
            try
            {
                var unflushed = 0;
                while (Take() is { } reply)
                {
                    for (var at = 0; at < reply.Length && !_isBroken; at += FlushBytes)
                    {
                        var length = Math.Min(FlushBytes, reply.Length - at);
                        output.Write(reply.AsSpan(at, length));
                        if ((unflushed += length) < FlushBytes) continue;
                        Note(await output.FlushAsync());
                        unflushed = 0;
                    }
                }

                if (unflushed > 0) Note(await output.FlushAsync());
            }
            catch (Exception exception) when (exception is IOException or OperationCanceledException or InvalidOperationException)
            {
                // The client is gone. Commands that it has sent still run.
                _isBroken = true;
            }
        }
        while (!TryRest());
    }

    private void Note(FlushResult result)
    {
        _flushes++;
        if (result.IsCompleted || result.IsCanceled) _isBroken = true;
    }

    /// <summary>Releases the reply that was taken before, and takes the next.</summary>
    private byte[]? Take()
    {
        lock (_lock)
        {
            _readyBytes -= _takenBytes;
            _heldBytes -= _takenBytes;
            if (!IsFull) Signal.Set(ref _drained);
            var reply = HasWork ? _ready.Dequeue() : null;
            _takenBytes = reply is null ? 0 : SizeOf(reply);
            return reply;
        }
    }

    private bool TryWake()
    {
        if (_isSending || !HasWork) return false;
        _isSending = true;
        return true;
    }

    private bool TryRest()
    {
        lock (_lock)
        {
            if (HasWork || _takenBytes > 0) return false;
            if (_ready.Capacity > 4 * options.MaxPipelineDepth) _ready.TrimExcess();
            _isSending = false;
            Signal.Set(ref _sent);
            return true;
        }
    }

    private static long SizeOf(byte[] reply) => reply.Length + RequestParser.ArgumentOverhead;

    internal sealed class Place
    {
        public byte[]? Reply { get; set; }
    }
}

/// <summary>A condition variable for tasks, which costs nothing while nobody waits. Use it under a lock.</summary>
internal static class Signal
{
    public static Task Wait(ref TaskCompletionSource? signal) => (signal ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    public static void Set(ref TaskCompletionSource? signal)
    {
        signal?.SetResult();
        signal = null;
    }
}
