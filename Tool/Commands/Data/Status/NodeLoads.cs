using System.Globalization;
using System.Text.RegularExpressions;

namespace OrleansKv.Silo.Data.Status;

/// <summary>
/// What the process that answers measures of its nodes: of all with <c>kv up</c>, of itself where each node is a process.
/// </summary>
internal sealed partial class NodeLoads(string metrics)
{
    private readonly ILookup<(string Metric, string Node), long?> _values = Line().Matches(metrics).ToLookup(
        static line => (line.Groups["metric"].Value, line.Groups["node"].Value),
        static line => (long?)double.Parse(line.Groups["value"].ValueSpan, CultureInfo.InvariantCulture));

    /// <summary>Requests that the node coordinates at this moment; null when the process does not know.</summary>
    public long? RequestsOf(string node) => Of("kv_requests_running", node);

    /// <summary>Bytes on its disk; null when the process does not know.</summary>
    public long? BytesOf(string node) => Of("kv_store_data_bytes", node);

    private long? Of(string metric, string node) => _values[(metric, node)].LastOrDefault();

    [GeneratedRegex(
        """^(?<metric>kv_requests_running|kv_store_data_bytes)\{(?:[^}\n]*,)?kv_node="(?<node>[^"\n]*)"[^}\n]*\} (?<value>[0-9.eE+]+)$""",
        RegexOptions.Multiline)]
    private static partial Regex Line();
}
