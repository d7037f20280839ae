namespace OrleansKv.Partitions;

/// <summary>How large one append may be. Its values together may have as many bytes as one value.</summary>
public static class AppendLimits
{
    /// <summary>The most values of one append.</summary>
    public const int MaxValues = 1_000;
}
