using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;

namespace OrleansKv.Primitives.Telemetry;

/// <summary>The metrics of OrleansKv, on one meter. No tag ever holds a key or a value.</summary>
internal static class KvMetrics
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

/// <summary>What the nodes of this process show of one kind, by node, for gauges that ask when they are read.</summary>
/// <typeparam name="T">Has the figures of a node.</typeparam>
internal sealed class NodeSources<T> where T : class
{
    /// <summary>Weak: a node that was killed must not stay for its figures.</summary>
    private readonly ConcurrentDictionary<string, WeakReference<T>> _sources = new(StringComparer.Ordinal);

    /// <summary>Adds a node, in the place of its earlier life, and returns its source.</summary>
    public T Add(string node, T source)
    {
        _sources[node] = new WeakReference<T>(source);
        return source;
    }

    /// <summary>Takes away what has no figures any more.</summary>
    public void Remove(T source)
    {
        foreach (var entry in _sources)
            if (!entry.Value.TryGetTarget(out var target) || target == source) _sources.TryRemove(entry);
    }

    /// <summary>One figure of each node that is left.</summary>
    public List<Measurement<long>> Measure(Func<T, long> figure) =>
        Measure<long>((node, source) => [new Measurement<long>(figure(source), KvMetrics.Of(node))]);

    /// <summary>The figures of all nodes that are left.</summary>
    public List<Measurement<TValue>> Measure<TValue>(Func<string, T, IEnumerable<Measurement<TValue>>> figures) where TValue : struct =>
        [.. _sources.SelectMany(entry => entry.Value.TryGetTarget(out var source) ? figures(entry.Key, source) : [])];
}
