namespace OrleansKv.Coordination.Quorums;

/// <summary>
/// How long answers have lately taken: a histogram whose counts are halved every so many answers, so that the last few windows weigh most. Recorded
/// on many threads without a lock: of two at once, one may be forgotten.
/// </summary>
/// <param name="window">Answers after which the figures are made anew; there are none before the first so many.</param>
internal sealed class ReadLatency(int window)
{
    /// <summary>Buckets for each doubling of the time: a figure is at most 19 % too high.</summary>
    private const double BucketsPerOctave = 4;

    /// <summary>Up to 2^22 µs, 4 s.</summary>
    private readonly int[] _counts = new int[22 * (int)BucketsPerOctave];
    private int _recorded;
    private long _p99Ticks;
    private long _medianTicks;

    /// <summary>The time within which 99 % of the answers came; null before there have been enough.</summary>
    public TimeSpan? P99 => Volatile.Read(ref _p99Ticks) is > 0 and var ticks ? TimeSpan.FromTicks(ticks) : null;

    /// <summary>The time within which half of the answers came; zero before there have been enough.</summary>
    public TimeSpan Median => TimeSpan.FromTicks(Volatile.Read(ref _medianTicks));

    /// <summary>Takes note of an answer.</summary>
    public void Record(TimeSpan duration)
    {
        _counts[(int)Math.Clamp(Math.Log2(duration.TotalMicroseconds) * BucketsPerOctave, 0, _counts.Length - 1)]++;
        if (Interlocked.Increment(ref _recorded) % window != 0) return;
        Volatile.Write(ref _medianTicks, Quantile(0.5).Ticks);
        Volatile.Write(ref _p99Ticks, Quantile(0.99).Ticks);
        for (var i = 0; i < _counts.Length; i++) _counts[i] /= 2;
    }

    private TimeSpan Quantile(double share)
    {
        var needed = (long)Math.Ceiling(_counts.Sum() * share);
        var bucket = 0;
        for (long seen = _counts[0]; seen < needed && bucket < _counts.Length - 1; seen += _counts[bucket]) bucket++;
        return TimeSpan.FromMicroseconds(Math.Pow(2, (bucket + 1) / BucketsPerOctave));
    }
}
