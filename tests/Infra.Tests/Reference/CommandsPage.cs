using System.Collections;
using System.CommandLine;
using System.Globalization;

namespace OrleansKv.Infra.Reference;

/// <summary>Generates commands.md from the tool's command line.</summary>
internal static class CommandsPage
{
    private static readonly string[] Header = ["argument or option", "default", "meaning"];

    /// <summary>Described once. Their defaults come from the environment, so they are not evaluated.</summary>
    private static readonly string[] Connection = ["--url", "--ca", "--key-file", "--proxy"];

    /// <summary>Descriptions name the program as it was called, which depends on who runs the tests.</summary>
    private static readonly string TypedName = (string)Product.TypeNamed("TypedCommand").GetProperty("Name")!.GetValue(null)!;

    private static readonly (string Title, string[] Commands)[] Sections =
    [
        ("Run a cluster", ["up", "serve", "cluster", "node", "kubernetes"]),
        ("Read and write", ["get", "put", "delete", "touch", "increment", "add", "remove", "update", "txn", "lock", "ls", "watch"]),
        ("Manage buckets", ["bucket", "empty", "drop", "delete-prefix", "deletions"]),
        ("Copy data", ["export", "import", "backup", "restore", "replicate", "migrate-grain-state"]),
        ("Operate", ["status", "health", "hot", "pace", "scrub", "store", "recover", "drill"]),
        ("Security", ["keys", "certs"]),
    ];

    public static Page Generate()
    {
        var root = (Command)Product.TypeNamed("ToolCommandLine").GetMethod("Create")!.Invoke(null, [TextWriter.Null, TextWriter.Null])!;
        var commands = Visible(root.Subcommands).ToDictionary(static command => command.Name);
        var page = new Page("Commands");
        page.Add("""
            These are the commands of the tool `kv`. Each takes `--help`, and `kv --version` shows the version. Brackets mark what is
            optional; the tables show which options take a value. After `--`, no word is an option.
            """);
        page.Add("## Connection options", "Commands with `[CONNECTION]` take these.");
        page.AddTable(Header, ConnectionOf(commands["get"]).Select(static option => new[] { $"`{Usage(option)}`", "", Meaning(option) }));
        string[] others = [.. commands.Keys.Except(Sections.SelectMany(static section => section.Commands))];
        foreach (var (title, names) in Sections.Append(("Other commands", others)))
        {
            page.Add($"## {title}");
            var shared = names.SelectMany(name => RowsOf(commands[name])).CountBy(static row => row)
                .Where(static row => row.Value > 2).Select(static row => row.Key).ToList();
            if (shared.Count > 0) page.Add("Several of these commands share:");
            page.AddTable(Header, shared.Select(static row => new[] { $"`{row.Name}`", row.Default, row.Meaning }));
            foreach (var name in names) Add(page, commands[name], shared);
        }

        return page;
    }

    private static void Add(Page page, Command command, List<Row> shared)
    {
        page.Add($"### kv {command.Name}", $"`kv {Usage(command)}`", Meaning(command));
        var actions = Visible(command.Subcommands).ToList();
        Assert.All(actions, static action => Assert.Empty(action.Subcommands));
        page.AddTable(["action", "meaning"], actions.Select(static action => new[] { $"`{Usage(action)}`", Meaning(action) }));

        // Actions share most rows. A row names its actions only where the same name has several meanings.
        var rows = actions.Prepend(command).SelectMany(RowsOf, static (owner, row) => (owner.Name, Row: row))
            .Where(entry => !shared.Contains(entry.Row)).GroupBy(static entry => entry.Row, static entry => entry.Name).ToList();
        page.AddTable(Header, rows.Select(row => new[]
        {
            $"`{row.Key.Name}`{(rows.Count(other => other.Key.Name == row.Key.Name) > 1 ? $" ({string.Join(", ", row)})" : "")}",
            row.Key.Default,
            row.Key.Meaning,
        }));
    }

    private static IEnumerable<Row> RowsOf(Command command)
    {
        foreach (var argument in Visible(command.Arguments))
        {
            var value = argument.HasDefaultValue ? Show(argument.GetDefaultValue()) : "";
            yield return new(argument.Name.ToUpperInvariant(), value, Meaning(argument));
        }

        foreach (var option in OptionsOf(command))
        {
            var value = option.HasDefaultValue ? Show(option.GetDefaultValue()) : "";
            yield return new(Usage(option), option.Required ? "required" : value, Meaning(option));
        }
    }

    private static string Usage(Command command)
    {
        List<string> words = [command.Name, .. Visible(command.Arguments).Select(Usage)];
        if (command.Subcommands.Count > 0) words.Add("ACTION");
        words.AddRange(OptionsOf(command).Select(static option => option.Required ? Usage(option) : $"[{option.Name}]"));
        if (ConnectionOf(command).Count > 0) words.Add("[CONNECTION]");
        return string.Join(' ', words);
    }

    private static string Usage(Argument argument)
    {
        var name = argument.Name.ToUpperInvariant() + (argument.Arity.MaximumNumberOfValues > 1 ? "..." : "");
        return argument.Arity.MinimumNumberOfValues == 0 || argument.HasDefaultValue ? $"[{name}]" : name;
    }

    private static string Usage(Option option)
    {
        var names = string.Join(", ", option.Aliases.Order(StringComparer.Ordinal).Prepend(option.Name));
        var type = Nullable.GetUnderlyingType(option.ValueType) ?? option.ValueType;
        if (type == typeof(bool)) return names;
        var value = type.IsEnum ? string.Join('|', Enum.GetNames(type)).ToLowerInvariant()
            : type == typeof(DirectoryInfo) ? "DIR" : type == typeof(FileInfo) ? "FILE" : type.IsPrimitive ? "N" : "VALUE";
        return $"{names} {option.HelpName ?? value}{(option.AllowMultipleArgumentsPerToken ? "..." : "")}";
    }

    private static string Show(object? value) => value switch
    {
        null or false => "",
        Enum => $"`{value}`".ToLowerInvariant(),
        ICollection items => string.Join(' ', items.Cast<object>().Select(Show)),
        _ => string.Create(CultureInfo.InvariantCulture, $"`{value}`"),
    };

    private static string Meaning(Symbol symbol) => symbol.Description?.Replace($"{TypedName} ", "kv ")
        ?? throw new InvalidOperationException($"'{symbol.Name}' of '{symbol.Parents.First().Name}' needs a description.");

    private static IEnumerable<Option> OptionsOf(Command command) => Visible(command.Options).Except(ConnectionOf(command));

    private static List<Option> ConnectionOf(Command command) =>
        command.Options.Where(static option => Connection.Contains(option.Name)).ToList() is { Count: 4 } all ? all : [];

    private static IEnumerable<T> Visible<T>(IEnumerable<T> symbols) where T : Symbol => symbols.Where(static symbol => !symbol.Hidden);

    private sealed record Row(string Name, string Default, string Meaning);
}
