using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using OrleansKv.Providers.Tables;

namespace OrleansKv.Providers.Streams;

/// <summary>The metrics and log events of one provider. Safe for concurrent use.</summary>
internal sealed class StreamTelemetry : IDisposable
{
    private readonly Meter _meter = new("OrleansKv.Providers");
    private readonly ConcurrentDictionary<QueueReader, bool> _readers = new();
    private readonly string _provider, _bucket;
    private readonly ILogger _logger;
    private readonly RepeatedTrouble _failures, _sendsAside;
    private readonly Counter<long> _setAside;

    public StreamTelemetry(string provider, string bucket, ILogger logger, TimeProvider time)
    {
        (_provider, _bucket, _logger, _failures, _sendsAside) = (provider, bucket, logger, new(time), new(time));
        _setAside = _meter.CreateCounter<long>("kv.stream.set_aside", "{send}", "Sends that could not be read or delivered.");
        _meter.CreateObservableGauge(
            "kv.stream.lag", () => Observe(lag => Math.Max(0, (time.GetUtcNow() - lag.OldestSentAt)?.TotalSeconds ?? 0)), "s",
            "The age of a queue's oldest undelivered event.");
        _meter.CreateObservableGauge(
            "kv.stream.backlog", () => Observe(static lag => lag.Entries), "{entry}",
            "A queue's entries from the oldest undelivered one on.");
    }

    public void Add(QueueReader reader) => _readers[reader] = true;

    public void Remove(QueueReader reader) => _readers.TryRemove(reader, out _);

    public void Failed(Exception failure)
    {
        if (_failures.Note() is { } count) _logger.QueueUnavailable(_provider, count, failure.Message);
    }

    public void Missing(int queue, long entries) => _logger.EntriesMissing(queue, _provider, entries);

    public void SetAside(int queue, long sequence)
    {
        _setAside.Add(1, TagsOf(queue));
        if (_sendsAside.Note() is { } count) _logger.EventsSetAside(_provider, count, sequence, queue, _bucket);
    }

    public void Dispose() => _meter.Dispose();

    private IEnumerable<Measurement<double>> Observe(Func<QueueLag, double> figure) =>
        _readers.Keys.Select(reader => new Measurement<double>(figure(reader.Lag), TagsOf(reader.Number)));

    private KeyValuePair<string, object?>[] TagsOf(int queue) => [new("kv.provider", _provider), new("kv.queue", queue)];
}
