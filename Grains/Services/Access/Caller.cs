namespace OrleansKv.Access;

/// <summary>The client of the cluster for whom the running call is made.</summary>
internal static class Caller
{
    private static readonly AsyncLocal<AccessKey?> Present = new();

    /// <summary>Its key; null where none is needed.</summary>
    public static AccessKey? Key { set => Present.Value = value; }

    /// <summary>Whether it may see a bucket in a list.</summary>
    public static bool MayList(string bucket) => Present.Value?.Allows(AccessNeed.List, bucket) ?? true;

    /// <summary>Whether it may see what is for administrators of the cluster alone.</summary>
    public static bool MayAdminister => Present.Value?.Allows(AccessNeed.AdministerCluster, null) ?? true;
}
