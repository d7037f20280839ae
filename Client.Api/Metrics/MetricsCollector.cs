using System.Buffers;
using System.Collections.Frozen;
using System.Diagnostics.Metrics;

namespace OrleansKv.Client.Api.Metrics;

/// <summary>Listens to the meters of the process, from the application's start to its end.</summary>
internal sealed class MetricsCollector : IHostedService, IDisposable
{
    private readonly MeterListener _listener = new();
    private readonly SemaphoreSlim _scrapes = new(1);
    private readonly FrozenSet<string> _meters;
    private readonly MetricRegistry _registry;
    private readonly ILogger _logger;

    public MetricsCollector(ApiOptions options, ILogger<MetricsCollector> logger)
    {
        _meters = options.Meters.ToFrozenSet(StringComparer.Ordinal);
        _registry = new MetricRegistry(options.MaxSeriesPerInstrument, logger);
        _logger = logger;
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (_meters.Contains(instrument.Meter.Name) && _registry.Add(instrument) is { } series)
                listener.EnableMeasurementEvents(instrument, series);
        };
        _listener.MeasurementsCompleted = (_, state) => _registry.Remove((InstrumentSeries)state!);
        _listener.SetMeasurementEventCallback<double>(static (_, value, tags, state) => ((InstrumentSeries)state!).Record(value, tags));
        _listener.SetMeasurementEventCallback<float>(static (_, value, tags, state) => ((InstrumentSeries)state!).Record(value, tags));
        _listener.SetMeasurementEventCallback<decimal>(static (_, value, tags, state) => ((InstrumentSeries)state!).Record((double)value, tags));
        _listener.SetMeasurementEventCallback<long>(static (_, value, tags, state) => ((InstrumentSeries)state!).Record(value, tags));
        _listener.SetMeasurementEventCallback<int>(static (_, value, tags, state) => ((InstrumentSeries)state!).Record(value, tags));
        _listener.SetMeasurementEventCallback<short>(static (_, value, tags, state) => ((InstrumentSeries)state!).Record(value, tags));
        _listener.SetMeasurementEventCallback<byte>(static (_, value, tags, state) => ((InstrumentSeries)state!).Record(value, tags));
    }

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _listener.Start();
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken)
    {
        Dispose();
        return Task.CompletedTask;
    }

    public void Dispose() => _listener.Dispose();

    /// <summary>All metrics, in Prometheus' text exposition format.</summary>
    public async Task GetAsync(HttpContext context)
    {
        var body = await CollectAsync(context.RequestAborted);
        context.Response.Headers.ContentType = ExpositionWriter.MediaType;
        context.Response.Headers.CacheControl = "no-store";
        context.Response.ContentLength = body.Length;
        await context.Response.BodyWriter.WriteAsync(body, CancellationToken.None);
    }

    /// <summary>All metrics as of now, in Prometheus' text exposition format; one scrape at a time.</summary>
    public async Task<ReadOnlyMemory<byte>> CollectAsync(CancellationToken cancellationToken)
    {
        await _scrapes.WaitAsync(cancellationToken);
        try
        {
            var instruments = _registry.List();
            foreach (var instrument in instruments.Where(instrument => instrument.Kind.IsObservable))
                instrument.Clear();
            Observe();
            var output = new ArrayBufferWriter<byte>(16_384);
            new ExpositionWriter(output).Write(instruments);
            return output.WrittenMemory;
        }
        finally
        {
            _scrapes.Release();
        }
    }

    /// <summary>Asks the observable instruments. One that fails is left out of this scrape, and the others are not.</summary>
    private void Observe()
    {
        try
        {
            _listener.RecordObservableInstruments();
        }
        catch (AggregateException exception)
        {
            _logger.ObservationFailed(exception);
        }
    }
}

/// <summary>
/// The instruments that are listened to. Instruments of one name on meters of one name share their series: two servers in
/// one process each have a meter of their own.
/// </summary>
internal sealed class MetricRegistry(int limit, ILogger logger)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Name, string Scope), (InstrumentSeries Series, int Users)> _entries = [];

    /// <summary>The series of an instrument; null, with a line in the log, when it cannot be shown.</summary>
    public InstrumentSeries? Add(Instrument instrument)
    {
        if (InstrumentKind.Of(instrument) is not { } kind)
        {
            logger.InstrumentLeftOut(instrument.Name, instrument.Meter.Name, "it is of an unknown type");
            return null;
        }
        var series = new InstrumentSeries(instrument, kind, limit, logger);
        if (Add(series) is { } added)
            return added;
        logger.InstrumentLeftOut(instrument.Name, instrument.Meter.Name, $"another instrument of another kind is shown under the name {series.Name} or one that goes with it");
        return null;
    }

    /// <summary>An instrument came to its end; its series go with the last one that shared them.</summary>
    public void Remove(InstrumentSeries series)
    {
        lock (_gate)
        {
            var key = (series.Name, series.Scope);
            if (!_entries.TryGetValue(key, out var entry) || entry.Series != series)
                return;
            if (entry.Users == 1)
                _entries.Remove(key);
            else
                _entries[key] = (series, entry.Users - 1);
        }
    }

    /// <summary>All instruments, in the order of their names and then of their scopes.</summary>
    public InstrumentSeries[] List()
    {
        lock (_gate)
        {
            return
            [
                .. _entries.Values.Select(entry => entry.Series)
                    .OrderBy(series => series.Name, StringComparer.Ordinal)
                    .ThenBy(series => series.Scope, StringComparer.Ordinal),
            ];
        }
    }

    private InstrumentSeries? Add(InstrumentSeries series)
    {
        lock (_gate)
        {
            var key = (series.Name, series.Scope);
            if (_entries.TryGetValue(key, out var entry))
            {
                if (entry.Series.Kind != series.Kind)
                    return null;
                _entries[key] = (entry.Series, entry.Users + 1);
                return entry.Series;
            }
            if (_entries.Values.Any(other => Clash(other.Series, series)))
                return null;
            _entries.Add(key, (series, 1));
            return series;
        }
    }

    private static bool Clash(InstrumentSeries one, InstrumentSeries other) => one.Name == other.Name
        ? one.Kind.Type != other.Kind.Type
        : SampleNames(one).Intersect(SampleNames(other)).Any();

    private static string[] SampleNames(InstrumentSeries series) => series.Kind.HasBuckets
        ? [series.Name, series.Name + "_bucket", series.Name + "_sum", series.Name + "_count"]
        : [series.Name];
}
