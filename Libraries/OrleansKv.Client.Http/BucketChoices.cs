using OrleansKv.Coordination;
using OrleansKv.DataTypes;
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

/// <summary>What a bucket promises its readers: <c>bucket with { Consistency = KvConsistency.Strong }</c>.</summary>
public static class KvConsistency
{
    /// <summary>A read may miss a recent write while nodes fail.</summary>
    public const Consistency Eventual = Consistency.Eventual;

    /// <summary>A read sees all writes acknowledged before it, or fails.</summary>
    public const Consistency Strong = Consistency.Strong;

    /// <summary>Each key behaves like a single copy. Choose it before the bucket's first write.</summary>
    public const Consistency Linearizable = Consistency.Linearizable;
}

/// <summary>
/// What the values of a bucket are that merge by themselves: <c>bucket with { Conflict = KvConflict.Merge, Type = KvDataType.Set }</c>.
/// </summary>
public static class KvDataType
{
    /// <summary>A whole number that goes up and down.</summary>
    public const DataType Counter = DataType.Counter;

    /// <summary>A value of any kind, as JSON: the last write wins.</summary>
    public const DataType Register = DataType.Register;

    /// <summary>Texts, each there once: of an add and a remove that did not know of each other, the add wins.</summary>
    public const DataType Set = DataType.Set;

    /// <summary>Fields with names, each a counter, a register, a set or a map.</summary>
    public const DataType Map = DataType.Map;
}

/// <summary>How many replicas to wait for, where it is no plain number: <c>W = KvQuorum.All</c>.</summary>
public static class KvQuorum
{
    /// <summary>One replica.</summary>
    public static QuorumSize One { get; } = new(QuorumKind.One, 0);

    /// <summary>A majority of the home replicas.</summary>
    public static QuorumSize Majority => QuorumSize.Quorum;

    /// <summary>A majority of the home replicas in the zone of the node that takes the request.</summary>
    public static QuorumSize LocalMajority { get; } = new(QuorumKind.LocalQuorum, 0);

    /// <summary>All home replicas.</summary>
    public static QuorumSize All { get; } = new(QuorumKind.All, 0);
}
