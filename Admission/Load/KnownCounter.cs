using System.Diagnostics.Metrics;

namespace OrleansKv.Admission.Load;

/// <summary>
/// A counter whose series are all there from the start, at 0. One that came with its first event would hide that event from whoever watches for an increase.
/// </summary>
internal sealed class KnownCounter
{
    private readonly string[] _values;
    private readonly KeyValuePair<string, object?>[][] _tags;
    private readonly long[] _counts;

    /// <param name="meter">Whose instrument it is.</param>
    /// <param name="name">The metric's name.</param>
    /// <param name="unit">What is counted.</param>
    /// <param name="description">What it means.</param>
    /// <param name="tag">What the events are told apart by; null for a counter with one series.</param>
    /// <param name="values">All values of the tag.</param>
    public KnownCounter(Meter meter, string name, string unit, string description, string? tag = null, params string[] values)
    {
        _values = tag is null ? [""] : values;
        _tags = tag is null ? [[]] : [.. values.Select(value => new[] { new KeyValuePair<string, object?>(tag, value) })];
        _counts = new long[_values.Length];
        meter.CreateObservableCounter(name, Measure, unit, description);
    }

    /// <summary>Counts events.</summary>
    /// <param name="count">How many.</param>
    /// <param name="value">The tag's value, one of those that were named.</param>
    public void Add(long count, string value = "") => Interlocked.Add(ref _counts[Array.IndexOf(_values, value)], count);

    private IEnumerable<Measurement<long>> Measure() =>
        _tags.Select((tags, i) => new Measurement<long>(Volatile.Read(ref _counts[i]), tags));
}
