using OrleansKv.Access;

namespace OrleansKv.Audit;

/// <summary>Lists administrative changes. A stateless worker, of any key.</summary>
[Alias("kv.IAuditGrain")]
internal interface IAuditGrain : IGrainWithIntegerKey
{
    /// <summary>Asks all nodes, and returns the latest entries.</summary>
    [Alias("GetAudit"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<AuditView> GetAuditAsync(int limit);
}

/// <summary>A node's copy of the audit trail. Key: the node's name; pinned to it.</summary>
[Alias("kv.INodeAuditGrain")]
internal interface INodeAuditGrain : IGrainWithStringKey
{
    /// <summary>Begins to compare the copy with those of other nodes; nothing when it does already.</summary>
    [Alias("Start")]
    ValueTask StartAsync();

    /// <summary>Sends a new entry to all nodes. Returns when two have stored it, or all have answered.</summary>
    [Alias("Record")]
    ValueTask RecordAsync(AuditEntry entry);

    /// <summary>Adds entries. False if the store did not take them.</summary>
    [Alias("Merge")]
    ValueTask<bool> MergeAsync(ImmutableArray<AuditEntry> entries);

    /// <summary>The node's entries; null if they have this digest.</summary>
    [Alias("Read")]
    ValueTask<ImmutableArray<AuditEntry>?> ReadAsync(long? unlessDigest);
}

/// <summary>An administrative change. The names of the properties are stored.</summary>
/// <param name="Id">A random number.</param>
/// <param name="At">When it ended, in cluster time.</param>
/// <param name="Node">The node that took it.</param>
/// <param name="AccessKey">The name of the caller's access key; null where none was needed.</param>
/// <param name="Address">The caller's address; null if it is not known.</param>
/// <param name="Action">What was done.</param>
/// <param name="Confirmed">False if the call failed, and may have taken effect all the same.</param>
[GenerateSerializer, Immutable, Alias("kv.AuditEntry")]
internal sealed record AuditEntry(
    [property: Id(0)] long Id, [property: Id(1)] DateTimeOffset At, [property: Id(2)] string Node, [property: Id(3)] string? AccessKey,
    [property: Id(4)] string? Address, [property: Id(5)] string Action, [property: Id(6)] bool Confirmed)
{
    /// <summary>How many entries the cluster keeps.</summary>
    public const int Capacity = 2_000;
}

/// <summary>The latest changes, the oldest first, and the nodes that did not answer.</summary>
[GenerateSerializer, Immutable, Alias("kv.AuditView")]
internal sealed record AuditView([property: Id(0)] ImmutableArray<AuditEntry> Entries, [property: Id(1)] ImmutableArray<string> Unanswered);
