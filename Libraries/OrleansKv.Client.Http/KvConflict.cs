using OrleansKv.Versioning;

namespace OrleansKv.Client;

/// <summary>What a bucket does with concurrent writes: <c>bucket with { Conflict = KvConflict.LastWriteWins }</c>.</summary>
public static class KvConflict
{
    /// <summary>Keeps all their values, for the application to make one of them.</summary>
    public const ConflictPolicy Siblings = ConflictPolicy.Siblings;

    /// <summary>Keeps the last one.</summary>
    public const ConflictPolicy LastWriteWins = ConflictPolicy.LastWriteWins;

    /// <summary>Merges them: values of a <see cref="KvDataType"/>, or of a media type for which the nodes have a merge.</summary>
    public const ConflictPolicy Merge = ConflictPolicy.Merge;
}
