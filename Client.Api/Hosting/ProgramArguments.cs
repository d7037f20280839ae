using System.Text.RegularExpressions;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>
/// Checks the command line of a node or of a front door without a node. .NET drops an argument that is not a setting. For a name without
/// a value, it takes whatever comes next. No message here shows a value or a stray argument, because either may be a secret.
/// </summary>
internal static partial class ProgramArguments
{
    /// <summary>The sections that the programs read.</summary>
    private const string Sections = "(Kv|Logging|Kestrel)";

    /// <summary>The web host's settings for addresses and for settings files. They stand in no section.</summary>
    private const string HostNames = "(urls|https?_ports|AllowedHosts|contentRoot|environment)";

    /// <summary>Refuses mistakes that plainly lose a setting. A stray argument gets only a warning, so scripts keep working.</summary>
    /// <exception cref="ArgumentException">A setting would be lost.</exception>
    public static void Check(string[] args, TextWriter warnings)
    {
        for (var i = 0; i < args.Length; i++)
        {
            var (argument, next) = (args[i], args.ElementAtOrDefault(i + 1));
            if (IsMiswritten(argument)) throw new ArgumentException($"Argument {i + 1} is not written as a setting: --Section:Name=VALUE.");
            if (argument.Split('=', 2) is [var name, var value])
            {
                // A space after the equals sign leaves the setting empty. For an access key, that lets everybody in.
                if (value.Length == 0 && InSection().IsMatch(name) && next is [not '-', ..] && !IsSetting(next)) throw NoValue(name);
            }
            else if (next is not null && (argument is ['-', '-', ..] or ['/', ..]))
            {
                CheckValue(argument, next, i + 1, warnings);
                i++;
            }
            else if (InSection().IsMatch(argument))
            {
                throw NoValue(argument);
            }
            else if (argument.Length > 0)
            {
                warnings.WriteLine($"Argument {i + 1} is not a setting, and is ignored. If it belongs to a value, put quotes around both.");
            }
        }
    }

    /// <summary>Checks the argument that follows a name without an equals sign.</summary>
    private static void CheckValue(string name, string value, int position, TextWriter warnings)
    {
        if (IsSetting(value))
        {
            if (InSection().IsMatch(name)) throw NoValue(name);
            throw new ArgumentException($"Argument {position} has no value, and would take argument {position + 1} as its value.");
        }

        if (value is ['-', '-', ..])
            warnings.WriteLine($"Argument {position + 1} begins with two dashes, but is the value of argument {position}.");
    }

    private static ArgumentException NoValue(string argument)
    {
        // Quotes may have joined the name and its value.
        var name = argument.Split()[0];
        return new ArgumentException($"{name} has no value. Write {name}=VALUE, without a space.");
    }

    /// <summary>.NET throws for one dash with an equals sign. It drops or misreads the other wrong forms.</summary>
    private static bool IsMiswritten(string argument) =>
        (argument is ['-', not '-', ..] && argument.Contains('=')) || (InSection().IsMatch(argument) && !WellWritten().IsMatch(argument));

    /// <summary>Whether an argument is a setting, and not a value that only looks like one, such as <c>kv:a</c> or <c>/urls</c>.</summary>
    private static bool IsSetting(string argument) =>
        (InSection().IsMatch(argument) && (argument is ['-' or '/', ..] || argument.Contains('='))) || HostSetting().IsMatch(argument);

    /// <summary>A name in one of the sections, also in a wrong form such as <c>-Kv:a</c> or <c>--Kv__a</c>.</summary>
    [GeneratedRegex($"^[-/]*{Sections}(:|__)", RegexOptions.IgnoreCase)]
    private static partial Regex InSection();

    /// <summary>Two dashes, a slash or an equals sign make it a setting for .NET. No name in the section Kv has a space.</summary>
    [GeneratedRegex($@"^(--|/|(?=[^=]*=))(?!Kv:[^=]*\s){Sections}:", RegexOptions.IgnoreCase)]
    private static partial Regex WellWritten();

    [GeneratedRegex($@"^(--{HostNames}\z|(--|/)?{HostNames}=)", RegexOptions.IgnoreCase)]
    private static partial Regex HostSetting();
}
