using System.Collections.Immutable;
using System.Text.Json.Serialization;
using OrleansKv.Access;

namespace OrleansKv.Client.Api.Access.Keys;

/// <summary>The access keys of the cluster.</summary>
/// <param name="Keys">Those that were not withdrawn, by their names.</param>
internal sealed record AccessKeysDocument(ImmutableArray<AccessKeyDocument> Keys);

/// <summary>An access key, as the API shows it.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Name">Its name.</param>
/// <param name="MadeAt">When it was made; null of one from the configuration.</param>
/// <param name="ExpiresAt">From when on it is not taken any more; null: never.</param>
/// <param name="Grants">What it may do.</param>
/// <param name="Key">The key itself, which is shown once: when it is made.</param>
internal sealed record AccessKeyDocument(
    string Id, string Name, DateTimeOffset? MadeAt, DateTimeOffset? ExpiresAt, ImmutableArray<AccessGrantDocument> Grants,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Key = null)
{
    public static AccessKeyDocument Of(AccessKey key) => new(
        key.Id,
        key.Name,
        key.MadeAt == DateTimeOffset.UnixEpoch ? null : key.MadeAt,
        key.ExpiresAt,
        [.. key.Grants.Select(AccessGrantDocument.Of)]);
}

/// <summary>Some rights of a key.</summary>
/// <param name="Buckets">A bucket's name, or what names begin with and a <c>*</c>; null: the cluster.</param>
/// <param name="Rights">The rights.</param>
internal sealed record AccessGrantDocument(string? Buckets, ImmutableArray<string> Rights)
{
    public static AccessGrantDocument Of(AccessGrant grant) => new(grant.Buckets, RightNames.Of(grant.Rights));
}

/// <summary>How the API spells rights.</summary>
internal static class RightNames
{
    private static readonly AccessRights[] All = [.. Enum.GetValues<AccessRights>().Except([AccessRights.None])];

    public static IEnumerable<string> Names => All.Select(EnumText.Of);

    public static ImmutableArray<string> Of(AccessRights rights) => [.. All.Where(right => rights.HasFlag(right)).Select(EnumText.Of)];

    /// <summary>The right of a name, in any case; null for any other text.</summary>
    public static AccessRights? Find(string? name) =>
        EnumText.Find<AccessRights>(name?.ToLowerInvariant()) is { } right and not AccessRights.None ? right : null;
}
