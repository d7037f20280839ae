using OrleansKv.Access;

namespace OrleansKv.Simulation.Catalog;

/// <summary>The catalogs that nodes have had, and what a <see cref="CatalogClient"/> did and saw.</summary>
internal sealed class CatalogHistory
{
    public List<(TimeSpan At, string Node, CatalogState State)> Versions { get; } = [];

    /// <summary>Without those that were certainly not done.</summary>
    public List<BucketCall> Changes { get; } = [];

    /// <summary>The acknowledged ones.</summary>
    public List<RacingWrite> Writes { get; } = [];

    public List<(ObjectKey Key, TimeSpan Started, long? Revision)> Reads { get; } = [];

    public List<KeyLife> Keys { get; } = [];

    public List<(TimeSpan Started, string Node, string[] Ids)> KeyLists { get; } = [];

    /// <summary>Each living node's catalog at the end, and the access keys that it accepts.</summary>
    public List<(TimeSpan At, string Node, CatalogState State, List<KeyLife> Accepted)> FinalNodes { get; } = [];

    public Dictionary<string, BucketProperties> FinalBuckets { get; } = [];

    public BucketProperties? FinalDefaults { get; set; }

    public Dictionary<ObjectKey, (string[] Values, long? Revision, string[] SetAside)> FinalValues { get; } = [];
}

internal sealed record BucketCall(string Bucket, BucketProperties Properties, TimeSpan Started, TimeSpan? Acknowledged);

/// <summary>Each write has its own value. Only one by consensus has a revision.</summary>
internal sealed record RacingWrite(ObjectKey Key, string Value, WriteMode Mode, TimeSpan Acknowledged, long? Revision);

internal enum WriteMode
{
    Quorum,
    One,
    IfAbsent,
}

/// <summary>An access key, and when its changes were acknowledged.</summary>
internal sealed class KeyLife(string name)
{
    public string Name => name;

    public string Text { get; } = name.PadRight(AccessKeyText.MinLength, '-');

    public string Id => AccessKeyText.IdOf(Text);

    public TimeSpan? Added { get; set; }

    public TimeSpan? Withdrawn { get; set; }

    public bool MayBeWithdrawn { get; set; }
}
