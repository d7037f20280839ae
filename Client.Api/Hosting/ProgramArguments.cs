using System.Text.RegularExpressions;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>
/// Checks the command line of a node or of a front door without a node. .NET drops an argument that is not a setting. For a name without
/// a value, it takes whatever comes next. Messages give an argument's position and never its text, which may hold a secret.
/// </summary>
internal static partial class ProgramArguments
{
    /// <summary>Released scripts pass it. It has no effect, and never takes a setting as its value.</summary>
    public const string Verbose = "--verbose";

    /// <summary>The sections that the programs read.</summary>
    private const string Sections = "(Kv|Logging|Kestrel)";

    /// <summary>The usual settings of the web host. They stand in no section.</summary>
    private const string WebHostSettings =
        "(urls|https?_ports|preferHostingUrls|AllowedHosts|contentRoot|environment|shutdownTimeoutSeconds"
        + "|applicationName|webroot|detailedErrors|suppressStatusMessages|startupTimeoutSeconds)";

    /// <summary>Refuses mistakes that plainly lose a setting. What may be harmless gets only a warning, so scripts keep working.</summary>
    /// <returns>The arguments, without an ignored one at their end. That one could take the caller's next argument as its value.</returns>
    /// <exception cref="ArgumentException">A setting would be lost.</exception>
    public static string[] Check(string[] args, TextWriter warnings)
    {
        for (var i = 0; i < args.Length; i++)
        {
            var (argument, next, position) = (args[i], args.ElementAtOrDefault(i + 1), i + 1);
            if (IsMiswritten(argument))
                throw new ArgumentException($"Argument {position} is not written as a setting. Write --Section:Name=VALUE.");
            if (argument.Split('=', 2) is [var name, var value])
            {
                // A space after the equals sign leaves the setting empty. For an access key, that lets everybody in.
                if (value.Length == 0 && InSection().IsMatch(name) && next is [not '-', ..] && !IsSetting(next)) throw NoValue(position);
                CheckName(name, position, warnings);
            }
            else if (argument == Verbose && (next is null || IsSetting(next) || (next is ['-', '-', ..] && MayBeSetting(next))))
            {
                warnings.WriteLine($"Argument {position} is not a setting, and is ignored. For more logs, set Logging:LogLevel:Default.");
                args = [.. args[..i], "", .. args[position..]];
            }
            else if (next is not null && (argument is ['-', '-', ..] or ['/', ..]))
            {
                CheckName(argument, position, warnings);
                CheckValue(next, position, warnings);
                i++;
            }
            else if (argument.Length > 0)
            {
                if (InSection().IsMatch(argument)) throw NoValue(position);
                RefuseNearMiss(argument.Split('=')[0], position);
                warnings.WriteLine($"Argument {position} is not a setting, and is ignored. Write --NAME=VALUE; quote values with spaces.");
                if (next is null) return args[..^1];
            }
        }

        return args;
    }

    /// <summary>Whether an argument's name has several parts or is one of the web host's, unlike that of a mistyped flag.</summary>
    public static bool MayBeSetting(string argument)
    {
        var name = argument.Split('=')[0];
        return name.AsSpan().ContainsAny(":_.") || WebHostSetting().IsMatch(name);
    }

    /// <summary>.NET accepts any name. A mistyped section would go unnoticed, because nothing reads it.</summary>
    private static void CheckName(string name, int position, TextWriter warnings)
    {
        if (InSection().IsMatch(name) || WebHostSetting().IsMatch($"{name}=")) return;
        RefuseNearMiss(name, position);
        warnings.WriteLine($"Argument {position} is not a known setting, and may have no effect. Check its name.");
    }

    /// <summary>Unlike the environment, the command line is meant for this program alone. So a likeness is enough.</summary>
    private static void RefuseNearMiss(string name, int position)
    {
        if (!LikeOurs().IsMatch(name)) return;
        throw new ArgumentException(
            $"Argument {position} is not a setting, but nearly one. Write --Kv:Section:Name=VALUE, such as --Kv:Access:AdminKeyFile=FILE.");
    }

    /// <summary>Checks the argument that follows the name at <paramref name="position"/>.</summary>
    private static void CheckValue(string value, int position, TextWriter warnings)
    {
        if (IsSetting(value)) throw NoValue(position);
        if (value is ['-', '-', ..]) RefuseNearMiss(value.Split('=')[0], position + 1);
        if (value is ['-', '-', ..] or ['=', ..])
            warnings.WriteLine($"Argument {position + 1} is taken as the value of argument {position}. If meant so, write --NAME=VALUE.");
    }

    private static ArgumentException NoValue(int position) =>
        new($"Argument {position} needs a value. Write --NAME=VALUE, with no space around the equals sign.");

    /// <summary>.NET throws for one dash with an equals sign. It drops or misreads the other wrong forms.</summary>
    private static bool IsMiswritten(string argument) =>
        (argument is ['-', not '-', ..] && argument.Contains('='))
        || (InSection().IsMatch(argument) && !WellWritten().IsMatch(argument))
        || SecondSetting().IsMatch(argument);

    /// <summary>Whether an argument is a setting, and not a value that only looks like one, such as <c>kv:a</c> or <c>/urls</c>.</summary>
    private static bool IsSetting(string argument) =>
        (InSection().IsMatch(argument) && (argument is ['-' or '/', ..] || argument.Contains('=')))
        || WebHostSetting().IsMatch(argument);

    /// <summary>A name in one of the sections, also in a wrong form such as <c>-Kv:a</c> or <c>--Kv__a</c>.</summary>
    [GeneratedRegex($"^[-/]*{Sections}(:|__)", RegexOptions.IgnoreCase)]
    private static partial Regex InSection();

    /// <summary>A name with our prefix or a section but no prefix, or one about security, such as <c>--admin-key</c>.</summary>
    [GeneratedRegex(
        @"^[-/]*((Orleans)?.?Kv[\W_]|Redis[\W_])|key|access|admin|auth|pass|secret|token|tls|anyone", RegexOptions.IgnoreCase)]
    private static partial Regex LikeOurs();

    /// <summary>Two dashes, a slash or an equals sign make it a setting for .NET. No name in the section Kv has a space.</summary>
    [GeneratedRegex($@"^(--|/|(?=[^=]*=))(?!Kv:[^=]*\s){Sections}:", RegexOptions.IgnoreCase)]
    private static partial Regex WellWritten();

    /// <summary>
    /// A setting after a space: quotes have made one argument of several. A connection string must not match. So a name has no
    /// semicolon, and a setting of the web host counts only with two dashes.
    /// </summary>
    [GeneratedRegex($@"\s((--|/){Sections}(:|__)|-?{Sections}(:|__)[^\s;=]*=|--{WebHostSettings}[=\s])", RegexOptions.IgnoreCase)]
    private static partial Regex SecondSetting();

    [GeneratedRegex($@"^(--{WebHostSettings}\z|(--|/)?{WebHostSettings}=)", RegexOptions.IgnoreCase)]
    private static partial Regex WebHostSetting();
}
