namespace OrleansKv.Primitives.Catalog;

/// <summary>
/// Makes copies of a cluster's stores a cluster of their own. The new identity is the random part of the old one, a hyphen and a name. So
/// each copy finds it without asking the others, and a second start with the same name changes nothing.
/// </summary>
internal sealed record NewIdentity(string Name)
{
    public const int MaxLength = 32;

    public bool IsValid() => Name.Length is > 0 and <= MaxLength && Name.All(static each => char.IsAsciiLetterOrDigit(each) || each == '-');

    /// <summary>The part of an identity that its copies share.</summary>
    public static string OriginOf(string cluster) => cluster.Split('-')[0];

    public CatalogRecord? ApplyTo(CatalogRecord? record) =>
        record is null ? null : record with { Cluster = $"{OriginOf(record.Cluster)}-{Name}" };
}
