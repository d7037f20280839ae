using System.Text.RegularExpressions;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>
/// Checks the command line of a node or of a front door without a node. .NET drops an argument that is not a setting. For a name without
/// a value, it takes whatever comes next.
/// </summary>
internal static partial class ProgramArguments
{
    /// <summary>
    /// Refuses a command line that would lose a setting. Any other odd argument gets only a warning, so that scripts with one keep working.
    /// Messages give the position of such an argument and not its text, which may be a part of a secret.
    /// </summary>
    /// <exception cref="ArgumentException">A setting would be lost.</exception>
    public static void Check(string[] args, TextWriter warnings)
    {
        for (var i = 0; i < args.Length; i++)
        {
            var argument = args[i];
            var isOption = HasTwoDashes(argument) || argument.StartsWith('/');
            var hasOwnValue = argument.Contains('=');
            if (argument.Length == 0 || (hasOwnValue && (isOption || argument[0] != '-'))) continue;
            if (isOption && i + 1 < args.Length)
            {
                CheckValue(args, i, warnings);
                i++;
                continue;
            }

            if (isOption && NamesSetting(argument)) throw NoValue(argument);
            if (hasOwnValue || NamesSetting(argument)) throw new ArgumentException($"Argument {i + 1} needs two dashes: --NAME=VALUE.");
            warnings.WriteLine($"Argument {i + 1} is not a setting, and is ignored. Write --NAME=VALUE, and quote spaces.");
        }
    }

    /// <summary>Checks the argument that follows the name at <paramref name="index"/>.</summary>
    private static void CheckValue(string[] args, int index, TextWriter warnings)
    {
        var (name, value) = (args[index], args[index + 1]);
        if (NamesSetting(value) && (HasTwoDashes(value) || value.Contains('=')))
        {
            if (NamesSetting(name)) throw NoValue(name);
            throw new ArgumentException($"Argument {index + 1} has no value, and would take argument {index + 2} as its value.");
        }

        if (HasTwoDashes(value))
            warnings.WriteLine($"Argument {index + 2} begins with two dashes, but is the value of argument {index + 1}.");
    }

    private static ArgumentException NoValue(string name) => new($"{name} has no value. Write {name}=VALUE.");

    private static bool HasTwoDashes(string argument) => argument.StartsWith("--", StringComparison.Ordinal);

    private static bool NamesSetting(string argument) => SettingName().IsMatch(argument);

    /// <summary>The sections that the programs read, and the host's settings for addresses and for settings files.</summary>
    [GeneratedRegex(@"^[-/]*((Kv|Logging|Kestrel):|(urls|https?_ports|contentRoot|environment)(=|\z))", RegexOptions.IgnoreCase)]
    private static partial Regex SettingName();
}
