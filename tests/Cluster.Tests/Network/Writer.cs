using System.Collections.Concurrent;
using System.Diagnostics;

namespace OrleansKv.Cluster.Network;

/// <summary>Writes new keys at one server, each with its name as the value, and remembers the answers. It never retries.</summary>
internal sealed class Writer(Server server)
{
    /// <summary>How long writes may fail after a fault has begun or a process was started.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(15);

    private const string UsedBucket = "steady";
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly ConcurrentQueue<Write> _writes = [];
    private TimeSpan _countFrom;
    private int _beforeFault;

    public IEnumerable<Write> Writes => _writes;

    /// <summary>The writes that the promise of availability covers.</summary>
    public IEnumerable<Write> Counted => _writes.Skip(_beforeFault).Where(static write => write.Counts);

    public void BeginFault()
    {
        CountAfter(Grace);
        _beforeFault = _writes.Count;
    }

    public void CountAfter(TimeSpan time) => _countFrom = _clock.Elapsed + time;

    public async Task WriteAsync(int tick)
    {
        var (key, began, time) = ($"{server.Name}-{tick}", _clock.Elapsed, DateTime.Now);
        // The properties of a bucket that the node has never used must not depend on nodes that are away.
        var bucket = tick % 10 == 0 ? key : UsedBucket;
        var error = await server.PutAsync(bucket, key, key);
        _writes.Enqueue(new Write(bucket, key, time, _clock.Elapsed - began, error, began >= _countFrom && server.ShouldServe));
    }

    public override string ToString()
    {
        var latencies = Counted.Select(static write => write.Latency.TotalMilliseconds).Order().DefaultIfEmpty().ToArray();
        var slow = Counted.Where(static write => write.Latency.TotalSeconds > 1).ToArray();
        return $"took {Share(Counted)} writes that count, {Share(Writes)} in all; "
            + $"median {latencies[latencies.Length / 2]:0} ms, p99 {latencies[latencies.Length * 99 / 100]:0} ms; "
            + $"{slow.Length} took over a second, {slow.Count(static write => write.Bucket != UsedBucket)} of them in new buckets";
    }

    private static string Share(IEnumerable<Write> writes) => $"{writes.Count(static write => write.Error is null)} of {writes.Count()}";

    internal sealed record Write(string Bucket, string Key, DateTime Began, TimeSpan Latency, string? Error, bool Counts);
}
