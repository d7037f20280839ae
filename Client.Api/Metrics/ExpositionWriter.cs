using System.Buffers;
using System.Globalization;
using System.Text;

namespace OrleansKv.Client.Api.Metrics;

/// <summary>Writes Prometheus' text exposition format, version 0.0.4.</summary>
internal sealed class ExpositionWriter(IBufferWriter<byte> output)
{
    public const string MediaType = "text/plain; version=0.0.4; charset=utf-8";

    /// <summary>Writes all instruments, which are in the order of their names; those of one name have one <c>TYPE</c>.</summary>
    public void Write(IEnumerable<InstrumentSeries> instruments)
    {
        var last = "";
        foreach (var instrument in instruments)
        {
            var all = instrument.List();
            if (all.Length == 0)
                continue;
            if (instrument.Name != last)
                WriteHead(last = instrument.Name, instrument.Help, instrument.Kind.Type);
            Array.Sort(all, static (one, other) => string.CompareOrdinal(one.Labels, other.Labels));
            foreach (var series in all)
            {
                if (instrument.Kind.HasBuckets)
                    WriteHistogram(instrument, series);
                else
                    WriteSample(instrument.Name, "", series.Labels, null, series.Value());
            }
        }
    }

    private void WriteHead(string name, string help, string type)
    {
        var escaped = help.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal);
        if (help.Length > 0) Write($"# HELP {name} {escaped}\n");
        Write($"# TYPE {name} {type}\n");
    }

    /// <summary>The count is that of the buckets, so that the two agree while measurements go on.</summary>
    private void WriteHistogram(InstrumentSeries instrument, Series series)
    {
        var count = 0L;
        for (var bucket = 0; bucket < series.Buckets; bucket++)
        {
            count += series.Count(bucket);
            var isLast = bucket == series.Buckets - 1;
            WriteSample(instrument.Name, "_bucket", series.Labels, isLast ? double.PositiveInfinity : instrument.Boundaries[bucket], count);
        }
        WriteSample(instrument.Name, "_sum", series.Labels, null, series.Value());
        WriteSample(instrument.Name, "_count", series.Labels, null, count);
    }

    private void WriteSample(string name, string suffix, string labels, double? upperBound, double value)
    {
        if (upperBound is { } bound) labels += $"{(labels.Length > 0 ? "," : "")}le=\"{TextOf(bound)}\"";
        Write($"{name}{suffix}{(labels.Length > 0 ? $"{{{labels}}}" : "")} {TextOf(value)}\n");
    }

    private void Write(string text) => Encoding.UTF8.GetBytes(text, output);

    private static string TextOf(double number) =>
        !double.IsInfinity(number) ? number.ToString(CultureInfo.InvariantCulture) : number > 0 ? "+Inf" : "-Inf";
}

/// <summary>A label of a series.</summary>
/// <param name="Name">As Prometheus has it.</param>
/// <param name="Key">The tag's key as the instrument gave it.</param>
/// <param name="Value">Not yet escaped. Empty is the same as no label.</param>
internal readonly record struct Label(string Name, string Key, string Value)
{
    public static Label Of(KeyValuePair<string, object?> tag, string prefix = "")
    {
        var name = PrometheusNames.OfLabel(prefix + tag.Key);

        // A histogram's own label, which a tag must not double.
        return new Label(name == "le" ? "exported_le" : name, tag.Key, TextOf(tag.Value));
    }

    /// <summary>
    /// Labels as between the braces of a series, in the order of their names. Where several keys have become one name, the
    /// values are joined with a semicolon, in the order of the keys (OpenTelemetry, "Prometheus and OpenMetrics Compatibility").
    /// </summary>
    public static string Join(IEnumerable<Label> labels)
    {
        var groups = labels.Where(label => label.Value.Length > 0).Distinct()
            .OrderBy(label => label.Name, StringComparer.Ordinal)
            .ThenBy(label => label.Key, StringComparer.Ordinal)
            .ThenBy(label => label.Value, StringComparer.Ordinal)
            .GroupBy(label => label.Name);
        return string.Join(',', groups.Select(group => $"{group.Key}=\"{Escape(string.Join(';', group.Select(label => label.Value)))}\""));
    }

    private static string Escape(string value) => value
        .Replace("\\", "\\\\", StringComparison.Ordinal)
        .Replace("\"", "\\\"", StringComparison.Ordinal)
        .Replace("\n", "\\n", StringComparison.Ordinal);

    private static string TextOf(object? value) => value switch
    {
        bool isTrue => isTrue ? "true" : "false",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture) ?? "",
    };
}
