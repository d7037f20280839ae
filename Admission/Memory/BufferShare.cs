using OrleansKv.Admission.Load;

namespace OrleansKv.Admission.Memory;

/// <summary>
/// Bounds the memory that waits for the clients of one door: their unfinished uploads, or the answers that they have yet to read. When it
/// is full, the slowest are ended, so that nobody can keep others out by doing nothing. Safe on any thread.
/// </summary>
/// <remarks>
/// The largest buffer does not count, and is ended only if it stalls. So a request of any legal size fits, and one always finishes however
/// many compete. Pausing the others was rejected: their bytes would pile up in the server's buffers, and a paused HTTP/2 stream blocks
/// the other streams of its connection.
/// </remarks>
internal sealed class BufferShare(BufferKind kind, int mostBuffers, long mostBytes, RecentOverload overload, TimeProvider time)
{
    /// <summary>The largest buffer has stalled when it lags by this much. So has any other that would fit beside it.</summary>
    internal static readonly TimeSpan LongLag = TimeSpan.FromSeconds(2);

    /// <summary>A client lags by the time that it is behind this rate. It cannot get ahead, so silence always counts.</summary>
    private const double LeastBytesPerSecond = 8 * 1024;

    /// <summary>Added to a buffer's age for its rate. Else each newcomer's first burst would beat those that are nearly done.</summary>
    private static readonly TimeSpan Smoothing = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();

    /// <summary>The oldest first.</summary>
    private readonly LinkedList<ClientBuffer> _open = [];
    private readonly long _started = time.GetTimestamp();
    private long _bytes;

    public long Bytes => Volatile.Read(ref _bytes);

    public int Count => _open.Count;

    /// <summary>The lag at which a buffer has stalled. A reader's progress shows in larger steps, as its socket empties.</summary>
    internal TimeSpan ShortLag { get; } = TimeSpan.FromMilliseconds(kind == BufferKind.Upload ? 200 : 500);

    /// <summary>Sets what a buffer holds, and makes room for it. If false, it holds nothing.</summary>
    /// <param name="buffer">The buffer.</param>
    /// <param name="bytes">What it holds now.</param>
    /// <param name="moved">What its client has sent or read since the last call.</param>
    /// <param name="isOptional">Whether it does without room, rather than end a buffer that has not stalled.</param>
    internal bool Hold(ClientBuffer buffer, long bytes, long moved, bool isOptional)
    {
        List<ClientBuffer>? ended = null;
        bool isHeld;
        lock (_lock)
        {
            if (buffer.IsEnded) return false;
            var now = time.GetElapsedTime(_started);
            Note(buffer, bytes, moved, now);
            while (buffer.IsOpen && FindSlowest(buffer, isOptional, now) is { } slowest)
            {
                Remove(slowest);
                if (slowest == buffer && isOptional) break;
                slowest.HasStalled = now - slowest.KeptUpAt > ShortLag;
                slowest.IsEnded = true;
                (ended ??= []).Add(slowest);
            }

            isHeld = buffer.IsOpen;
        }

        if (ended is not null) End(ended);
        return isHeld;
    }

    internal void Release(ClientBuffer buffer)
    {
        lock (_lock)
        {
            if (buffer.IsOpen) Remove(buffer);
        }
    }

    private void Note(ClientBuffer buffer, long bytes, long moved, TimeSpan now)
    {
        if (!buffer.IsOpen)
        {
            _open.AddLast(buffer.Place);
            (buffer.BeganAt, buffer.KeptUpAt, buffer.Moved) = (now, now, 0);
        }

        var earned = buffer.KeptUpAt + TimeSpan.FromSeconds(moved / LeastBytesPerSecond);
        _bytes += bytes - buffer.Bytes;
        (buffer.Bytes, buffer.Moved, buffer.KeptUpAt) = (bytes, buffer.Moved + moved, earned < now ? earned : now);
    }

    private void Remove(ClientBuffer buffer)
    {
        _open.Remove(buffer.Place);
        _bytes -= buffer.Bytes;
        buffer.Bytes = 0;
    }

    /// <summary>The next buffer to end; null if there is room.</summary>
    private ClientBuffer? FindSlowest(ClientBuffer asker, bool isOptional, TimeSpan now) =>
        _open.Count > mostBuffers ? FindLeastActive(asker, isOptional, now)
        : _bytes > mostBytes ? FindSlowestLarge(asker, isOptional, now)
        : null;

