using System.Text.RegularExpressions;
using OrleansKv.Infra.Observability;

namespace OrleansKv.Infra.Reference;

/// <summary>Generates metrics.md from the instruments of a running node.</summary>
internal static class MetricsPage
{
    private static readonly (string Title, string Names)[] Sections =
    [
        ("Requests", "^kv_(request|read|replica_|hedges|digest|merges|list)"),
        ("Front door and TLS", "^kv_(http|certificate)"),
        ("Redis listener", "^kv_redis"),
        ("Membership and discovery", "^kv_(member|gossip|address|connections|clustering)"),
        ("Handoff, anti-entropy and tombstones", "^kv_(hints|handoff|antientropy|transfer|reminder|tombstones|reaped|deletions)"),
        ("Buckets", "^kv_bucket"),
        ("Consensus and transactions", "^kv_(consensus|transactions)"),
        ("Change feeds and links", "^kv_(changes|replication)"),
        ("Log store", "^kv_disk|^kv_store"),
        ("Process", "^(kestrel|dotnet)"),
        ("Client library", "^kv_client"),
        ("Other", ""),
    ];

    public static Page Generate(IEnumerable<Metric> metrics)
    {
        var page = new Page("Metrics");
        page.Add("""
            Nodes and front doors serve these at `/metrics`, in the Prometheus format. A histogram has the series `_bucket`, `_sum` and
            `_count`. No label holds a key or a value. Where a label's values are listed, each series exists from the start, at 0.

            Every series also has `otel_scope_name`, its meter.
            A node's `kv_operation` is `get`, `put`, `delete`, `touch`, `update`, `redis`, `append`, `trim` or `range`.
            A request's `kv_outcome` is `ok`, also for a missing key, or one of those of `kv_request_failures_total`.

            "Process" is a selection of .NET's own metrics, with their main labels. The client library reports in your application,
            on the meter `OrleansKv.Client`.
            """);
        var sections = metrics.Where(static metric => metric.Labels is not null)
            .OrderBy(static metric => metric.Name, StringComparer.Ordinal)
            .GroupBy(static metric => Array.FindIndex(Sections, section => Regex.IsMatch(metric.Name, section.Names)));
        foreach (var section in sections.OrderBy(static section => section.Key))
        {
            page.Add($"## {Sections[section.Key].Title}");
            page.AddTable(["metric", "type", "labels", "meaning"], section.Select(RowOf));
        }

        return page;
    }

    private static string[] RowOf(Metric metric)
    {
        var labels = metric.Labels!.Select(
            static label => label.Value is [] ? $"`{label.Key}`" : $"`{label.Key}`: {string.Join(", ", label.Value)}");
        // A closing ", by outcome: done or failed." would only repeat the labels' column.
        var values = string.Join('|', metric.Labels!.Values.SelectMany(static some => some));
        var meaning = Regex.Replace(metric.Meaning, $@", by [\w ]+: (({values})(, | or |\.$))+$", ".");
        return [$"`{metric.Name}`", metric.Type, string.Join(", ", labels), meaning];
    }
}
