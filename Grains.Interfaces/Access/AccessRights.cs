namespace OrleansKv.Access;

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

    /// <summary>Of buckets: change their properties. Of the cluster: all that is about no single bucket, access keys too.</summary>
    Administer = 16,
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
}

/// <summary>
/// Lets clients of the cluster call a method of a grain, once access keys are in force, if their key has what is needed. Methods without it
/// are for the nodes alone.
/// </summary>
/// <param name="need">What the key must have.</param>
[AttributeUsage(AttributeTargets.Method)]
public sealed class AllowClientsAttribute(AccessNeed need) : Attribute
{
    /// <summary>What the key must have.</summary>
    public AccessNeed Need => need;
}
