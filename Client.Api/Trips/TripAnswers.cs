using System.Buffers;
using OrleansKv.Client.Api.Access;
using OrleansKv.Trips;

namespace OrleansKv.Client.Api.Trips;

/// <summary>
/// Gathers the frames of a trip's answers, and sends them as they come. To a call it is what the web server's buffer is to a single
/// request: a body that does not fit has to wait, and so counts as a <see cref="Download"/>. Safe on any thread.
/// </summary>
/// <param name="calls">How many answers there will be.</param>
internal sealed class TripAnswers(int calls) : IDisposable
{
    private const int RoomBytes = 2 * ResponseBody.PieceBytes, LeastBufferBytes = 16 * 1024;

    private readonly Lock _lock = new();
    private readonly SemaphoreSlim _filled = new(0), _emptied = new(0);

    /// <summary>Pieces that do not fit wait in line, so that each send wakes only one of them.</summary>
    private readonly SemaphoreSlim _line = new(1);
    private readonly bool _isEmpty = calls == 0;
    private byte[] _buffer = [];
    private int _length, _open = calls;
    private bool _isRoomAwaited;

    /// <summary>Adds a frame whether there is room or not. That is for heads and ends, of which each call has one.</summary>
    public void Add(int call, FrameKind kind, ReadOnlySpan<byte> content = default)
    {
        lock (_lock) Append(call, kind, content);
    }

    /// <summary>Adds a piece of a body, if there is room.</summary>
    public bool TryAddBody(int call, ReadOnlySpan<byte> piece)
    {
        lock (_lock)
        {
            var fits = _length == 0 || _length + TripFormat.PrefixBytes + piece.Length <= RoomBytes;
            if (fits) Append(call, FrameKind.Body, piece);
            else _isRoomAwaited = true;
            return fits;
        }
    }

    /// <summary>Adds a piece of a body as soon as there is room.</summary>
    public async Task AddBodyAsync(int call, ReadOnlyMemory<byte> piece, CancellationToken cancellationToken)
    {
        await _line.WaitAsync(cancellationToken);
        try
        {
            while (!TryAddBody(call, piece.Span)) await _emptied.WaitAsync(cancellationToken);
        }
        finally
        {
            _line.Release();
        }
    }

    /// <summary>Sends until every call has ended. If the client has left, the web server drops what it is given.</summary>
    public async Task SendAsync(HttpContext trip)
    {
        for (var isLast = _isEmpty; !isLast;)
        {
            await _filled.WaitAsync(CancellationToken.None);
            // Calls end in bursts. Behind the work that is queued now, one send takes the whole burst.
            await Task.Yield();
            (var buffer, var length, isLast) = Take();
            // What is left unflushed leaves together with the end of the response.
            if (isLast && length <= ResponseBody.PieceBytes) trip.Response.BodyWriter.Write(buffer.AsSpan(0, length));
            else await ResponseBody.WriteAsync(trip, buffer.AsMemory(0, length), heldBeside: RoomBytes + TripFormat.MaxBytes);
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    public void Dispose()
    {
        _filled.Dispose();
        _emptied.Dispose();
        _line.Dispose();
    }

    private (byte[] Buffer, int Length, bool IsLast) Take()
    {
        lock (_lock)
        {
            var taken = (_buffer, _length, _open == 0);
            if (_isRoomAwaited) _emptied.Release();
            (_buffer, _length, _isRoomAwaited) = ([], 0, false);
            return taken;
        }
    }

    private void Append(int call, FrameKind kind, ReadOnlySpan<byte> content)
    {
        var needed = _length + TripFormat.PrefixBytes + content.Length;
        if (needed > _buffer.Length)
        {
            var larger = ArrayPool<byte>.Shared.Rent(Math.Max(needed, LeastBufferBytes));
            _buffer.AsSpan(0, _length).CopyTo(larger);
            if (_length > 0) ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }

        if (_length == 0) _filled.Release();
        _length += TripFormat.Write(_buffer.AsSpan(_length), call, kind, content);
        if (kind is FrameKind.End or FrameKind.Broken) _open--;
    }
}
