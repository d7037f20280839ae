using System.Globalization;
using System.Text.RegularExpressions;

namespace OrleansKv.Silo.Data.Status;

/// <summary>
/// What the process that answers measures of its nodes: of all with <c>kv up</c>, of itself where each node is a process.
/// </summary>
internal sealed partial class NodeLoads
{
    private readonly Dictionary<(string Metric, string Node), double> _values = [];

    /// <summary>Reads the text of <c>/metrics</c>.</summary>
    public static NodeLoads Read(string metrics)
    {
        var loads = new NodeLoads();
        foreach (Match line in Line().Matches(metrics))
            loads._values[(line.Groups["metric"].Value, line.Groups["node"].Value)] = double.Parse(
                line.Groups["value"].ValueSpan, CultureInfo.InvariantCulture);
        return loads;
    }

    /// <summary>Requests that the node coordinates at this moment; null when the process does not know.</summary>
    public long? RequestsOf(string node) => Of("kv_requests_running", node);

    /// <summary>Bytes on its disk; null when the process does not know.</summary>
    public long? BytesOf(string node) => Of("kv_store_data_bytes", node);

    private long? Of(string metric, string node) => _values.TryGetValue((metric, node), out var value) ? (long)value : null;

    [GeneratedRegex(
        """^(?<metric>kv_requests_running|kv_store_data_bytes)\{(?:[^}\n]*,)?kv_node="(?<node>[^"\n]*)"[^}\n]*\} (?<value>[0-9.eE+]+)$""",
        RegexOptions.Multiline)]
    private static partial Regex Line();
}
