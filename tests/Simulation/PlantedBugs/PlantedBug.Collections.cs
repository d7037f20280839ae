namespace OrleansKv.PlantedBugs;

/// <summary>The mistakes of large collections.</summary>
internal static partial class PlantedBug
{
    /// <summary>A quorum read that lacks the pages of a head reads those of the last head that it had them for.</summary>
    public const string StalePagesRead = "stale-pages-read";

    /// <summary>A proposer keeps the pages that leave a head only in its cache.</summary>
    public const string PagesNotStored = "pages-not-stored";
}
