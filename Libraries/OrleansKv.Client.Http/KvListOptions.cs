using OrleansKv.Listing;

namespace OrleansKv.Client;

/// <summary>How to list keys.</summary>
public sealed record KvListOptions
{
    /// <summary>What the keys begin with; null or empty: all keys.</summary>
    public string? Prefix { get; init; }

    /// <summary>How many keys the client asks for at once, 1 to 10,000; 1,000 by default.</summary>
    public int PageSize { get; init; } = ListLimits.DefaultPage;
}
