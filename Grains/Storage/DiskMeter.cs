using System.Diagnostics.Metrics;

namespace OrleansKv.Storage;

/// <summary>Times a store's calls to its disk or database, so that the node can tell when those are slow or hang.</summary>
/// <param name="node">The node's name.</param>
/// <param name="time">The clock.</param>
/// <param name="probeRead">Makes one small read that counts in <see cref="Reads"/>.</param>
internal sealed class DiskMeter(string node, TimeProvider time, Func<Task> probeRead)
{
    private static readonly Histogram<double> SyncDuration = KvMetrics.Meter.CreateHistogram(
        "kv.store.sync.duration", "s", "Time that the store took to write a batch and to sync it, by node.", null,
        new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 10] });

    /// <summary>A batch up to this size takes the time that every batch takes.</summary>
    private const int SmallBatchBytes = 64 * 1024;

    private static readonly TimeSpan BacklogMemory = TimeSpan.FromMilliseconds(200);

    /// <summary>Small writes may still fit between those that fail, so one success does not show that there is space.</summary>
    private static readonly TimeSpan FullMemory = TimeSpan.FromSeconds(30);

    private long? _fullAt;
    private TimeSpan _smallBatch;
    private (TimeSpan Length, long At) _backlog;

    /// <summary>How much longer than small ones the latest large batch took. Less work at once would save that time.</summary>
    public TimeSpan Backlog => time.GetElapsedTime(_backlog.At) < BacklogMemory ? _backlog.Length : TimeSpan.Zero;

    /// <summary>Whether a batch has lately failed for lack of space. A database or a quota gives no other sign of that.</summary>
    public bool WasFull => _fullAt is { } at && time.GetElapsedTime(at) < FullMemory;

    public CallTimes Writes { get; } = new(time);

    /// <summary>The reads that memory could not answer.</summary>
    public CallTimes Reads { get; } = new(time);

    /// <exception cref="IOException">The read failed.</exception>
    public Task ProbeReadAsync() => probeRead();

    public void NoteFull() => _fullAt = time.GetTimestamp();

    public void EndBatch(long began, long bytes)
    {
        var taken = Writes.End(began, bytes);
        SyncDuration.Record(taken.TotalSeconds, KvMetrics.Of(node));
        if (bytes <= SmallBatchBytes) _smallBatch += (taken - _smallBatch) / 16;
        else _backlog = (taken - (2 * _smallBatch), time.GetTimestamp());
    }
}

/// <summary>The latency of one kind of call, period by period. Safe on any thread.</summary>
internal sealed class CallTimes(TimeProvider time)
{
    private readonly Lock _lock = new();

    /// <summary>When each unfinished call began, the oldest first.</summary>
    private readonly List<long> _open = [];
    private double _seconds;
    private double _squares;
    private long _bytes;
    private bool _hasEnded;

    /// <summary>
    /// The latency in this period; null without a call. Each call weighs as much as it lasted, because that many requests waited for it. An
    /// unfinished call counts with its age, which shows a hang.
    /// </summary>
    public TimeSpan? Latency
    {
        get
        {
            lock (_lock)
            {
                var mean = TimeSpan.FromSeconds(_seconds > 0 ? _squares / _seconds : 0);
                if (_open.Count == 0) return _hasEnded ? mean : null;
                return time.GetElapsedTime(_open[0]) is var age && age > mean ? age : mean;
            }
        }
    }

    public long Begin()
    {
        lock (_lock)
        {
            _open.Add(time.GetTimestamp());
            return _open[^1];
        }
    }

    public TimeSpan End(long began, long bytes)
    {
        var taken = time.GetElapsedTime(began);
        lock (_lock)
        {
            _open.Remove(began);
            (_seconds, _squares) = (_seconds + taken.TotalSeconds, _squares + (taken.TotalSeconds * taken.TotalSeconds));
            (_bytes, _hasEnded) = (_bytes + bytes, true);
        }

        return taken;
    }

    /// <summary>Counts bytes of a call that is too large to be timed.</summary>
    public void AddBytes(long bytes)
    {
        lock (_lock) _bytes += bytes;
    }

    /// <summary>Returns this period's figures, and begins the next one.</summary>
    public (TimeSpan? Latency, long Bytes) Take()
    {
        lock (_lock)
        {
            var figures = (Latency, _bytes);
            (_seconds, _squares, _bytes, _hasEnded) = (0, 0, 0, false);
            return figures;
        }
    }
}
