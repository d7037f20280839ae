using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization;

namespace OrleansKv.Access;

/// <summary>An access key as the cluster keeps it. Only its limits change, until it is withdrawn for good.</summary>
/// <param name="Id">Its id, which is part of its text.</param>
/// <param name="Name">What people call it.</param>
/// <param name="Hash">The <see cref="AccessKeyText.HashOf"/> of its text; empty where it is shown.</param>
/// <param name="MadeAt">When it was made.</param>
/// <param name="ExpiresAt">From when on it is not taken any more; null: never.</param>
/// <param name="Grants">What it may do.</param>
/// <param name="WithdrawnAt">When it was withdrawn; null: it was not.</param>
[GenerateSerializer, Immutable, Alias("kv.AccessKey")]
public sealed record AccessKey(
    [property: Id(0)] string Id,
    [property: Id(1)] string Name,
    [property: Id(2)] string Hash,
    [property: Id(3)] DateTimeOffset MadeAt,
    [property: Id(4)] DateTimeOffset? ExpiresAt,
    [property: Id(5)] ImmutableArray<AccessGrant> Grants,
    [property: Id(6)] DateTimeOffset? WithdrawnAt = null)
{
    /// <summary>What the key from the nodes' settings is called.</summary>
    internal const string ConfiguredName = "configured";

    /// <summary>Null if it has none of its own.</summary>
    [Id(7), JsonInclude, JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal KeyLimits? Limits { get; init; }

    /// <summary>That of the <see cref="SigningKey"/> of its text; null if it was made below level 3, and where it is shown.</summary>
    [Id(8), JsonInclude, JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal string? Fingerprint { get; init; }

    /// <summary>True if it was withdrawn only because no member had it configured any more. It returns when one has.</summary>
    [Id(9), JsonInclude, JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool IsRetired { get; init; }

    /// <summary>True if it came from a node's settings.</summary>
    internal bool IsConfigured => Name == ConfiguredName && MadeAt == DateTimeOffset.UnixEpoch;

    internal bool IsLastingAdministrator() => WithdrawnAt is null && ExpiresAt is null && Allows(AccessNeed.AdministerCluster, null);

    internal AccessKey Withdrawn(DateTimeOffset now) => this with { Hash = "", Grants = [], WithdrawnAt = now, Fingerprint = null };

    /// <summary>Whether it is taken at a time.</summary>
    public bool IsInForce(DateTimeOffset now) => WithdrawnAt is null && !(ExpiresAt <= now);

    /// <summary>What it may do with a bucket.</summary>
    public AccessRights RightsOn(string bucket)
    {
        var rights = AccessRights.None;
        foreach (var grant in Grants)
            if (grant.Covers(bucket)) rights |= grant.Rights;
        return rights;
    }

    /// <summary>Whether it has what is needed.</summary>
    /// <param name="need">What is needed.</param>
    /// <param name="bucket">The bucket that it is about; null: none.</param>
    public bool Allows(AccessNeed need, string? bucket)
    {
        if (need is AccessNeed.Nothing or AccessNeed.Key) return true;
        if (need == AccessNeed.AdministerCluster) return HasOnCluster(AccessRights.Administer);
        if (need == AccessNeed.Monitor) return HasOnCluster(AccessRights.Monitor) || HasOnCluster(AccessRights.Administer);
        var rights = bucket is null ? AccessRights.None : RightsOn(bucket);
        return rights.HasFlag(RightsFor(need)) && rights != AccessRights.None;
    }

    /// <summary>The rights on a bucket that a need asks for; none if any right will do.</summary>
    internal static AccessRights RightsFor(AccessNeed need) => need switch
    {
        AccessNeed.Nothing or AccessNeed.Key or AccessNeed.Bucket => AccessRights.None,
        AccessNeed.Read => AccessRights.Read,
        AccessNeed.Write => AccessRights.Write,
        AccessNeed.Delete => AccessRights.Delete,
        AccessNeed.List => AccessRights.List,
        AccessNeed.ReadAndWrite => AccessRights.Read | AccessRights.Write,
        AccessNeed.ReadAndList => AccessRights.Read | AccessRights.List,
        AccessNeed.AdministerBucket => AccessRights.Administer,
        AccessNeed.AdministerAndDelete => AccessRights.Administer | AccessRights.Delete,
        _ => throw new ArgumentOutOfRangeException(nameof(need), need, "This need is not known."),
    };

    /// <summary>Whether a grant names this very right on the cluster.</summary>
    internal bool HasOnCluster(AccessRights right) => Grants.Any(grant => grant.Buckets is null && grant.Rights.HasFlag(right));
}

/// <summary>Some rights of a key.</summary>
/// <param name="Buckets">A bucket's name, or what the names of several begin with and a <c>*</c>; null: the rights are on the
/// cluster.</param>
/// <param name="Rights">The rights; the cluster has only <see cref="AccessRights.Administer"/> and
/// <see cref="AccessRights.Monitor"/>.</param>
[GenerateSerializer, Immutable, Alias("kv.AccessGrant")]
public sealed record AccessGrant([property: Id(0)] string? Buckets, [property: Id(1)] AccessRights Rights)
{
    /// <summary>Stands for all buckets.</summary>
    public const string AllBuckets = "*";

    private const int MaxGrants = 32;
    private const int MaxLength = 64;
    private const AccessRights OnCluster = AccessRights.Administer | AccessRights.Monitor;
    private const AccessRights All = AccessRights.Read | AccessRights.Write | AccessRights.Delete | AccessRights.List | OnCluster;

    private static readonly SearchValues<char> Characters =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-");

    /// <summary>Whether the rights are on this bucket.</summary>
    public bool Covers(string bucket) => Buckets is { } names
        && (names.EndsWith('*') ? bucket.AsSpan().StartsWith(names.AsSpan()[..^1], StringComparison.Ordinal) : bucket == names);

    /// <summary>Why such a key cannot be made; null when it can.</summary>
    public static string? Check(ImmutableArray<AccessGrant> grants)
    {
        if (grants.IsDefaultOrEmpty) return "The key has no rights: grant it some.";
        if (grants.Length > MaxGrants) return $"A key has at most {MaxGrants} grants; these are {grants.Length}.";
        foreach (var grant in grants)
        {
            if (grant.Rights == AccessRights.None || (grant.Rights & ~All) != 0)
                return "A grant must have rights: read, write, delete, list, administer or monitor.";
            if (grant.Buckets is null && (grant.Rights & ~OnCluster) != 0)
                return "Without buckets the only rights are administer and monitor: name buckets, or * for all of them.";
            if (grant.Buckets is not null && grant.Rights.HasFlag(AccessRights.Monitor))
                return "The right to monitor is on the whole cluster: leave out buckets.";
            if (grant.Buckets is { } names && !IsName(names))
                return "buckets must be a bucket's name, or what names begin with and a *, such as orders-*.";
        }

        return null;
    }

    private static bool IsName(string names) => names.Length is > 0 and <= MaxLength
        && !names.AsSpan(0, names.EndsWith('*') ? names.Length - 1 : names.Length).ContainsAnyExcept(Characters);
}

/// <summary>
/// The text of an access key: a beginning that secret scanners find, the key's id, by which it is looked up, and the secret. A key that an
/// operator has thought out may have any other form.
/// </summary>
internal static class AccessKeyText
{
    /// <summary>What every text begins with that <see cref="Create"/> makes.</summary>
    public const string Prefix = "orleanskv_";

    /// <summary>The fewest characters of a key, in hexadecimal digits 128 bits.</summary>
    public const int MinLength = 32;

    /// <summary>The most characters of a key.</summary>
    public const int MaxLength = 256;

    private const int IdLength = 12;

    /// <summary>160 bits.</summary>
    private const int SecretLength = 40;

    /// <summary>Makes a new one.</summary>
    public static string Create() => $"{Prefix}{Random(IdLength)}_{Random(SecretLength)}";

    /// <summary>
    /// Whether a text can be a key: <see cref="MinLength"/> to <see cref="MaxLength"/> printable ASCII characters without spaces.
    /// </summary>
    public static bool IsKey(string text) =>
        text.Length is >= MinLength and <= MaxLength && !text.AsSpan().ContainsAnyExceptInRange('!', '~');

    /// <summary>The id of the key with this text.</summary>
    public static string IdOf(string text) =>
        text.Length == Prefix.Length + IdLength + 1 + SecretLength && text.StartsWith(Prefix, StringComparison.Ordinal)
            ? text.Substring(Prefix.Length, IdLength)
            : HashOf(text)[..IdLength];

    /// <summary>
    /// The SHA-256 of the text, in hexadecimal digits. A slow hash with a salt protects what people think out, which can be guessed. The
    /// secret is random, and nobody tries 128 bits; and no two keys have the same text, because the id is in it.
    /// </summary>
    public static string HashOf(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    /// <summary>Compares two hashes in a time that does not tell where they differ.</summary>
    public static bool AreEqual(string hash, string other) =>
        CryptographicOperations.FixedTimeEquals(Encoding.ASCII.GetBytes(hash), Encoding.ASCII.GetBytes(other));

    private static string Random(int length) => RandomNumberGenerator.GetHexString(length, lowercase: true);
}

/// <summary>What an access key may send and get in a second, at each door. Null: no limit. The names are stored.</summary>
[GenerateSerializer, Immutable, Alias("kv.KeyLimits")]
internal sealed record KeyLimits([property: Id(0)] int? RequestsPerSecond = null, [property: Id(1)] long? BytesPerSecond = null)
{
    /// <summary>As with the setting for all clients.</summary>
    public const int LeastBytes = 1_024;

    /// <summary>Why they cannot be used; null if they can.</summary>
    public string? Check() => RequestsPerSecond < 1 ? "requestsPerSecond must be at least 1, or null for no limit."
        : BytesPerSecond < LeastBytes ? $"bytesPerSecond must be at least {LeastBytes}, or null for no limit."
        : null;
}
