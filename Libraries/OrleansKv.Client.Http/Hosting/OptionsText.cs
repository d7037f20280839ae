using System.Data.Common;
using Microsoft.Extensions.Configuration;

namespace OrleansKv.Client.Hosting;

/// <summary>Reads connection strings and lists of endpoints. Errors repeat no text that could be an access key.</summary>
internal static class OptionsText
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    private static readonly Dictionary<string, Action<KvClientOptions, string>> Keywords = new(StringComparer.OrdinalIgnoreCase)
    {
        ["Endpoint"] = static (options, text) => SetEndpoints(options, [text]),
        ["Endpoints"] = static (options, text) => SetEndpoints(options, [text]),
        ["DiscoverNodes"] = static (options, text) => options.DiscoverNodes = bool.Parse(text),
        ["NodeUrlTemplate"] = static (options, text) => options.NodeUrlTemplate = text,
        ["AccessKey"] = static (options, text) => options.AccessKey = text,
        ["AuthorityFile"] = static (options, text) => options.AuthorityFile = text,
        ["Proxy"] = static (options, text) => options.Proxy = text,
        ["Timeout"] = static (options, text) => options.Timeout = TimeSpan.Parse(text, Invariant),
        ["AttemptTimeout"] = static (options, text) => options.AttemptTimeout = TimeSpan.Parse(text, Invariant),
        ["ConnectTimeout"] = static (options, text) => options.ConnectTimeout = TimeSpan.Parse(text, Invariant),
        ["RetryDelay"] = static (options, text) => options.RetryDelay = TimeSpan.Parse(text, Invariant),
        ["MaxRetryDelay"] = static (options, text) => options.MaxRetryDelay = TimeSpan.Parse(text, Invariant),
        ["RingRefresh"] = static (options, text) => options.RingRefresh = TimeSpan.Parse(text, Invariant),
        ["UnreachableFor"] = static (options, text) => options.UnreachableFor = TimeSpan.Parse(text, Invariant),
        ["MaxRetries"] = static (options, text) => options.MaxRetries = int.Parse(text, Invariant),
        ["BatchConcurrency"] = static (options, text) => options.BatchConcurrency = int.Parse(text, Invariant),
        ["MaxValueBytes"] = static (options, text) => options.MaxValueBytes = int.Parse(text, Invariant),
    };

    public static void ReadConnectionString(KvClientOptions options, string text)
    {
        var pairs = new DbConnectionStringBuilder();
        try
        {
            pairs.ConnectionString = text.Split('=')[0].Contains("://", StringComparison.Ordinal) ? $"Endpoints={text}" : text;
        }
        catch (ArgumentException)
        {
            Refuse("is malformed; it must be a URL, or pairs such as Endpoints=http://kv:8080;AccessKey=...");
            return;
        }

        foreach (string keyword in pairs.Keys)
        {
            if (!Keywords.TryGetValue(keyword, out var set))
            {
                Refuse($"has the unknown keyword {Shown(keyword)}; use {string.Join(", ", Keywords.Keys)}.");
                return;
            }
            try
            {
                set(options, (string)pairs[keyword]);
                var (name, _) = BoundDurations.Of(options).FirstOrDefault(each => Keywords.Comparer.Equals(each.Name, keyword));
                if (name is not null && DurationText.DoubtOf($"{name} in the connection string", (string)pairs[keyword]) is { } doubt)
                    options.Doubts = $"{options.Doubts} {doubt}".TrimStart();
            }
            catch (Exception exception) when (exception is FormatException or OverflowException)
            {
                Refuse($"has a malformed value for '{keyword}'; write numbers as 16, times as 00:00:05 and switches as true or false.");
            }
        }

        void Refuse(string reason) => options.Problem ??= $"KvClientOptions.ConnectionString {reason}";
    }

    public static void ReadEndpoints(KvClientOptions options, IConfigurationSection? section)
    {
        if (section is null) return;
        if (section.Exists()) SetEndpoints(options, string.IsNullOrWhiteSpace(section.Value) ? ItemsOf(section) : [section.Value]);
        options.Bound = (section, options.Endpoints);
    }

    /// <summary>A section can have a value from one source and a list from another. Only the root knows which source is later.</summary>
    public static void PreferLaterSource(KvClientOptions options, IConfigurationRoot root)
    {
        if (options.Bound is not var (section, endpoints) || !ReferenceEquals(endpoints, options.Endpoints)) return;
        var later = root.Providers.Reverse().TakeWhile(source => !source.TryGet(section.Path, out _));
        if (later.Any(source => source.GetChildKeys([], section.Path).Any())) SetEndpoints(options, ItemsOf(section));
    }

    private static IEnumerable<string> ItemsOf(IConfigurationSection list) =>
        list.GetChildren().Select(static item => item.GetChildren().Any() ? "{...}" : item.Value ?? "");

    private static void SetEndpoints(KvClientOptions options, IEnumerable<string> texts)
    {
        const StringSplitOptions Trimmed = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;
        var urls = new List<Uri>();
        foreach (var text in texts.SelectMany(static text => text.Split([',', ';'], Trimmed)))
        {
            if (Uri.TryCreate(text, UriKind.Absolute, out var url) && OptionsCheck.IsEndpoint(url)) urls.Add(url);
            else options.Problem ??= $"KvClientOptions.Endpoints has {Shown(text)}; each must be a URL such as http://kv:8080.";
        }
        options.NeedsAddress = true;
        if (urls.Count > 0) options.Endpoints = [.. urls];
    }

    private static string Shown(string text) => text.Length < 32 && !text.AsSpan().ContainsAny("=@") ? $"'{text}'" : "(not shown)";
}
