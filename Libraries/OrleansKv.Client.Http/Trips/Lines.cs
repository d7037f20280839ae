using System.Collections.Concurrent;
using System.Diagnostics;

namespace OrleansKv.Client.Trips;

/// <summary>The <see cref="Line"/> to each address, and what they have in common. Safe on any thread.</summary>
internal sealed class Lines(HttpClient http, KvClientOptions options)
{
    /// <summary>A larger value gains little from company, and would hold up the others.</summary>
    public const int LargeBytes = 16 * 1024;

    /// <summary>See <see cref="MaxAlone"/>.</summary>
    public const int LeastAlone = 64;

    /// <summary>Twice as many addresses as the options may name. Only service discovery brings more, over time.</summary>
    private const int MaxLines = 2_048;

    private readonly ConcurrentDictionary<string, Line> _lines = new(StringComparer.Ordinal);

    /// <summary>Running means of the sizes of reads, by the hash of their bucket. A collision or a lost update costs only speed.</summary>
    private readonly int[] _readBytes = new int[1_024];
    private volatile bool _areShared;
    private long _throttledUntil;

    public HttpClient Http => http;

    /// <summary>How many connections to one address carry calls that must travel alone.</summary>
    public int MaxAlone { get; } = Math.Max(LeastAlone, options.BatchConcurrency);

    /// <summary>How long a call waits for such a connection. It leaves time to run: a write that is cut short is in doubt.</summary>
    public TimeSpan Patience { get; } = options.AttemptTimeout / 2;

    /// <summary>Whether the latest trip was taken.</summary>
    public bool AreShared { get => _areShared; set => _areShared = value; }

    /// <summary>Whether a call was turned away for load or for its rate in the last five seconds.</summary>
    public bool AreThrottled => Stopwatch.GetTimestamp() < Volatile.Read(ref _throttledUntil);

    public void NoteThrottled() => Volatile.Write(ref _throttledUntil, Stopwatch.GetTimestamp() + (5 * Stopwatch.Frequency));

    public Line To(string address)
    {
        if (_lines.TryGetValue(address, out var line)) return line;
        if (_lines.Count >= MaxLines) _lines.Clear();
        return _lines.GetOrAdd(address, static (address, lines) => new Line(address, lines), this);
    }

    /// <summary>The size of a read shows only in its answer, so the bucket's recent reads stand for it.</summary>
    public bool HasLargeReads(string bucket) => ReadBytesOf(bucket) > LargeBytes;

    public void NoteRead(string bucket, long bytes)
    {
        ref var mean = ref ReadBytesOf(bucket);
        mean += (int)((bytes - mean) / 16);
    }

    private ref int ReadBytesOf(string bucket) => ref _readBytes[(uint)bucket.GetHashCode(StringComparison.Ordinal) % _readBytes.Length];
}

/// <summary>How a call may travel.</summary>
internal enum Company
{
    /// <summary>It is large, and travels alone.</summary>
    None,

    /// <summary>It shares a trip if its address is busy.</summary>
    IfBusy,

    /// <summary>It is one of many that are being sent, so it shares a trip even if it is the first.</summary>
    Expected,
}
