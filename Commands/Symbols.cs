using OrleansKv.Client.Api.Hosting;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Coordination;
using OrleansKv.Node.Serve;

namespace OrleansKv.Commands;

/// <summary>Builds parts of command lines.</summary>
internal static class Symbols
{
    /// <summary>A command with its arguments and options.</summary>
    public static Command Command(string name, string description, IEnumerable<Symbol> symbols)
    {
        var command = new Command(name, description);
        foreach (var argument in symbols.OfType<Argument>()) command.Add(argument);
        foreach (var option in symbols.OfType<Option>()) command.Add(option);
        return command;
    }

    /// <summary>An argument that may be left out.</summary>
    public static Argument<string?> Optional(string name, string description) =>
        new(name) { Description = description, Arity = ArgumentArity.ZeroOrOne };

    /// <summary>An option whose value the help calls <paramref name="label"/>.</summary>
    public static Option<T> Value<T>(string name, string label, string description) =>
        new(name) { Description = description, HelpName = label };

    /// <summary>An option for a number with a default and bounds.</summary>
    public static Option<int> Number(string name, string description, int value, int least, int most) =>
        new Option<int>(name) { Description = description, DefaultValueFactory = _ => value }
            // The parser itself refuses what is not a number.
            .Refusing(text => int.TryParse(text, out var number) && (number < least || number > most), $"{least} to {most}");

    /// <summary>An option for a time such as 90s. <paramref name="zero"/> is a word that may stand for zero.</summary>
    public static Option<TimeSpan?> Duration(string name, string description, string? zero = null) => new(name)
    {
        Description = description,
        HelpName = "TIME",
        CustomParser = result =>
        {
            if (result.Tokens[0].Value == zero) return TimeSpan.Zero;
            if (TtlText.TryParse(result.Tokens[0].Value, out var time)) return time;
            result.AddError($"{name} must be {(zero is null ? "" : $"{zero}, or ")}{TtlText.Rule}; it is '{result.Tokens[0].Value}'.");
            return null;
        },
    };

    /// <summary>Makes an option refuse some values, and say what it must be.</summary>
    public static Option<T> Refusing<T>(this Option<T> option, Func<string, bool> isWrong, string rule)
    {
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && isWrong(token.Value))
                result.AddError($"{option.Name} must be {rule}; it is {token.Value}.");
        });
        return option;
    }
}

/// <summary>Finds a mistyped option. The parser would take it for a key, a value or a path.</summary>
internal static class UnknownOptions
{
    /// <summary>The refusal of the first one before <c>--</c>; null if there is none. It never repeats an option's value.</summary>
    public static string? Find(ParseResult parsed, string[] args)
    {
        var command = parsed.CommandResult.Command;
        // A shell asks for completions, or the command itself is mistyped.
        if (args is [['[', ..], ..] || (command.Subcommands.Count > 0 && parsed.UnmatchedTokens is [[not '-', ..], ..])) return null;
        var options = OptionsOf(command).ToList();
        // Released scripts pass a node flags that it only warns of. They are older than the short flags.
        var flags = command.Options.Where(static option => !option.Hidden).ToList();
        var refusesOnlyTypos = command.Name == ServeCommand.Name && flags.TrueForAll(flag => parsed.GetResult(flag) is null);
        for (var i = 0; i < args.Length && args[i] != "--"; i++)
        {
            if (args[i] is not ['-', '-', var first, ..] || !char.IsLetterOrDigit(first)) continue;
            var name = args[i].Split(['=', ':'], 2)[0];
            if (options.Find(option => option.Name == name || option.Aliases.Contains(name)) is { } known)
            {
                if (name != args[i] && known.Arity.MaximumNumberOfValues == 0) return $"{name} takes no value.";
                if (name == args[i] && known.Arity.MinimumNumberOfValues > 0) i++;
            }
            else if (command.Name == ServeCommand.Name && ProgramArguments.MayBeSetting(args[i]))
            {
                if (!args[i].Contains('=')) i++;
            }
            else if (command.Name != ServeCommand.Name || args[i] != ProgramArguments.Verbose)
            {
                var word = name.Split(' ')[0];
                if (refusesOnlyTypos && flags.TrueForAll(flag => Distance(word, flag.Name) > 2)) continue;
                var nearest = options.Where(static option => !option.Hidden).Select(static option => option.Name)
                    .MinBy(option => (!option.Contains(word[2..], StringComparison.OrdinalIgnoreCase), Distance(word, option)));
                var takesWords = command is { Arguments.Count: > 0, TreatUnmatchedTokensAsErrors: true };
                // Any argument of a node may hold a secret, and its errors go to a log.
                var which = command.Name == ServeCommand.Name ? $"in argument {i}" : $"'{TerminalText.OneLine(word)}'";
                return $"unknown option {which}. The nearest option is {nearest}."
                    + (takesWords ? " If it is no option, put -- before it." : "");
            }
        }

        return null;
    }

    private static IEnumerable<Option> OptionsOf(Command command) =>
        command.Options.Concat(command.Parents.OfType<Command>().SelectMany(OptionsOf).Where(static option => option.Recursive));

    /// <summary>How many characters must be added or removed to make one word of the other.</summary>
    private static int Distance(string typed, string option)
    {
        var row = Enumerable.Range(0, option.Length + 1).ToArray();
        foreach (var letter in typed.ToLowerInvariant())
        {
            var diagonal = row[0]++;
            for (var i = 1; i < row.Length; i++)
                (diagonal, row[i]) = (row[i], letter == option[i - 1] ? diagonal : 1 + Math.Min(row[i], row[i - 1]));
        }

        return row[^1];
    }
}
