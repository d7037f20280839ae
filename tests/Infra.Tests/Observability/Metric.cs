using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text.RegularExpressions;
using OrleansKv.Client.Api.Metrics;

namespace OrleansKv.Infra.Observability;

/// <summary>An instrument as Prometheus sees it.</summary>
/// <param name="Labels">Its labels, with their values where these are fixed. Null for a metric of .NET that the manual leaves out.</param>
public sealed record Metric(string Name, string Type, string Meaning, IReadOnlyDictionary<string, string[]>? Labels)
{
    // An instrument does not declare its labels. Counters with fixed series show them when observed; all others are listed here.
    private static readonly (string Names, string[] Labels)[] Listed =
    [
        ("kv_(request|client_call)_duration_seconds", ["kv_operation", "kv_outcome"]),
        ("kv_read_siblings|kv_clustering_database_up_ratio|kv_client_ring_reads_total|kv_http_watchers|kv_redis_connections", []),
        ("kv_(requests_running|requests_writing_bytes|antientropy_oldest_seconds|antientropy_outofdate|tombstones|store_.*)", ["kv_node"]),
        ("kv_memory_.*|kv_deletions_unfinished|kv_changes_(journal_size_bytes|watchers)|kv_replication_lag_seconds", ["kv_node"]),
        ("kv_(transfer|disk|backup)_.*|kv_transactions_(entries|intents|oldest_seconds)", ["kv_node"]),
        ("kv_node_drained|kv_scrub_.*|kv_admission_(limit|waiting)", ["kv_node"]),
        ("kv_node_sick", ["kv_node", "kv_cause"]),
        ("kv_bucket_.*", ["kv_node", "kv_bucket"]),
        ("kv_hints_(outstanding|data_bytes)", ["kv_node", "kv_target"]),
        ("kv_members", ["kv_node", "kv_membership_status"]),
        ("kv_clock_offset_seconds", ["kv_node"]),
        ("kv_membership_phi", ["kv_node", "kv_member"]),
        ("kv_certificate_remaining_seconds", ["kv_certificate"]),
        ("kv_client_retries_total", ["kv_operation", "kv_code"]),
        ("kestrel_(active_connections|queued_connections|rejected_connections_total)", ["server_port"]),
        ("kestrel_connection_duration_seconds", ["server_port", "error_type"]),
        ("dotnet_process_cpu_time_seconds_total", ["cpu_mode"]),
        ("dotnet_exceptions_total", ["error_type"]),
        ("dotnet_(process_cpu_count|process_memory_working_set_bytes|gc_pause_time_seconds_total|thread_pool_queue_length_total)", []),
    ];

    /// <summary>The metrics that these meters have in this process.</summary>
    internal static IReadOnlyList<Metric> AllOf(params IReadOnlyList<string> meters)
    {
        var instruments = new ConcurrentQueue<Instrument>();
        using var listener = new MeterListener { InstrumentPublished = (instrument, _) => instruments.Enqueue(instrument) };
        listener.Start();
        return [.. instruments.Where(each => meters.Contains(each.Meter.Name)).Select(Of).DistinctBy(static metric => metric.Name)];
    }

    private static Metric Of(Instrument instrument)
    {
        var kind = InstrumentKind.Of(instrument)!;
        var name = PrometheusNames.OfMetric(instrument.Name, instrument.Unit, kind);
        var labels = Listed.FirstOrDefault(row => Regex.IsMatch(name, $"^({row.Names})$")).Labels
            ?.ToDictionary(static label => label, static _ => Array.Empty<string>());
        if (name.StartsWith("kv_", StringComparison.Ordinal)) labels ??= Observe(instrument);
        return new(name, kind.Type, instrument.Description ?? "", labels);
    }

    private static Dictionary<string, string[]> Observe(Instrument instrument)
    {
        var series = new List<KeyValuePair<string, object?>[]>();
        using var listener = new MeterListener();
        listener.SetMeasurementEventCallback<long>((_, _, tags, _) => series.Add(tags.ToArray()));
        if (instrument is ObservableCounter<long>) listener.EnableMeasurementEvents(instrument);
        listener.RecordObservableInstruments();
        Assert.True(series.Count > 0, $"Add the labels of {instrument.Name} to {nameof(Metric)}.{nameof(Listed)}.");
        return series.SelectMany(static tags => tags).GroupBy(static tag => PrometheusNames.OfLabel(tag.Key), static tag => $"{tag.Value}")
            .ToDictionary(static label => label.Key, static label => label.Distinct().ToArray());
    }
}
