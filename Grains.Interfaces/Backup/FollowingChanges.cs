using System.Text.Json.Serialization;

namespace OrleansKv.Backup;

/// <summary>A node's part in a cut. Key: the node's name; pinned to it.</summary>
[Alias("kv.ICutGrain")]
internal interface ICutGrain : IGrainWithStringKey
{
    /// <summary>Pauses the node's parallel commits, and waits for the decisions of those under way. From feature level 3 on.</summary>
    [Alias("Announce")]
    ValueTask<bool> AnnounceAsync();

    /// <summary>
    /// Notes the node's state, and holds its votes until the release or the end of the lease. False if it keeps no history.
    /// </summary>
    [Alias("Hold")]
    ValueTask<bool> HoldAsync(Guid cut, TimeSpan lease);

    /// <summary>Null if the lease has run out.</summary>
    [Alias("Release")]
    ValueTask<CutState?> ReleaseAsync(Guid cut);

    /// <summary>Forgets the states that the node has kept for the cut.</summary>
    [Alias("End")]
    ValueTask<bool> EndAsync(Guid cut);
}

/// <summary>A node at a cut: the end of its history, and by key range how complete its replicas were.</summary>
[GenerateSerializer, Immutable, Alias("kv.CutState")]
internal sealed record CutState([property: Id(0)] NodePosition End, [property: Id(1)] ImmutableArray<CutRange> Ranges);

/// <summary>A replica at a cut. The other members are as in <see cref="HeldRecords"/>.</summary>
[GenerateSerializer, Immutable, Alias("kv.CutRange")]
internal readonly record struct CutRange([property: Id(0)] long Version, [property: Id(1)] int PlainUpTo, [property: Id(2)] int VotesUpTo);

/// <summary>A position in one node's history, as in a journal of the change feed.</summary>
[GenerateSerializer, Immutable, Alias("kv.NodePosition")]
internal readonly record struct NodePosition([property: Id(0)] string Node, [property: Id(1)] uint Run, [property: Id(2)] long Number);

/// <summary>How far a backup has read the histories of all nodes. A repository stores it.</summary>
/// <param name="RingVersion">The ring whose nodes it follows.</param>
/// <param name="Nodes">Their positions.</param>
/// <param name="CoveredAt">The ring's version when the histories were last known to have named every change.</param>
/// <param name="Lost">The histories that have had a gap, or have left unread, since then.</param>
[GenerateSerializer, Immutable, Alias("kv.HistoryCursor")]
internal sealed record HistoryCursor(
    [property: Id(0)] long RingVersion, [property: Id(1)] ImmutableArray<NodePosition> Nodes, [property: Id(2)] long CoveredAt,
    [property: Id(3)] int Lost = 0);

/// <summary>One moment of the linearizable buckets: where it is in the history of each node that took part.</summary>
[GenerateSerializer, Immutable, Alias("kv.BackupCut")]
internal sealed record BackupCut([property: Id(0)] Guid Id, [property: Id(1)] ImmutableArray<NodePosition> Ends);

[GenerateSerializer, Alias("kv.HistoryStep"), JsonConverter(typeof(JsonStringEnumConverter<HistoryStep>))]
internal enum HistoryStep
{
    /// <summary>Has the nodes keep a history for some more time.</summary>
    Keep,

    /// <summary>
    /// Returns the keys that changed after the cursor, up to the cut if there is one. Without a cursor, it returns the first.
    /// </summary>
    Read,

    /// <summary>Makes a cut.</summary>
    Cut,

    /// <summary>Lets the nodes forget a cut.</summary>
    End,

    /// <summary>
    /// Records the time of a complete point, without an entry in the audit trail: one each minute would push all others out.
    /// </summary>
    Complete,
}

/// <summary>A step of a backup that follows the cluster's changes. Each is safe to repeat.</summary>
/// <param name="Step">The step.</param>
/// <param name="Cluster">The cluster's identity.</param>
/// <param name="IsRepository">
/// A repository follows all buckets, for days. A single backup follows the linearizable ones while it runs.
/// </param>
/// <param name="Cursor">For a read.</param>
/// <param name="Cut">For a read, and the end.</param>
/// <param name="IsPatient">For a cut: whether to hold writes longer, because shorter holds have run out.</param>
[GenerateSerializer, Immutable, Alias("kv.HistoryRequest")]
internal sealed record HistoryRequest(
    [property: Id(0)] HistoryStep Step, [property: Id(1)] string Cluster, [property: Id(2)] bool IsRepository = false,
    [property: Id(3)] HistoryCursor? Cursor = null, [property: Id(4)] BackupCut? Cut = null, [property: Id(5)] bool IsPatient = false)
{
    /// <summary>When the complete point began, in Unix milliseconds.</summary>
    [Id(6)]
    public long Began { get; init; }
}

[GenerateSerializer, Alias("kv.HistoryStatus"), JsonConverter(typeof(JsonStringEnumConverter<HistoryStatus>))]
internal enum HistoryStatus
{
    Ok,

    /// <summary>The histories have more entries.</summary>
    More,

    /// <summary>The step did not succeed, but may later. A cut must then be made anew.</summary>
    Void,

    /// <summary>The histories that answered may lack changes, and those of the absent nodes may make up for that.</summary>
    Uncovered,

    /// <summary>No node may have the history of some changes.</summary>
    Lost,

    /// <summary>Only release 0.3.0 answers so, while it sees a node of an older one.</summary>
    Unsupported,
}

/// <summary>What a step found.</summary>
/// <param name="Status">How it ended.</param>
/// <param name="Reason">A sentence on any status but the first two.</param>
[GenerateSerializer, Immutable, Alias("kv.HistoryReply")]
internal sealed record HistoryReply([property: Id(0)] HistoryStatus Status, [property: Id(1)] string? Reason = null)
{
    [Id(2), JsonIgnore]
    public RequestError? Error { get; init; }

    /// <summary>After a read: the position behind <see cref="Keys"/>.</summary>
    [Id(3)]
    public HistoryCursor? Cursor { get; init; }

    [Id(4)]
    public ImmutableArray<ObjectKey>? Keys { get; init; }

    /// <summary>After a read: a version of the catalog that has the buckets of the keys.</summary>
    [Id(5)]
    public long Catalog { get; init; }

    [Id(6)]
    public BackupCut? Cut { get; init; }

    /// <summary>The time and the catalog of the cut. Its gaps also name the buckets of which too few replicas took part.</summary>
    [Id(7)]
    public BackupSource? Source { get; init; }

    /// <summary>After a read: the separator of each partitioned bucket among the keys, which decides their ranges.</summary>
    [Id(8), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableDictionary<string, string>? Separators { get; init; }

    public static HistoryReply Of(RequestError error) => new(HistoryStatus.Void) { Error = error };
}
