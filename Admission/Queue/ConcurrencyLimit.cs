using OrleansKv.Traffic;

namespace OrleansKv.Admission.Queue;

/// <summary>
/// How much work may run at once. By Little's law, latency rises in proportion to that once the machine is busy. So the limit moves by the
/// ratio of a target to the latency seen. It falls only while work queues somewhere: a slow disk or a long round trip also raises latency,
/// and needs more work in flight. Pure.
/// </summary>
internal sealed class ConcurrencyLimit
{
    internal const int Least = 16, Initial = 32, Most = 1 << 16;

    /// <summary>The least limit for a flow that is alone. With less in flight, the refusals of an overload starve the work.</summary>
    internal const int LeastAlone = 256;

    /// <summary>The latency to keep while several flows are active.</summary>
    internal static readonly TimeSpan Target = TimeSpan.FromMilliseconds(20);

    /// <summary>The latency for a flow that is alone. Batches are full long before that.</summary>
    internal static readonly TimeSpan TargetAlone = TimeSpan.FromMilliseconds(300);

    /// <summary>Work queues at a log or a peer if that adds more than this.</summary>
    internal static readonly TimeSpan QueueDelay = TimeSpan.FromMilliseconds(2);

    private static readonly TimeSpan Window = TimeSpan.FromMilliseconds(40);

    /// <summary>A limit that has not been tested for so long says nothing about the next load.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(1);

    /// <summary>One step corrects this part of the error. The requests that end in the next window began before the step.</summary>
    private const double Gain = 0.3;

    private double _value = Initial;
    private double _errors, _weight;
    private int _peak;
    private bool _isShared;
    private TimeSpan _windowBegan;

    public int Value { get; private set; } = LeastAlone;

    private TimeSpan Aim => _isShared ? Target : TargetAlone;

    /// <summary>Begins to measure after a time with little work.</summary>
    public void Resume(TimeSpan now, bool isShared)
    {
        _isShared = isShared;
        Set(now - _windowBegan > Memory ? Initial : _value);
        (_windowBegan, _errors, _weight, _peak) = (now, 0, 0, 0);
    }

    public void NoteHeld(int held) => _peak = Math.Max(_peak, held);

    /// <summary>Takes the latency of a request. Errors are bounded logarithms, so that a few very late requests count little.</summary>
    public void Record(TimeSpan latency, int cost)
    {
        _errors += cost * Math.Clamp(Math.Log(Aim / (latency + TimeSpan.FromTicks(1))), -2, 1);
        _weight += cost;
    }

    /// <param name="now">The time.</param>
    /// <param name="held">The cost that runs now.</param>
    /// <param name="hasWaiters">Whether requests wait for the limit.</param>
    /// <param name="isQueueing">Whether work queues inside this node or at its peers.</param>
    /// <param name="isShared">Whether several flows are active in the cluster.</param>
    public void Adjust(TimeSpan now, int held, bool hasWaiters, bool isQueueing, bool isShared)
    {
        if (isShared == _isShared && now - _windowBegan < Window) return;
        var error = _weight > 0 ? _errors / _weight : 0;
        var isReached = hasWaiters || _peak >= Value;
        var isJoined = isShared && !_isShared;
        _isShared = isShared;
        if (isJoined) Set(isQueueing ? Math.Min(_value, Initial) : _value);
        else if (isQueueing && error < 0) Set(Math.Min(_value, Math.Max(_peak, Least)) * Math.Exp(Gain * error));
        else if (isReached) Set(_value * Math.Exp(Gain * (isQueueing ? error : Math.Max(error, 0.5))));
        // An unused limit would let a burst in whole.
        else Set(_value + (Gain * (Math.Max(Initial, Math.Min(_value, 2 * _peak)) - _value)));
        (_windowBegan, _errors, _weight, _peak) = (now, 0, 0, held);
    }

    private void Set(double value) => Value = (int)(_value = Math.Clamp(value, _isShared ? Least : LeastAlone, Most));
}

/// <summary>Whether work waits in the thread pool, by the median of the last probes.</summary>
/// <param name="time">The clock.</param>
/// <param name="runLast">Puts work at the end of the pool's queue.</param>
internal sealed class PoolDelay(TimeProvider time, Action<IThreadPoolWorkItem> runLast) : IThreadPoolWorkItem
{
    internal const int Probes = 7;

    /// <summary>An idle pool needs less to wake a thread.</summary>
    internal static readonly TimeSpan Long = TimeSpan.FromMicroseconds(500);

    private long _sentAt;
    private int _isOpen;

    /// <summary>A bit for each probe that waited long, the latest lowest.</summary>
    private volatile uint _results;

    public bool IsLong => 2 * uint.PopCount(_results & ((1 << Probes) - 1)) > Probes;

    public static PoolDelay OfProcess(TimeProvider time) => new(time, static work => ThreadPool.UnsafeQueueUserWorkItem(work, false));

    public void Probe()
    {
        if (Interlocked.Exchange(ref _isOpen, 1) == 1)
        {
            _results = (_results << 1) | 1;
            return;
        }

        _sentAt = time.GetTimestamp();
        runLast(this);
    }

    public void Execute()
    {
        _results = (_results << 1) | (time.GetElapsedTime(_sentAt) > Long ? 1u : 0);
        Volatile.Write(ref _isOpen, 0);
    }
}

/// <summary>
/// The two flows that were active last in the cluster. Nodes pass them on with their checkups, so each knows whether a flow is alone, also
/// if the others use other nodes. Ages travel instead of times, because clocks differ.
/// </summary>
internal struct RecentFlows
{
    /// <summary>A flow counts as active for so long after its last request.</summary>
    internal static readonly TimeSpan Active = TimeSpan.FromSeconds(3);

    private (uint Hash, TimeSpan Since, TimeSpan At) _last, _other;

    /// <summary>When flows were last active side by side. A flow that only follows another one is alone.</summary>
    private TimeSpan? _sharedAt;

    public readonly bool AreSeveral(TimeSpan now) => now - _sharedAt < Active;

    /// <summary>The hash 0 stands for no flow.</summary>
    public void Note(uint hash, TimeSpan at)
    {
        if (hash == 0) return;
        ref var slot = ref hash == _last.Hash ? ref _last : ref _other;
        if (slot.Hash != 0 && at <= slot.At) return;
        var isRecent = slot.Hash != 0 && at - slot.At < Active;
        // A third flow.
        if (isRecent && slot.Hash != hash) Share(slot.At);
        slot = (hash, isRecent && slot.Hash == hash ? slot.Since : at, at);
        if (_last.Hash == 0 || (_other.Hash != 0 && _other.At > _last.At)) (_last, _other) = (_other, _last);
        if (_other.Hash != 0 && _other.At > _last.Since) Share(_other.At);
    }

    public readonly FlowNews Tell(TimeSpan now) => new(_last.Hash, now - _last.At, _other.Hash, now - _other.At);

    public void Hear(FlowNews news, TimeSpan now)
    {
        Note(news.Last, now - news.LastAge);
        Note(news.Other, now - news.OtherAge);
    }

    private void Share(TimeSpan at) => _sharedAt = _sharedAt > at ? _sharedAt : at;
}
