namespace OrleansKv.Silo;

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
