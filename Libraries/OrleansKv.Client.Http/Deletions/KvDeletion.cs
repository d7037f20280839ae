namespace OrleansKv.Client;

/// <summary>A deletion of many keys. They read as deleted from its start, and the nodes remove them in the background.</summary>
public sealed record KvDeletion
{
    /// <summary>Identifies the deletion.</summary>
    public required string Id { get; init; }

    /// <summary>What is deleted.</summary>
    public required KvDeletionScope Scope { get; init; }

    /// <summary>What the keys begin with; null for all keys.</summary>
    public string? Prefix { get; init; }

    /// <summary>For a trim of a partition: the first key that stays. Otherwise null.</summary>
    public string? To { get; init; }

    /// <summary>What was written up to this time is deleted.</summary>
    public required DateTimeOffset Cutoff { get; init; }

    /// <summary>Whether the nodes have removed their copies.</summary>
    public required KvDeletionState State { get; init; }

    /// <summary>How far the nodes that answer are: 0 to 100.</summary>
    public required int Percent { get; init; }

    /// <summary>The nodes that have yet to remove their copies.</summary>
    public required IReadOnlyList<string> PendingNodes { get; init; }
}

/// <summary>What a deletion deletes.</summary>
public enum KvDeletionScope
{
    /// <summary>The keys with a prefix.</summary>
    Prefix,

    /// <summary>All keys of the bucket.</summary>
    Keys,

    /// <summary>All keys, and the bucket's properties.</summary>
    Bucket,
}

/// <summary>How far a deletion is.</summary>
public enum KvDeletionState
{
    /// <summary>Nodes are removing their copies.</summary>
    Running,

    /// <summary>All nodes that answer have finished. The others remove their copies when they return.</summary>
    Waiting,

    /// <summary>All nodes have removed their copies.</summary>
    Done,
}
