using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;

namespace OrleansKv.Telemetry;

/// <summary>The metrics of OrleansKv, on one meter. No tag ever holds a key, a bucket or a value.</summary>
public static class KvMetrics
{
    /// <summary>The name of the meter, and of the activity source.</summary>
    public const string Name = "OrleansKv";

    /// <summary>The one meter; each mechanism's metrics are its instruments.</summary>
    internal static readonly Meter Meter = new(Name);

    /// <summary>Creates the instruments of these classes.</summary>
    internal static void Start(params Type[] metrics)
    {
        foreach (var type in metrics) RuntimeHelpers.RunClassConstructor(type.TypeHandle);
    }

    /// <summary>The tag of a node's figure.</summary>
    internal static KeyValuePair<string, object?> Of(string node) => new("kv.node", node);
}
