using System.Diagnostics.Metrics;
using System.Numerics;

namespace OrleansKv.Client.Api.Metrics;

/// <summary>What an instrument's measurements mean, and the Prometheus type that shows them.</summary>
/// <param name="Type">The type in a <c>TYPE</c> line.</param>
/// <param name="Adds">True when measurements add up; false when the last one counts.</param>
/// <param name="IsObservable">True when it is asked for its present values on each scrape.</param>
internal sealed record InstrumentKind(string Type, bool Adds, bool IsObservable)
{
    public static readonly InstrumentKind Gauge = new("gauge", Adds: false, IsObservable: false);
    public static readonly InstrumentKind Histogram = new("histogram", Adds: true, IsObservable: false);
    public static readonly InstrumentKind ObservableCounter = new("counter", Adds: true, IsObservable: true);

    private static readonly Dictionary<Type, InstrumentKind> ByType = new()
    {
        [typeof(Counter<>)] = new("counter", Adds: true, IsObservable: false),
        [typeof(UpDownCounter<>)] = new("gauge", Adds: true, IsObservable: false),
        [typeof(Gauge<>)] = Gauge,
        [typeof(Histogram<>)] = Histogram,
        [typeof(ObservableCounter<>)] = ObservableCounter,
        [typeof(ObservableUpDownCounter<>)] = new("gauge", Adds: true, IsObservable: true),
        [typeof(ObservableGauge<>)] = new("gauge", Adds: false, IsObservable: true),
    };

    /// <summary>True for counters: they never sink.</summary>
    public bool IsMonotonic => Type == "counter";

    /// <summary>True for histograms.</summary>
    public bool HasBuckets => Type == "histogram";

    /// <summary>The kind of an instrument; null for one of a type that is not .NET's own.</summary>
    public static InstrumentKind? Of(Instrument instrument)
    {
        var type = instrument.GetType();
        return type.IsGenericType ? ByType.GetValueOrDefault(type.GetGenericTypeDefinition()) : null;
    }
}

/// <summary>The upper bounds of a histogram's buckets; the last bucket, without bound, is not among them.</summary>
internal static class HistogramBoundaries
{
    private static readonly double[] Seconds = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

    /// <summary>What OpenTelemetry takes for a histogram of which it knows nothing.</summary>
    private static readonly double[] Other = [0, 5, 10, 25, 50, 75, 100, 250, 500, 750, 1_000, 2_500, 5_000, 7_500, 10_000];

    /// <summary>What the instrument advises, else what suits its unit.</summary>
    public static double[] Of(Instrument instrument)
    {
        var advised = Advised<double>(instrument) ?? Advised<long>(instrument) ?? Advised<int>(instrument) ?? Advised<float>(instrument)
            ?? Advised<short>(instrument) ?? Advised<byte>(instrument) ?? Advised<decimal>(instrument);
        return advised ?? (instrument.Unit == "s" ? Seconds : Other);
    }

    private static double[]? Advised<T>(Instrument instrument) where T : struct, INumber<T> =>
        (instrument as Instrument<T>)?.Advice?.HistogramBucketBoundaries is { } boundaries
            ? [.. boundaries.Select(double.CreateChecked).Where(double.IsFinite)]
            : null;
}
