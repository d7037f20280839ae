namespace OrleansKv.Access;

/// <summary>The access key that a cluster begins with. Others are made with it.</summary>
public sealed record AccessOptions
{
    /// <summary>
    /// An administrator's key with all rights, the same on all nodes: 32 to 256 printable ASCII characters without spaces. Null, by
    /// default: none, and the node serves only its own machine until a key is made. A secret.
    /// </summary>
    public string? AdminKey { get; init; }

    /// <summary>
    /// A further secret with which a node proves that it belongs, such as the former <see cref="AdminKey"/> for a node that has an empty
    /// store during a rotation. The setting admits no client.
    /// </summary>
    public string? PeerKey { get; init; }

    /// <summary>A key that may read metrics and status, and nothing else. It has the form of <see cref="AdminKey"/>. A secret.</summary>
    public string? MonitorKey { get; init; }

    /// <summary>Lets anyone on the network read and change everything while the cluster has no access key.</summary>
    public bool OpenToAnyone { get; init; }

    /// <summary>The key as the cluster keeps it; null for none. It is the same on all nodes, so they agree without a word.</summary>
    internal AccessKey? Key => AdminKey is not { } text ? null : new AccessKey(
        AccessKeyText.IdOf(text), AccessKey.ConfiguredName, AccessKeyText.HashOf(text), DateTimeOffset.UnixEpoch, null,
        [
            new AccessGrant(null, AccessRights.Administer),
            new AccessGrant(
                AccessGrant.AllBuckets,
                AccessRights.Read | AccessRights.Write | AccessRights.Delete | AccessRights.List | AccessRights.Administer),
        ])
    {
        Fingerprint = new SigningKey(text).Fingerprint,
    };

    /// <summary>For nodes that one program starts: they know each other also with empty stores, whichever keys are made later.</summary>
    internal AccessOptions WithPeerKey() => this with { PeerKey = PeerKey ?? AccessKeyText.Create() };

    /// <summary>The key for monitoring; null for none. Only this node knows it: it is never in the catalog.</summary>
    internal AccessKey? Monitor => MonitorKey is not { } text ? null : new AccessKey(
        AccessKeyText.IdOf(text), "configured-monitor", AccessKeyText.HashOf(text), DateTimeOffset.UnixEpoch, null,
        [new AccessGrant(null, AccessRights.Monitor)]);

    /// <summary>Checks the keys.</summary>
    /// <exception cref="ArgumentException">One cannot be used; the message does not have it.</exception>
    public void Validate()
    {
        Check(AdminKey, nameof(AdminKey));
        Check(PeerKey, nameof(PeerKey));
        Check(MonitorKey, nameof(MonitorKey));
        if (MonitorKey is not null && (MonitorKey == AdminKey || MonitorKey == PeerKey))
            throw new ArgumentException($"Access.{nameof(MonitorKey)} must differ from the other keys.", nameof(MonitorKey));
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
