using System.Collections.Concurrent;

namespace OrleansKv.Tool.Drill;

/// <summary>What was measured in one step. Safe for all threads.</summary>
/// <param name="name">The step.</param>
internal sealed class StepFigures(string name)
{
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private readonly ConcurrentDictionary<string, (long Count, string Example)> _errors = new(StringComparer.Ordinal);
    private long _sentAgain;
    private long _staleReads;

    public string Name => name;

    public TimeSpan Elapsed => _watch.Elapsed;

    /// <summary>Latencies of all requests, failed ones too, from the first attempt to the answer.</summary>
    public LatencyHistogram Latencies { get; } = new();

    public long ErrorCount => _errors.Values.Sum(static error => error.Count);

    /// <summary>Requests that entered through a node that went away, and were sent again.</summary>
    public long SentAgain => Interlocked.Read(ref _sentAgain);

    /// <summary>Reads that did not show the last acknowledged write.</summary>
    public long StaleReads => Interlocked.Read(ref _staleReads);

    /// <summary>Errors by kind, with the count and the first one's words.</summary>
    public IReadOnlyDictionary<string, (long Count, string Example)> Errors => _errors;

    /// <summary>Requests a second since the step began.</summary>
    public double Rate => Latencies.Count / Math.Max(Elapsed.TotalSeconds, 0.001);

    /// <summary>The step is over.</summary>
    public void Stop() => _watch.Stop();

    public void Record(KvAnswer answer)
    {
        Latencies.Record(answer.Latency);
        if (answer.Attempts > 1) Interlocked.Increment(ref _sentAgain);
        if (answer.Error is { } error) Record(error);
    }

    public void Record(KvError error) =>
        _errors.AddOrUpdate(error.Kind, (1, error.Detail), static (_, known) => (known.Count + 1, known.Example));

    public void RecordStaleRead() => Interlocked.Increment(ref _staleReads);
}

/// <summary>Counts latencies in buckets whose bounds grow by 2 %, from 10 µs to more than a minute. Safe for all threads.</summary>
internal sealed class LatencyHistogram
{
    private const double Growth = 1.02;
    private static readonly TimeSpan Least = TimeSpan.FromMicroseconds(10);

    private readonly long[] _counts = new long[800];
    private long _maxTicks;

    public long Count => _counts.Sum();

    public TimeSpan Max => new(Interlocked.Read(ref _maxTicks));

    public void Record(TimeSpan latency)
    {
        var bucket = latency <= Least ? 0 : Math.Min(_counts.Length - 1, (int)Math.Ceiling(Math.Log(latency / Least, Growth)));
        Interlocked.Increment(ref _counts[bucket]);
        var max = Interlocked.Read(ref _maxTicks);
        while (latency.Ticks > max && Interlocked.CompareExchange(ref _maxTicks, latency.Ticks, max) is var seen && seen != max) max = seen;
    }

    /// <summary>The latency that a share of all did not exceed, at most 2 % too high; zero when nothing was recorded.</summary>
    /// <param name="share">0 to 1.</param>
    public TimeSpan Quantile(double share)
    {
        var rank = (long)Math.Ceiling(share * Count);
        for (var bucket = 0; bucket < _counts.Length; bucket++)
        {
            rank -= Interlocked.Read(ref _counts[bucket]);
            if (rank <= 0) return TimeSpan.FromTicks(Math.Min((Least * Math.Pow(Growth, bucket)).Ticks, Max.Ticks));
        }
        return Max;
    }
}
