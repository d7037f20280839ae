using OrleansKv.Access;
using OrleansKv.Replication;
using OrleansKv.Security;

namespace OrleansKv.Services.Replication;

/// <summary>What a link must satisfy. No message repeats a URL that may hold a secret.</summary>
internal static partial class LinkRules
{
    public const int MaxLinks = CatalogRules.MaxLinks;
    public const int MaxBuckets = 64;
    public const int MaxUrls = 16;
    public const int MaxUrlLength = 256;

    public static RequestError NotFound { get; } = new(KvErrorCode.LinkNotFound, "There is no link of this name.");

    public static RequestError Refused(string reason) => new(KvErrorCode.LinkRefused, reason);

    public static bool IsName(string? name) => RequestRules.CheckBucket(name) is null && char.IsAsciiLetterOrDigit(name![0]);

    /// <summary>Why the link cannot be used; null if it can.</summary>
    public static string? Check(string name, LinkTarget target, ImmutableArray<string> buckets)
    {
        if (!IsName(name)) return "A link's name has 1 to 64 of the characters A-Z a-z 0-9 . _ - and begins with a letter or digit.";
        if (buckets.Length is 0 or > MaxBuckets) return $"A link has 1 to {MaxBuckets} buckets; this one has {buckets.Length}.";
        if (target.Urls.Length is 0 or > MaxUrls) return $"A link has 1 to {MaxUrls} URLs; this one has {target.Urls.Length}.";
        if (target.Key is { } key && !AccessKeyText.IsKey(key.Text))
            return $"The target's access key must have {AccessKeyText.MinLength} to {AccessKeyText.MaxLength} characters without spaces.";
        if (target.Authority is { } pem && !AuthorityFile.HasAuthority(pem))
            return "The target's authority must be the certificate of a root or intermediate authority in PEM.";
        return buckets.Select(static bucket => RequestRules.CheckBucket(bucket)?.Detail)
            .Concat(target.Urls.Select(url => CheckUrl(url, target.AllowsHttp))).FirstOrDefault(static reason => reason is not null);
    }

    private static string? CheckUrl(string text, bool allowsHttp)
    {
        if (text.Length > MaxUrlLength || text.Any(static c => char.IsControl(c) || c == ' ')
            || !Uri.TryCreate(text, UriKind.Absolute, out var url)
            || url is not { Scheme: "http" or "https", Query: "", Fragment: "", UserInfo: "" })
            return $"A target must be a URL such as https://kv.example.com, of up to {MaxUrlLength} characters, without user or query.";
        return url.Scheme == "https" || url.IsLoopback || allowsHttp
            ? null
            : $"{text} would get the data and the access key unencrypted. Use https, or allow this with --allow-http (allowHttp).";
    }
}
