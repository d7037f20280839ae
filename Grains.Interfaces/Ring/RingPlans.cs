using OrleansKv.Access;

namespace OrleansKv.Ring;

/// <summary>Plans of changes of the ring, on the silo that took the call.</summary>
[Alias("kv.IPlanGrain")]
public interface IPlanGrain : IGrainWithIntegerKey
{
    /// <summary>Makes a plan; nothing moves yet.</summary>
    [Alias("Stage"), ResponseTimeout("00:01:00"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<RingPlanReply> StageAsync(ImmutableArray<RingChange> changes);

    /// <summary>The plans that are not over, and the last ones that are.</summary>
    [Alias("List"), ResponseTimeout("00:01:00"), AllowClients(AccessNeed.Monitor)]
    ValueTask<RingPlanReply> ListAsync();

    /// <summary>A plan.</summary>
    [Alias("Get"), ResponseTimeout("00:01:00"), AllowClients(AccessNeed.Monitor)]
    ValueTask<RingPlanReply> GetAsync(string id);

    /// <summary>Begins to carry a plan out.</summary>
    [Alias("Commit"), ResponseTimeout("00:01:00"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<RingPlanReply> CommitAsync(string id);

    /// <summary>Throws a plan away, or undoes what was done of it.</summary>
    [Alias("Cancel"), ResponseTimeout("00:01:00"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<RingPlanReply> CancelAsync(string id);
}

/// <summary>Something that is to be done with a plan.</summary>
/// <param name="Action">What.</param>
/// <param name="Id">With which plan; null for all of them, or a new one.</param>
/// <param name="Changes">What a new plan is to change.</param>
[GenerateSerializer, Immutable, Alias("kv.RingPlanRequest")]
internal sealed record RingPlanRequest(
    [property: Id(0)] RingPlanAction Action,
    [property: Id(1)] string? Id = null,
    [property: Id(2)] ImmutableArray<RingChange> Changes = default)
{
    /// <summary>With a commit, the nodes that the caller gives up even if that may lose writes.</summary>
    [Id(3)]
    internal ImmutableArray<string>? Dead { get; init; }
}

/// <summary>What can be done with a plan. The value is sent.</summary>
[GenerateSerializer, Alias("kv.RingPlanAction")]
internal enum RingPlanAction
{
    /// <summary>It is shown.</summary>
    Show = 0,

    /// <summary>It is made.</summary>
    Stage = 1,

    /// <summary>It begins to be carried out.</summary>
    Commit = 2,

    /// <summary>It is thrown away, or undone.</summary>
    Cancel = 3,
}

/// <summary>An answer about plans.</summary>
/// <param name="Refusal">Why what was asked for cannot be done; null when it was.</param>
/// <param name="IsUnknown">True when there is no such plan.</param>
/// <param name="RingVersion">The version of the ring.</param>
/// <param name="Plans">The plans that were asked for.</param>
[GenerateSerializer, Immutable, Alias("kv.RingPlanReply")]
public sealed record RingPlanReply(
    [property: Id(0)] string? Refusal,
    [property: Id(1)] bool IsUnknown,
    [property: Id(2)] long RingVersion,
    [property: Id(3)] ImmutableArray<RingPlanView> Plans);

/// <summary>A plan, what it does, and how far it is. Replicas count by the default N.</summary>
/// <param name="Plan">The plan.</param>
/// <param name="Nodes">What each node gains and loses, in the order of their names.</param>
/// <param name="BalanceBefore">The largest load of a node over its fair share before.</param>
/// <param name="BalanceAfter">The same afterwards.</param>
/// <param name="SpreadBefore">The share of key ranges whose home replicas are in as many zones as can be, before.</param>
/// <param name="SpreadAfter">The same afterwards.</param>
/// <param name="MovedReplicas">Home replicas that are new on their node.</param>
/// <param name="LeastReplicas">The least that any such change moves.</param>
/// <param name="MovedBytes">Bytes that are to be copied, as far as is known.</param>
/// <param name="ExpectedSeconds">How long it takes while no clients wait; once it is committed, how long it will still take if it goes on as it went so far.</param>
/// <param name="SettledRanges">Key ranges that lie as they are to.</param>
/// <param name="Moving">The key ranges that do not, in the order of the danger that they are in.</param>
/// <param name="LongestSeconds">How long it takes while clients wait longer than usual all the time; 0 once it is committed.</param>
[GenerateSerializer, Immutable, Alias("kv.RingPlanView")]
public sealed record RingPlanView(
    [property: Id(0)] RingPlan Plan,
    [property: Id(1)] ImmutableArray<NodeGain> Nodes,
    [property: Id(2)] double BalanceBefore,
    [property: Id(3)] double BalanceAfter,
    [property: Id(4)] double SpreadBefore,
    [property: Id(5)] double SpreadAfter,
    [property: Id(6)] int MovedReplicas,
    [property: Id(7)] int LeastReplicas,
    [property: Id(8)] long MovedBytes,
    [property: Id(9)] double ExpectedSeconds,
    [property: Id(10)] int SettledRanges,
    [property: Id(11)] ImmutableArray<RangeMoveView> Moving,
    [property: Id(12)] double LongestSeconds = 0)
{
    /// <summary>The buckets whose N is below the default; null if there are none.</summary>
    [Id(13)]
    internal ImmutableArray<BucketCopies>? FewerCopies { get; init; }

    /// <summary>What a staged plan may lose; null for nothing.</summary>
    [Id(14)]
    internal PlanRisk? Risk { get; init; }
}

/// <summary>What a plan gives a node, and takes from it.</summary>
/// <param name="Node">The node.</param>
/// <param name="Before">Home replicas before.</param>
/// <param name="After">Home replicas afterwards.</param>
/// <param name="Gained">Home replicas that are new on it.</param>
/// <param name="Lost">Home replicas that it loses.</param>
/// <param name="GainedBytes">Bytes of those that are new, as far as is known.</param>
/// <param name="LostBytes">Bytes of those that it loses, as far as is known.</param>
[GenerateSerializer, Immutable, Alias("kv.NodeGain")]
public sealed record NodeGain(
    [property: Id(0)] string Node,
    [property: Id(1)] int Before,
    [property: Id(2)] int After,
    [property: Id(3)] int Gained,
    [property: Id(4)] int Lost,
    [property: Id(5)] long GainedBytes,
    [property: Id(6)] long LostBytes);

/// <summary>How a key range that moves stands.</summary>
/// <param name="Range">The range.</param>
/// <param name="Phase">How far it is.</param>
/// <param name="AgeSeconds">How long the answering node has known of that phase.</param>
/// <param name="Copies">Home replicas, by the default N, that were not given up and hold all of the range.</param>
/// <param name="Keys">Keys that were brought so far, or are still to be dropped.</param>
/// <param name="WaitsFor">What it waits for; null when it is about to go on.</param>
[GenerateSerializer, Immutable, Alias("kv.RangeMoveView")]
public sealed record RangeMoveView(
    [property: Id(0)] int Range,
    [property: Id(1)] MovePhase Phase,
    [property: Id(2)] double AgeSeconds,
    [property: Id(3)] int Copies,
    [property: Id(4)] long Keys,
    [property: Id(5)] string? WaitsFor);

/// <summary>Changes of the ring that are made together.</summary>
/// <param name="Id">The plan's name.</param>
/// <param name="Status">How far it is.</param>
/// <param name="Changes">The changes.</param>
/// <param name="Base">The membership that it was made for: it is refused once there is another.</param>
/// <param name="Members">The members that it leads to, in the order of their names.</param>
/// <param name="Membership">The membership that it made; 0 until it is committed.</param>
/// <param name="CreatedAt">When it was made.</param>
/// <param name="CommittedAt">When it was committed.</param>
/// <param name="EndedAt">When it was done or cancelled.</param>
/// <param name="Before">The members that it was made for, in the order of their names.</param>
[GenerateSerializer, Immutable, Alias("kv.RingPlan")]
public sealed record RingPlan(
    [property: Id(0)] string Id,
    [property: Id(1)] RingPlanStatus Status,
    [property: Id(2)] ImmutableArray<RingChange> Changes,
    [property: Id(3)] long Base,
    [property: Id(4)] ImmutableArray<RingVersionMember> Members,
    [property: Id(5)] long Membership,
    [property: Id(6)] DateTimeOffset CreatedAt,
    [property: Id(7)] DateTimeOffset? CommittedAt,
    [property: Id(8)] DateTimeOffset? EndedAt,
    [property: Id(9)] ImmutableArray<RingVersionMember> Before);

/// <summary>How far a plan is. The value is stored and sent.</summary>
[GenerateSerializer, Alias("kv.RingPlanStatus")]
public enum RingPlanStatus
{
    /// <summary>It can be looked at; nothing has happened.</summary>
    Staged = 0,

    /// <summary>It is being carried out.</summary>
    Committed = 1,

    /// <summary>It has been carried out.</summary>
    Done = 2,

    /// <summary>It was thrown away, or what had been done of it was undone.</summary>
    Cancelled = 3,
}

/// <summary>A change of the ring.</summary>
/// <param name="Kind">What kind of change.</param>
/// <param name="Node">The node that it is about.</param>
/// <param name="Weight">The new weight of a node that joins, replaces or is given another one; null: what the node's configuration says, or the replaced node's.</param>
/// <param name="Zone">The zone of a node that joins, or a member's new one; null: what its configuration says, or no change.</param>
/// <param name="By">Of a replacement: the node that comes.</param>
/// <param name="GivesUp">True when the node counts as dead for good: nobody waits for it, and it may not come back. Of a replacement that is settled when the plan is made: it is so where the node was down then.</param>
[GenerateSerializer, Immutable, Alias("kv.RingChange")]
public sealed record RingChange(
    [property: Id(0)] RingChangeKind Kind,
    [property: Id(1)] string Node,
    [property: Id(2)] int? Weight = null,
    [property: Id(3)] string? Zone = null,
    [property: Id(4)] string? By = null,
    [property: Id(5)] bool GivesUp = false);

/// <summary>A kind of change of the ring. The value is stored and sent.</summary>
[GenerateSerializer, Alias("kv.RingChangeKind")]
public enum RingChangeKind
{
    /// <summary>A node becomes a member.</summary>
    Join = 0,

    /// <summary>A member hands over all that it holds, and is a member no more.</summary>
    Leave = 1,

    /// <summary>A member is dead for good: the others make its replicas anew from what they hold.</summary>
    Remove = 2,

    /// <summary>A node takes the place of a member, dead or not.</summary>
    Replace = 3,

    /// <summary>A member's share of the data changes, or its zone.</summary>
    Weight = 4,
}

/// <summary>How far a node is with what the ring asks of it.</summary>
/// <param name="Node">The node.</param>
/// <param name="Version">The version of the ring that it goes by, durably.</param>
/// <param name="Identity">What tells its data directory from others of the same name; null while that is not durable.</param>
/// <param name="Ranges">The key ranges that move and that it has a part in, in their order.</param>
[GenerateSerializer, Immutable, Alias("kv.MoveReport")]
internal sealed record MoveReport(
    [property: Id(0)] string Node,
    [property: Id(1)] long Version,
    [property: Id(2)] string? Identity,
    [property: Id(3)] ImmutableArray<RangeMoveReport> Ranges)
{
    /// <summary>The version of the catalog that it goes by, durably.</summary>
    [Id(4)]
    internal long CatalogVersion { get; init; }
}

/// <summary>How far a node is with a key range that moves.</summary>
/// <param name="Range">The range.</param>
/// <param name="Version">The version of the range that this is about.</param>
/// <param name="IsDone">True when the node has done its part: as a new home replica, holds all; as a former one, nothing any more.</param>
/// <param name="Keys">The keys that it holds of the range.</param>
/// <param name="WaitsFor">Why it is not done; null when it is.</param>
[GenerateSerializer, Immutable, Alias("kv.RangeMoveReport")]
internal sealed record RangeMoveReport(
    [property: Id(0)] int Range,
    [property: Id(1)] long Version,
    [property: Id(2)] bool IsDone,
    [property: Id(3)] long Keys,
    [property: Id(4)] string? WaitsFor);

/// <summary>How far a key range is on its way from one preference list to another. The value is stored and sent.</summary>
[GenerateSerializer, Alias("kv.MovePhase")]
public enum MovePhase
{
    /// <summary>It does not move.</summary>
    Settled = 0,

    /// <summary>Reads go by the old list, writes by both. New home replicas are filled.</summary>
    Filling = 1,

    /// <summary>Reads go by the new list, writes by both.</summary>
    Switching = 2,

    /// <summary>All goes by the new list. Nodes that hold what they are no home replica of any more drop it.</summary>
    Draining = 3,
}
