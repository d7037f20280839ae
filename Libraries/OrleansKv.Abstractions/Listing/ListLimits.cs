namespace OrleansKv.Listing;

/// <summary>How long pages may be.</summary>
public static class ListLimits
{
    /// <summary>The most names of a page whose request does not say.</summary>
    public const int DefaultPage = 1_000;

    /// <summary>The most names that a request may ask for.</summary>
    public const int MaxPage = 10_000;
}
