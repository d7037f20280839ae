namespace OrleansKv.Access;

/// <summary>The access key that a cluster begins with. Others are made with it.</summary>
public sealed record AccessOptions
{
    /// <summary>What the key is called, and how it is told from others.</summary>
    internal const string Name = "configured";

    /// <summary>
    /// An administrator's key with all rights, the same on all nodes: 32 to 256 printable ASCII characters without spaces. Null, by
    /// default: none, and the node serves only its own machine until a key is made. A secret.
    /// </summary>
    public string? AdminKey { get; init; }

    /// <summary>
    /// The former <see cref="AdminKey"/>, with which a node that has an empty store proves itself to the others during a rotation. It
    /// admits no client. A secret.
    /// </summary>
    public string? PreviousAdminKey { get; init; }

    /// <summary>A key that may read metrics and status, and nothing else. It has the form of <see cref="AdminKey"/>. A secret.</summary>
    public string? MonitorKey { get; init; }

    /// <summary>Lets anyone on the network read and change everything while the cluster has no access key.</summary>
    public bool OpenToAnyone { get; init; }

    /// <summary>The key as the cluster keeps it; null for none. It is the same on all nodes, so they agree without a word.</summary>
    internal AccessKey? Key => AdminKey is not { } text ? null : new AccessKey(
        AccessKeyText.IdOf(text), Name, AccessKeyText.HashOf(text), DateTimeOffset.UnixEpoch, null,
        [
            new AccessGrant(null, AccessRights.Administer),
            new AccessGrant(
                AccessGrant.AllBuckets,
                AccessRights.Read | AccessRights.Write | AccessRights.Delete | AccessRights.List | AccessRights.Administer),
        ]);

    /// <summary>The key for monitoring; null for none. Only this node knows it: it is never in the catalog.</summary>
    internal AccessKey? Monitor => MonitorKey is not { } text ? null : new AccessKey(
        AccessKeyText.IdOf(text), "configured-monitor", AccessKeyText.HashOf(text), DateTimeOffset.UnixEpoch, null,
        [new AccessGrant(null, AccessRights.Monitor)]);

    /// <summary>Checks the keys.</summary>
    /// <exception cref="ArgumentException">One cannot be used; the message does not have it.</exception>
    public void Validate()
    {
        Check(AdminKey, nameof(AdminKey));
        Check(PreviousAdminKey, nameof(PreviousAdminKey));
        Check(MonitorKey, nameof(MonitorKey));
        if (PreviousAdminKey is not null && AdminKey is null)
            throw new ArgumentException($"Access.{nameof(PreviousAdminKey)} needs Access.{nameof(AdminKey)}.", nameof(PreviousAdminKey));
        if (MonitorKey is not null && (MonitorKey == AdminKey || MonitorKey == PreviousAdminKey))
            throw new ArgumentException($"Access.{nameof(MonitorKey)} must differ from the administrator's key.", nameof(MonitorKey));
    }

    /// <summary>The settings without the keys.</summary>
    public override string ToString() => $"{nameof(AccessOptions)} {{ {nameof(AdminKey)} = {(AdminKey is null ? "none" : "set")} }}";

    private static void Check(string? key, string name)
    {
        if (key is null || AccessKeyText.IsKey(key)) return;
        throw new ArgumentException(
            $"Access.{name} must have {AccessKeyText.MinLength} to {AccessKeyText.MaxLength} printable ASCII characters "
            + $"and no spaces; it has {key.Length} characters. 'openssl rand -hex 32' makes one.",
            name);
    }
}
