namespace OrleansKv;

/// <summary>
/// Keeps dictionaries with an entry for each key near their needed size. A dictionary doubles and never shrinks. Key ranges fill evenly, so
/// a node's memory would double at once, and deletes would free nothing.
/// </summary>
internal static class LargeTables
{
    private const int SmallCapacity = 32;

    /// <summary>Call it before an entry may be added.</summary>
    public static void GrowGently<TKey, TValue>(this Dictionary<TKey, TValue> table) where TKey : notnull
    {
        if (table.Count == table.Capacity && table.Count > SmallCapacity) table.EnsureCapacity(table.Count + (table.Count / 8));
    }

    /// <summary>Call it after an entry was removed.</summary>
    public static void ShrinkIfSparse<TKey, TValue>(this Dictionary<TKey, TValue> table) where TKey : notnull
    {
        if (table.IsSparse()) table.TrimExcess();
    }

    /// <summary>Capacities are primes about a fifth apart, so a table that was just resized is not sparse.</summary>
    public static bool IsSparse<TKey, TValue>(this Dictionary<TKey, TValue> table) where TKey : notnull =>
        table.Count < table.Capacity / 4 * 3 && table.Capacity > SmallCapacity;
}
