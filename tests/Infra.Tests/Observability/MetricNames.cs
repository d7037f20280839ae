namespace OrleansKv.Infra.Observability;

/// <summary>Checks queries against the metrics that exist.</summary>
internal static class MetricNames
{
    /// <summary>What the scraper adds, and the bound of a histogram's bucket.</summary>
    private static readonly string[] OtherLabels = ["cluster", "instance", "job", "le"];

    /// <summary>What a query names that does not exist.</summary>
    public static IEnumerable<string> Problems(string query, IReadOnlyList<Metric> metrics)
    {
        var names = metrics.SelectMany(SeriesOf).Append("up");
        var labels = metrics.SelectMany(static metric => metric.Labels?.Keys ?? []).Concat(OtherLabels);
        return PromQl.MetricsOf(query).Except(names).Select(static name => $"there is no metric {name}")
            .Concat(PromQl.LabelsOf(query).Except(labels).Select(static label => $"there is no label {label}"));
    }

    public static string[] SeriesOf(Metric metric) =>
        metric.Type == "histogram" ? [$"{metric.Name}_bucket", $"{metric.Name}_sum", $"{metric.Name}_count"] : [metric.Name];
}
