using System.Diagnostics;

namespace OrleansKv.Client.OverOrleans;

/// <summary>
/// The keys that stateless grains are called by. An Orleans client binds a key to a gateway at its first call, for as long as the
/// connection lasts. Several keys, taken in turn, spread the calls, and send a retry another way.
/// </summary>
internal sealed class GatewayKeys
{
    public const uint Count = 32;

    /// <summary>Each key keeps an activation alive on a node, so the sets repeat. A reused key may keep its gateway.</summary>
    private const uint Sets = 16;

    private const long NoSilence = long.MinValue;

    private static readonly TimeSpan LongSilence = TimeSpan.FromSeconds(1);

    private uint _turn;
    private uint _set;
    private long _silentSince = NoSilence;

    public uint Next() => (Volatile.Read(ref _set) % Sets * Count) + (Interlocked.Increment(ref _turn) % Count);

    /// <summary>A call is sent. A silence begins with it, unless one has begun already.</summary>
    public void BeginSilence() => Interlocked.CompareExchange(ref _silentSince, Stopwatch.GetTimestamp(), NoSilence);

    /// <summary>A call was answered.</summary>
    public void EndSilence() => Volatile.Write(ref _silentSince, NoSilence);

    /// <summary>Takes other keys if no call was answered for long: all keys may lead to one frozen gateway.</summary>
    public void LeaveLongSilence()
    {
        var since = Volatile.Read(ref _silentSince);
        if (since == NoSilence || Stopwatch.GetElapsedTime(since) < LongSilence) return;
        if (Interlocked.CompareExchange(ref _silentSince, NoSilence, since) == since) Interlocked.Increment(ref _set);
    }
}
