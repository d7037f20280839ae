namespace OrleansKv.Admission.Memory;

/// <summary>
/// Counts work under way, and the bytes of the values in it, against a bound for each: what is over one is refused before it begins, so
/// that a process under too much load does some work in time instead of all too late, in memory that it has. Used on many threads, without
/// a lock.
/// </summary>
/// <param name="mostPieces">How many pieces of work there may be.</param>
/// <param name="mostBytes">How many bytes they may hold.</param>
internal sealed class WorkUnderWay(int mostPieces, long mostBytes)
{
    private int _pieces;
    private long _bytes;
    private long _ended;

    /// <summary>Pieces of work under way.</summary>
    public int Pieces => Volatile.Read(ref _pieces);

    /// <summary>Pieces of work that have ended.</summary>
    public long Ended => Volatile.Read(ref _ended);

    /// <summary>Bytes that they hold.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>True at a bound.</summary>
    public bool IsFull => Pieces >= mostPieces || Bytes >= mostBytes;

    /// <summary>True above half of a bound: work that can wait should.</summary>
    public bool IsCrowded => Pieces > mostPieces / 2 || Bytes > mostBytes / 2;

    /// <summary>Begins a piece of work, which is to be ended; false when there are as many as may be.</summary>
    public bool TryBegin()
    {
        if (Interlocked.Increment(ref _pieces) <= mostPieces) return true;
        Interlocked.Decrement(ref _pieces);
        return false;
    }

    /// <summary>
    /// Takes room for bytes, which is to be given back; false when there is none. There always is when nothing else is held, however many
    /// they are: all siblings of a key may be more than the bound.
    /// </summary>
    public bool TryHold(long bytes)
    {
        if (bytes == 0) return true;
        var held = Interlocked.Add(ref _bytes, bytes);
        if (held <= mostBytes || held == bytes) return true;
        Release(bytes);
        return false;
    }

    /// <summary>Gives room for bytes back.</summary>
    public void Release(long bytes)
    {
        if (bytes > 0) Interlocked.Add(ref _bytes, -bytes);
    }

    /// <summary>Begins a piece of work, which is to be ended, whatever the bounds are.</summary>
    public void Begin(long bytes)
    {
        Interlocked.Increment(ref _pieces);
        if (bytes > 0) Interlocked.Add(ref _bytes, bytes);
    }

    /// <summary>Ends a piece of work.</summary>
    public void End(long bytes = 0)
    {
        Release(bytes);
        Interlocked.Decrement(ref _pieces);
        Interlocked.Increment(ref _ended);
    }

    /// <summary>Waits for a call, which counts until it is answered, fails or is forgotten.</summary>
    public async Task<TResult> CountAsync<TResult>(ValueTask<TResult> call, long bytes = 0)
    {
        Begin(bytes);
        try
        {
            return await call;
        }
        finally
        {
            End(bytes);
        }
    }

    /// <summary>
    /// Ends a piece of work as soon as a task has, well or badly, for which nobody may wait any more; null for one that could not begin.
    /// </summary>
    public void EndAfter(Task? work, long bytes)
    {
        if (work is null or { IsCompleted: true }) End(bytes);
        else _ = WaitAsync(work, bytes);
    }

    private async Task WaitAsync(Task work, long bytes)
    {
        await Task.WhenAny(work);
        // Else nobody would look at its failure.
        _ = work.Exception;
        End(bytes);
    }
}
