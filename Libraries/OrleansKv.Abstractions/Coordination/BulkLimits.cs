namespace OrleansKv.Coordination;

/// <summary>The limits of one bulk write.</summary>
internal static class BulkLimits
{
    public const int MaxPuts = 1_000;

    /// <summary>The size of its JSON document.</summary>
    public const int MaxBytes = 1 << 20;
}
