namespace OrleansKv.Access;

/// <summary>The access key that a cluster begins with. Others are made with it.</summary>
public sealed record AccessOptions
{
    /// <summary>What the key is called, and how it is told from others.</summary>
    internal const string Name = "configured";

    /// <summary>
    /// An administrator's key with all rights, the same on all nodes: 32 to 256 printable ASCII characters without spaces. Null, by
    /// default: none, and everybody may do everything until a key is made. A secret.
    /// </summary>
    public string? AdminKey { get; init; }

    /// <summary>The key as the cluster keeps it; null for none. It is the same on all nodes, so they agree without a word.</summary>
    internal AccessKey? Key => AdminKey is not { } text ? null : new AccessKey(
        AccessKeyText.IdOf(text), Name, AccessKeyText.HashOf(text), DateTimeOffset.UnixEpoch, null,
        [
            new AccessGrant(null, AccessRights.Administer),
            new AccessGrant(
                AccessGrant.AllBuckets,
                AccessRights.Read | AccessRights.Write | AccessRights.Delete | AccessRights.List | AccessRights.Administer),
        ]);

    /// <summary>Checks the key.</summary>
    /// <exception cref="ArgumentException">It cannot be used; the message does not have it.</exception>
    public void Validate()
    {
        if (AdminKey is { } key && !AccessKeyText.IsKey(key))
        {
            throw new ArgumentException(
                $"Access.{nameof(AdminKey)} must have {AccessKeyText.MinLength} to {AccessKeyText.MaxLength} printable ASCII characters "
                + $"and no spaces; it has {key.Length} characters. 'openssl rand -hex 32' makes one.",
                nameof(AdminKey));
        }
    }

    /// <summary>The settings without the key.</summary>
    public override string ToString() => $"{nameof(AccessOptions)} {{ {nameof(AdminKey)} = {(AdminKey is null ? "none" : "set")} }}";
}
