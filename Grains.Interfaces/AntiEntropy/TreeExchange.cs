using OrleansKv.Transfer;

namespace OrleansKv.AntiEntropy;

/// <summary>
/// A vnode's side of an exchange with another home replica of its range. Key: <c>range@node</c>, see <see cref="KeyRangeId"/>. Every call may be
/// made at any time, in any order and again: an exchange leaves nothing behind on the replica but what it repaired.
/// </summary>
[Alias("kv.IReplicaExchangeGrain"), DefaultGrainType("keyrange")]
internal interface IReplicaExchangeGrain : IGrainWithStringKey
{
    /// <summary>Returns the root of the replica's tree.</summary>
    [Alias("GetRoot"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<TreeReply> GetRootAsync(ExchangeScope scope);

    /// <summary>Compares hashes of a level of another replica's tree with the own ones; see <see cref="TreeReply"/>.</summary>
    [Alias("Compare"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<TreeReply> CompareAsync(ExchangeScope scope, int level, ImmutableArray<TreeHash> hashes);

    /// <summary>Lists the keys in leaves, of as many leaves as have at most so many keys together, but of one at least.</summary>
    [Alias("ListLeaves"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<LeafReply> ListLeavesAsync(ExchangeScope scope, ImmutableArray<int> leaves, int maxKeys);

    /// <summary>Returns the version sets of keys, given by their hashes, up to a number of bytes, but of one at least.</summary>
    [Alias("Fetch"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<FetchReply> FetchAsync(ImmutableArray<ulong> keys, int maxBytes);

    /// <summary>Joins version sets with the stored ones, each as <see cref="IKeyRangeGrain.MergeAsync"/> does.</summary>
    [Alias("Repair"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<RepairReply> RepairAsync(ImmutableArray<MergeCommand> sets);

    /// <summary>Whether the replica holds keys of a bucket.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    [Alias("HasKeys"), ResponseTimeout("00:01:00")]
    ValueTask<bool> HasKeysAsync(string bucket);

    /// <summary>Holds the tree against the store, and makes it anew if it differs.</summary>
    [Alias("Verify"), ResponseTimeout("00:01:00")]
    ValueTask<VerifyReply> VerifyAsync();
}

/// <summary>What an exchange is about: the keys of a range that both replicas are home of.</summary>
/// <param name="RingVersion">The version of the ring by which both are; a replica that goes by another one refuses.</param>
/// <param name="SharedBy">The least number of home replicas that a bucket must have so that both are among them: 2 to 7.</param>
[GenerateSerializer, Immutable, Alias("kv.ExchangeScope")]
internal sealed record ExchangeScope(
    [property: Id(0)] long RingVersion,
    [property: Id(1)] int SharedBy)
{
    /// <summary>
    /// For a list of large leaves: the caller's sums of their parts, leaf by leaf. The replica leaves out the parts that have the same sum
    /// there. One that does not know this field lists all keys.
    /// </summary>
    [Id(2)]
    public ImmutableArray<ulong> PartSums { get; init; }
}

/// <summary>How a replica answered a step of an exchange.</summary>
[GenerateSerializer, Alias("kv.ExchangeStatus")]
internal enum ExchangeStatus
{
    /// <summary>It did what was asked.</summary>
    Ok,

    /// <summary>It goes by another ring.</summary>
    StaleRing,

    /// <summary>It does not know the properties of every bucket that it holds keys of, so it cannot tell what is to be compared.</summary>
    BucketUnknown,

    /// <summary>Its store cannot be read.</summary>
    StoreFailed,
}

/// <summary>A replica's answer about its Merkle tree.</summary>
/// <param name="Status">What happened.</param>
/// <param name="Hashes">Its hashes of the children of the nodes that differ, or of the differing leaves; empty when nothing differs.</param>
/// <param name="WidestBucket">The largest number of home replicas among the buckets of which it holds keys.</param>
[GenerateSerializer, Immutable, Alias("kv.TreeReply")]
internal sealed record TreeReply(
    [property: Id(0)] ExchangeStatus Status,
    [property: Id(1)] ImmutableArray<TreeHash> Hashes,
    [property: Id(2)] int WidestBucket)
{
    /// <summary>For <see cref="MergeCommand.RepairTicket"/>.</summary>
    [Id(3)]
    internal long RepairTicket { get; init; }

    /// <summary>True if the replica is about to fetch the whole range by itself.</summary>
    [Id(4)]
    internal bool AwaitsCopy { get; init; }
}

/// <summary>The hash of a node of a Merkle tree.</summary>
/// <param name="Index">The node's place in its level.</param>
/// <param name="Hash">Its hash; 0 where there is nothing below.</param>
[GenerateSerializer, Immutable, Alias("kv.TreeHash")]
internal readonly record struct TreeHash(
    [property: Id(0)] int Index,
    [property: Id(1)] ulong Hash);

/// <summary>A replica's list of the keys in leaves of its tree.</summary>
/// <param name="Status">What happened.</param>
/// <param name="Leaves">How many of the leaves that were asked for, from the first one on, are listed.</param>
/// <param name="Keys">Their keys, in no order.</param>
[GenerateSerializer, Immutable, Alias("kv.LeafReply")]
internal sealed record LeafReply(
    [property: Id(0)] ExchangeStatus Status,
    [property: Id(1)] int Leaves,
    [property: Id(2)] ImmutableArray<KeyDigest> Keys)
{
    /// <summary>For each listed leaf, a bit for each part that is left out. See <see cref="ExchangeScope.PartSums"/>.</summary>
    [Id(3)]
    public ImmutableArray<ulong> EqualParts { get; init; }
}

/// <summary>A key that a replica holds.</summary>
/// <param name="Key">The key's hash.</param>
/// <param name="Digest">The digest of its version set.</param>
[GenerateSerializer, Immutable, Alias("kv.KeyDigest")]
internal readonly record struct KeyDigest(
    [property: Id(0)] ulong Key,
    [property: Id(1)] uint Digest);

/// <summary>What a replica holds of some keys.</summary>
/// <param name="Status">What happened.</param>
/// <param name="Handled">How many of the keys that were asked for, from the first one on, this is about.</param>
/// <param name="Versions">Their version sets, without those that are gone or damaged.</param>
[GenerateSerializer, Immutable, Alias("kv.FetchReply")]
internal sealed record FetchReply(
    [property: Id(0)] ExchangeStatus Status,
    [property: Id(1)] int Handled,
    [property: Id(2)] ImmutableArray<KeyVersions> Versions)
{
    [Id(4)]
    internal SliceCost? Cost { get; init; }

    /// <summary>In place of <see cref="Versions"/>, for a caller that asked for packed records.</summary>
    [Id(5)]
    internal ImmutableArray<CallBatch> Packed { get; init; } = [];
}

/// <summary>What a replica holds of a key.</summary>
/// <param name="Key">The key.</param>
/// <param name="Set">Its version set.</param>
[GenerateSerializer, Immutable, Alias("kv.KeyVersions")]
internal sealed record KeyVersions(
    [property: Id(0)] ObjectKey Key,
    [property: Id(1)] VersionSet Set);

/// <summary>What became of version sets that a replica was to join with its own.</summary>
/// <param name="Stored">How many are durable, or were known already.</param>
/// <param name="Refusal">Why one that is not was refused; <see cref="WriteStatus.Stored"/> when all are.</param>
[GenerateSerializer, Immutable, Alias("kv.RepairReply")]
internal sealed record RepairReply(
    [property: Id(0)] int Stored,
    [property: Id(1)] WriteStatus Refusal)
{
    [Id(2)]
    internal SliceCost? Cost { get; init; }

    /// <summary>The ticket for records that are read from now on.</summary>
    [Id(3)]
    internal long? RepairTicket { get; init; }

    /// <summary>How many of the records have a value that lost to what the replica held.</summary>
    [Id(4)]
    internal int Superseded { get; init; }
}

/// <summary>What came of holding a replica's tree against its store.</summary>
/// <param name="Status">What happened.</param>
/// <param name="Keys">Keys that the replica holds.</param>
/// <param name="Differing">Keys of which the tree did not say what the store has; the tree was made anew when there are any.</param>
[GenerateSerializer, Immutable, Alias("kv.VerifyReply")]
internal sealed record VerifyReply(
    [property: Id(0)] ExchangeStatus Status,
    [property: Id(1)] int Keys,
    [property: Id(2)] int Differing);