    private ClientBuffer FindLeastActive(ClientBuffer asker, bool isOptional, TimeSpan now)
    {
        var largest = _open.MaxBy(static each => each.Bytes)!;
        var isSpared = largest.Bytes > 0 && now - largest.KeptUpAt <= LongLag;
        var slowest = _open.Where(each => each != asker && !(each == largest && isSpared)).MinBy(static each => each.KeptUpAt);
        return slowest is null || (isOptional && now - slowest.KeptUpAt <= ShortLag) ? asker : slowest;
    }

    private ClientBuffer? FindSlowestLarge(ClientBuffer asker, bool isOptional, TimeSpan now)
    {
        var largest = _open.MaxBy(static each => each.Bytes)!;
        var fits = _bytes - largest.Bytes <= mostBytes;
        // Smaller ones fill less than half of the share together, so it would not help to end them.
        var least = mostBytes / (2L * _open.Count);
        var large = _open.Where(each => each.Bytes >= least);
        var stalled = large.Where(each => now - each.KeptUpAt > (fits || each == largest ? LongLag : ShortLag));
        // One that is alone is in nobody's way.
        if (_open.Count > 1 && stalled.MinBy(static each => each.KeptUpAt) is { } longest && !(fits && longest == asker)) return longest;
        if (fits) return null;
        var others = isOptional ? [] : large.Where(each => each != asker && each != largest);
        return others.MinBy(each => each.Moved / (now - each.BeganAt + Smoothing).TotalSeconds)
            ?? (now - largest.KeptUpAt > ShortLag ? largest : asker);
    }

    private void End(List<ClientBuffer> ended)
    {
        foreach (var buffer in ended)
        {
            overload.NoteEnded(kind);
            buffer.Interrupt();
        }
    }
}

internal enum BufferKind
{
    Upload,
    Download,
}

/// <summary>One request's or connection's part of a <see cref="BufferShare"/>. Its owner makes one call at a time.</summary>
/// <param name="share">The share.</param>
/// <param name="interrupt">Wakes the owner when the share has ended it. Runs on any thread, and never after <see cref="Dispose"/>.</param>
internal sealed class ClientBuffer(BufferShare share, Action interrupt) : IDisposable
{
    /// <summary>A connection's buffer of this size is bounded by the number of connections, and takes no lock.</summary>
    private const int FreeBytes = 1024;

    private readonly Lock _lock = new();
    private volatile bool _isEnded;
    private bool _isDisposed;

    /// <summary>Whether the share has ended it to make room. That is final.</summary>
    public bool IsEnded
    {
        get => _isEnded;
        set => _isEnded = value;
    }

    /// <summary>Whether it had stalled by then, and was not just slower than the others.</summary>
    public bool HasStalled { get; set; }

    public bool IsOpen => Place.List is not null;

    internal LinkedListNode<ClientBuffer> Place => field ??= new(this);

    internal long Bytes { get; set; }

    internal long Moved { get; set; }

    internal TimeSpan BeganAt { get; set; }

    /// <summary>The time up to which its client has kept the least rate.</summary>
    internal TimeSpan KeptUpAt { get; set; }

    /// <summary>Holds so many bytes, after its client has sent or read <paramref name="moved"/> more. False if it is ended.</summary>
    public bool Hold(long bytes, long moved) => share.Hold(this, bytes, moved, isOptional: false);

    /// <summary>Holds so many bytes if there is room, or if ending stalled buffers makes room.</summary>
    public bool TryHold(long bytes) => share.Hold(this, bytes, 0, isOptional: true);

    /// <summary>For a connection, which holds the unfinished end of one message after another.</summary>
    public void HoldRest(long bytes, long moved)
    {
        if (bytes > FreeBytes) Hold(bytes, moved);
        else if (IsOpen) share.Release(this);
    }

    public void Dispose()
    {
        share.Release(this);
        // A web server reuses a request's objects, so a late interruption would hit another request.
        lock (_lock) _isDisposed = true;
    }

    internal void Interrupt()
    {
        lock (_lock)
        {
            if (!_isDisposed) interrupt();
        }
    }
}
