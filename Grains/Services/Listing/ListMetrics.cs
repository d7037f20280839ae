using OrleansKv.Telemetry;

namespace OrleansKv.Listing;

/// <summary>The metrics of listings, on the one meter.</summary>
internal static class ListMetrics
{
    /// <summary>Pages of buckets.</summary>
    public const string Buckets = "buckets";

    /// <summary>Pages of keys.</summary>
    public const string Keys = "keys";

    /// <summary>Pages of keys with their values.</summary>
    public const string Values = "values";

    private static readonly KnownCounter Pages = Create("kv.list.pages", "{page}", "Pages of lists that a node was asked for");
    private static readonly KnownCounter Names = Create("kv.list.names", "{name}", "Names of buckets and keys that a node has listed");
    private static readonly KnownCounter Failures = Create("kv.list.failures", "{page}", "Pages of lists that were refused or failed");

    /// <summary>Notes how a page ended.</summary>
    public static void Listed(string kind, int names, bool hasFailed)
    {
        Pages.Add(1, kind);
        Names.Add(names, kind);
        if (hasFailed) Failures.Add(1, kind);
    }
    private static KnownCounter Create(string name, string unit, string what) =>
        new(KvMetrics.Meter, name, unit, $"{what}, by kind: buckets, keys, or values for keys with their values.", "kv.kind",
            Buckets, Keys, Values);
}
