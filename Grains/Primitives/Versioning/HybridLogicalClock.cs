namespace OrleansKv.Primitives.Versioning;

/// <summary>
/// A hybrid logical clock (Kulkarni et al., "Logical Physical Clocks", 2014): readings follow physical time,
/// but each is above all earlier ones of this clock and above all those of others that it has observed. A full logical part
/// carries into the physical one. Safe for concurrent use, without a lock.
/// </summary>
/// <param name="time">The physical clock.</param>
/// <param name="maxDrift">How far ahead of the physical clock another's reading is followed.</param>
internal sealed class HybridLogicalClock(TimeProvider time, TimeSpan maxDrift)
{
    private long _last;

    /// <summary>A new reading, above all earlier and all observed ones.</summary>
    public HybridTimestamp Next()
    {
        var now = Pack(time.GetUtcNow());
        while (true)
        {
            var last = Volatile.Read(ref _last);
            var next = Math.Max(now, last + 1);
            if (Interlocked.CompareExchange(ref _last, next, last) == last) return new HybridTimestamp(next);
        }
    }

    /// <summary>
    /// Takes note of another clock's reading. One that is further ahead than the accepted drift only moves this clock up to
    /// that drift, so that a single wrong clock does not pull a whole cluster into the future.
    /// </summary>
    public void Observe(HybridTimestamp remote)
    {
        var last = Volatile.Read(ref _last);
        if (remote.Value <= last) return;
        var value = Math.Min(remote.Value, Pack(time.GetUtcNow() + maxDrift));
        while (last < value && Interlocked.CompareExchange(ref _last, value, last) != last) last = Volatile.Read(ref _last);
    }

    /// <summary>Forgets all readings, as a restart does.</summary>
    internal void Rewind() => Volatile.Write(ref _last, 0);

    private static long Pack(DateTimeOffset instant) => Math.Max(0, instant.ToUnixTimeMilliseconds()) << HybridTimestamp.LogicalBits;
}
