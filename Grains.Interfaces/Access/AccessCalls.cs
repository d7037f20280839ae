using OrleansKv.Time;

namespace OrleansKv.Access;

/// <summary>Knows the access keys. A stateless worker, of any key, and always on the silo that took the call.</summary>
[Alias("kv.IAccessGrain")]
public interface IAccessGrain : IGrainWithIntegerKey
{
    /// <summary>Whether keys are in force, and what a caller's may do.</summary>
    /// <param name="presented">What the caller has; null: nothing.</param>
    [Alias("Check"), AllowClients(AccessNeed.Nothing)]
    ValueTask<AccessAnswer> CheckAsync(PresentedKey? presented);

    /// <summary>All keys that were not withdrawn, without their hashes.</summary>
    [Alias("List"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<AccessReply> ListAsync();

    /// <summary>Puts a new key in force. All nodes that can be reached know it when this returns.</summary>
    [Alias("Add"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<AccessReply> AddAsync(AccessKey key);

    /// <summary>Withdraws a key for good. All nodes that can be reached know it when this returns.</summary>
    [Alias("Withdraw"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<AccessReply> WithdrawAsync(string id);
}

/// <summary>The same grain, for the limits of keys.</summary>
[Alias("kv.IKeyLimitsGrain"), DefaultGrainType("access")]
internal interface IKeyLimitsGrain : IGrainWithIntegerKey
{
    /// <summary>Replaces a key's limits. All nodes that can be reached know them when this returns.</summary>
    [Alias("SetLimits"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<AccessReply> SetLimitsAsync(string id, KeyLimits limits);
}

/// <summary>The text of a key that somebody has shown. It is in no log: whoever prints a call prints its arguments.</summary>
/// <param name="Text">The text.</param>
[GenerateSerializer, Immutable, Alias("kv.PresentedKey")]
public sealed record PresentedKey([property: Id(0)] string Text)
{
    /// <summary>The name under which it goes with calls of grains, in Orleans' request context.</summary>
    public const string ContextName = "kv.key";

    /// <inheritdoc/>
    public override string ToString() => nameof(PresentedKey);
}

/// <summary>Whether access keys are in force.</summary>
[GenerateSerializer, Alias("kv.AccessState")]
public enum AccessState
{
    /// <summary>The node has a new store, and has not yet heard from the others. Nobody is let in.</summary>
    Unknown,

    /// <summary>There has never been a key: everybody may do everything.</summary>
    Off,

    /// <summary>Callers need a key.</summary>
    On,
}

/// <summary>What a caller may do.</summary>
/// <param name="State">Whether keys are in force.</param>
/// <param name="Key">The caller's key; null where it has none that is in force, for whatever reason.</param>
[GenerateSerializer, Immutable, Alias("kv.AccessAnswer")]
public sealed record AccessAnswer([property: Id(0)] AccessState State, [property: Id(1)] AccessKey? Key)
{
    /// <summary>The node's clocks. A front door asks before its first request and then each second, and so keeps its time.</summary>
    [Id(2)]
    internal ClockReading? Clock { get; init; }

    /// <summary>Why the node cannot tell whether the caller's key is in force; null if it can.</summary>
    [Id(3)]
    internal string? Doubt { get; init; }

    /// <summary>Whether other machines are served while there are no keys. Otherwise the node is in protected mode.</summary>
    [Id(4)]
    internal bool IsOpenToAnyone { get; init; }
}

/// <summary>The answer to a change of the keys, or to a question for them.</summary>
/// <param name="Error">Why the cluster could not do it; null when it could.</param>
/// <param name="Refusal">Why it must not be done; null when it was.</param>
/// <param name="IsUnknown">True when there is no such key.</param>
/// <param name="Keys">The keys that were asked for, or the changed one.</param>
[GenerateSerializer, Immutable, Alias("kv.AccessReply")]
public sealed record AccessReply(
    [property: Id(0)] RequestError? Error,
    [property: Id(1)] string? Refusal,
    [property: Id(2)] bool IsUnknown,
    [property: Id(3)] ImmutableArray<AccessKey> Keys);

/// <summary>A call of a grain was refused to a client of the cluster.</summary>
/// <param name="isKnown">Whether the client has a key that is in force, but not the right.</param>
/// <param name="message">Why, for people.</param>
[GenerateSerializer, Alias("kv.AccessRefusedException")]
public sealed class AccessRefusedException(bool isKnown, string message) : Exception(message)
{
    /// <summary>True: the key has not the right. False: there is none that is in force.</summary>
    [Id(0)]
    public bool IsKnown { get; private set; } = isKnown;
}

/// <summary>What an access key may do with buckets, or with the cluster.</summary>
[Flags, GenerateSerializer, Alias("kv.AccessRights")]
public enum AccessRights
{
    /// <summary>Nothing.</summary>
    None = 0,

    /// <summary>Read values, and learn whether a key has one.</summary>
    Read = 1,

    /// <summary>Write values.</summary>
    Write = 2,

    /// <summary>Delete keys.</summary>
    Delete = 4,

    /// <summary>List keys, and see the bucket in the list of buckets.</summary>
    List = 8,

    /// <summary>
    /// Of buckets: change their properties. Of the cluster: all that is about no single bucket. That amounts to all rights, because it
    /// includes backups, restores and access keys.
    /// </summary>
    Administer = 16,

    /// <summary>Of the cluster alone: read metrics and status.</summary>
    Monitor = 32,
}

/// <summary>
/// What a caller must have for a route of the HTTP API, or for a method of a grain. docs/reference/permissions.md has a table of them.
/// </summary>
public enum AccessNeed
{
    /// <summary>Nothing: it is open, also without a key.</summary>
    Nothing,

    /// <summary>Any key that is in force.</summary>
    Key,

    /// <summary>Some right on the bucket, whichever.</summary>
    Bucket,

    /// <summary>The right to read the bucket.</summary>
    Read,

    /// <summary>The right to write to the bucket.</summary>
    Write,

    /// <summary>The right to delete keys of the bucket.</summary>
    Delete,

    /// <summary>The right to list the bucket.</summary>
    List,

    /// <summary>The rights to read the bucket and to write to it.</summary>
    ReadAndWrite,

    /// <summary>The rights to read the bucket and to list it.</summary>
    ReadAndList,

    /// <summary>The right to administer the bucket.</summary>
    AdministerBucket,

    /// <summary>The right to administer the cluster.</summary>
    AdministerCluster,

    /// <summary>The rights to administer the bucket and to delete its keys.</summary>
    AdministerAndDelete,

    /// <summary>The right to monitor the cluster, or to administer it.</summary>
    Monitor,
}

/// <summary>
/// Lets clients of the cluster call a method of a grain, once access keys are in force, if their key has what is needed. Methods without it
/// are for the nodes alone.
/// </summary>
/// <param name="need">What the key must have.</param>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class AllowClientsAttribute(AccessNeed need) : Attribute
{
    /// <summary>What the key must have.</summary>
    public AccessNeed Need => need;
}
