using System.Text.RegularExpressions;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>
/// A name outside the section <c>Kv</c> that was meant as one of our settings. The environment also has the variables of other programs,
/// such as <c>NODE_NAME</c>. So a name counts only if it has our prefix, or .NET's separators, or is about access keys.
/// </summary>
/// <param name="Key">The name as it was given, with .NET's separator.</param>
/// <param name="Setting">The setting that was meant; null if that is not clear.</param>
/// <param name="IsCertain">False if another program reads just this name.</param>
internal sealed partial record NearMiss(string Key, string? Setting, bool IsCertain = true)
{
    public const string AccessSection = "Kv:Access:";

    /// <summary>In a name of the section Access. Other names are too short: <c>KV_CLUSTER_IP</c> is no <c>Kv:ClusterId</c>.</summary>
    private const int MostTypos = 2;

    public string Message =>
        $"{Key}{(Key.Contains(':') ? $" ({AsVariable(Key)})" : "")} is not a setting, but nearly one. Remove it, or write "
        + $"{Setting ?? "Kv:Section:Name"}, which is {AsVariable(Setting ?? "Kv:Section:Name")} in the environment.";

    /// <summary>Null for a setting of ours, and for a name that has nothing to do with us.</summary>
    /// <param name="key">The name in the configuration.</param>
    /// <param name="value">Its value.</param>
    /// <param name="settings">The names of all settings.</param>
    /// <param name="isSet">Whether a setting has a value.</param>
    public static NearMiss? Find(string key, string? value, IReadOnlyList<string> settings, Func<string, bool> isSet)
    {
        if (ReadName().IsMatch(key) || ServiceLink().IsMatch(key) || ServiceAddress().IsMatch(value ?? "")) return null;
        var name = ArrayIndex().Replace(key, "");
        var letters = LettersOf(name);
        var own = OwnPrefix().Match(letters) is { Success: true } prefix ? letters[prefix.Length..] : null;
        if (settings.FirstOrDefault(setting => own == LettersOf(RestOf(setting)) || HasWrongPrefix(name, setting)) is { } meant)
        {
            if (!Shared().IsMatch(key)) return new(key, meant);
            return isSet(meant) ? null : new(key, meant, IsCertain: false);
        }

        var access = settings.Where(static setting => setting.StartsWith(AccessSection, StringComparison.Ordinal)).ToList();
        meant = access.Find(setting => letters.EndsWith(LettersOf(RestOf(setting)), StringComparison.Ordinal))
            ?? access.Find(setting => Typos(own ?? letters, LettersOf(RestOf(setting))) <= MostTypos)
            ?? access.Find(setting => LacksSection(name, own, setting[AccessSection.Length..]) && !IsSetEitherWay(setting, isSet));
        return meant is not null || PlainlyOurs().IsMatch(key) ? new(key, meant) : null;
    }

    /// <summary>All is right after the prefix, which is missing or misspelt, or stands inside another section.</summary>
    private static bool HasWrongPrefix(string name, string setting)
    {
        var rest = RestOf(setting);
        if (!$":{name}".EndsWith(rest, StringComparison.OrdinalIgnoreCase)) return false;
        var prefix = LettersOf(name[..Math.Max(0, name.Length - rest.Length)]);
        var hasSection = rest.LastIndexOf(':') > 0;
        return prefix.Contains("KV", StringComparison.Ordinal)
            || (prefix.Length == 0 ? hasSection : prefix == "VK" || Typos(prefix, "KV") == 1);
    }

    /// <summary>As in <c>KV_ADMIN_KEY</c> and <c>AdminKey</c>. Many scripts have an <c>ADMIN_KEY</c> of their own.</summary>
    private static bool LacksSection(string name, string? own, string last) =>
        own == LettersOf(last) || name.Equals(last, StringComparison.OrdinalIgnoreCase);

    /// <summary>A script may keep a key in a variable with such a name, and pass it on to the setting or to its file.</summary>
    private static bool IsSetEitherWay(string setting, Func<string, bool> isSet) => isSet(setting) || isSet($"{setting}File");

    private static string RestOf(string setting) => setting[FrontDoorConfiguration.Section.Length..];

    private static string AsVariable(string name) => name.Replace(":", "__", StringComparison.Ordinal);

    private static string LettersOf(string name) => string.Concat(name.Where(char.IsLetterOrDigit)).ToUpperInvariant();

    /// <summary>How many characters must be added, removed or replaced to make one word of the other.</summary>
    private static int Typos(string typed, string word)
    {
        var row = Enumerable.Range(0, word.Length + 1).ToArray();
        foreach (var letter in typed)
        {
            var diagonal = row[0]++;
            for (var i = 1; i < row.Length; i++)
                (diagonal, row[i]) = (row[i], letter == word[i - 1] ? diagonal : 1 + Math.Min(diagonal, Math.Min(row[i], row[i - 1])));
        }

        return row[^1];
    }

    /// <summary>The web host also reads variables with one of its two prefixes.</summary>
    [GeneratedRegex("^(ASPNETCORE_|DOTNET_)?Kv:", RegexOptions.IgnoreCase)]
    private static partial Regex ReadName();

    /// <summary>Kubernetes and Docker describe each service in such variables, and one may be named kv-redis.</summary>
    [GeneratedRegex("^[A-Z0-9_]+_(SERVICE_(HOST|PORT)|PORT_[0-9]+_(TCP|UDP|SCTP)|ENV)(_|$)")]
    private static partial Regex ServiceLink();

    /// <summary>They also set <c>KV_REDIS_PORT=tcp://10.0.0.1:6379</c>.</summary>
    [GeneratedRegex("^(tcp|udp|sctp)://")]
    private static partial Regex ServiceAddress();

    /// <summary>The variables of our Compose file, and the section in which many .NET applications describe their Redis server.</summary>
    [GeneratedRegex("^(KV_MEMBERS$|KV_REDIS_PORT$|(?i:Redis:))")]
    private static partial Regex Shared();

    [GeneratedRegex("^(ORLEANS)?KV")]
    private static partial Regex OwnPrefix();

    [GeneratedRegex("[:_.][0-9]+$")]
    private static partial Regex ArrayIndex();

    /// <summary>Only we write <c>Kv</c> in mixed case before a separator, or have an administrator under <c>KV_ACCESS</c>.</summary>
    [GeneratedRegex("^(Kv[-_.]|(?i:(Orleans)?_?Kv[-_.:]+Access[-_.:]+Admin))")]
    private static partial Regex PlainlyOurs();
}
