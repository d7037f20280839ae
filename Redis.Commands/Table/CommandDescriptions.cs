using System.Text;
using OrleansKv.Redis.Commands.Text;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Table;

/// <summary>COMMAND and its subcommands. Refused commands are left out, so that a client can find out what runs.</summary>
internal static class CommandDescriptions
{
    // In the order in which Redis lists them.
    private static readonly string[] Categories =
    [
        "@keyspace", "@read", "@write", "@set", "@sortedset", "@list", "@hash", "@string", "@bitmap", "@pubsub", "@admin", "@fast", "@slow",
        "@dangerous", "@connection", "@transaction", "@scripting",
    ];

    private static readonly CommandSpec[] Rows = [.. CommandTable.Groups.SelectMany(group => group.Rows)];
    private static readonly CommandSpec[] TopRows = [.. Rows.Where(row => !row.Name.Contains('|'))];

    private static readonly Dictionary<CommandSpec, (Reply Info, Reply Docs)> Descriptions =
        Rows.ToDictionary(row => row, row => (Info(row), Docs(row)));

    public static Reply Answer(byte[][] command)
    {
        var args = command.Length > 2 ? command[2..] : [];
        var named = args.Length == 0 ? TopRows : args.Select(name => CommandTable.Named(name) is { Refusal: null } row ? row : null);
        return CommandTable.RowOf(command)!.Name switch
        {
            "command|count" => Reply.Integer(TopRows.Length),
            "command|help" => CommandTable.Help("command"),
            "command|list" => List(args),
            "command|getkeys" => Keys(args, (key, _) => Reply.Bulk(key)),
            "command|getkeysandflags" => Keys(args, (key, flags) => Reply.Array(Reply.Bulk(key), Words(flags))),
            _ when args.Length > 1024 => Reply.Error("ERR at most 1024 commands can be described at once"),
            "command|docs" => ByName(named.OfType<CommandSpec>(), row => Descriptions[row].Docs),
            _ => Reply.Array(named.Select(row => row is null ? Reply.Null : Descriptions[row].Info)),
        };
    }

    private static Reply List(byte[][] args)
    {
        Func<CommandSpec, bool> isListed = _ => true;
        if (args.Length > 0)
        {
            if (args.Length != 3 || !Is(args[0], "FILTERBY")) return SyntaxError().Reply;
            var filter = Array.ConvertAll(args[2], letter => char.IsAsciiLetterUpper((char)letter) ? (byte)(letter | 0x20) : letter);
            if (filter.Length > 1024) return Reply.Error("ERR the filter is longer than 1024 bytes");
            if (Is(args[1], "MODULE")) isListed = _ => false;
            else if (Is(args[1], "ACLCAT")) isListed = row => CategoriesOf(row).Contains("@" + Echo(filter));
            else if (Is(args[1], "PATTERN")) isListed = row => Glob.Matches(filter, Encoding.ASCII.GetBytes(row.Name));
            else return SyntaxError().Reply;
        }
        return Reply.Array(Rows.Where(isListed).Select(row => Reply.Bulk(row.Name)));
    }

    private static Reply Keys(byte[][] command, Func<byte[], string[], Reply> describe)
    {
        if (CommandTable.RowOf(command) is not { Refusal: null } row) return Reply.Error("ERR Invalid command specified");
        if (row.KeySpecs.All(spec => spec.Flags.Contains("not_key"))) return Reply.Error("ERR The command has no key arguments");
        if (!row.Accepts(command.Length)) return Reply.Error("ERR Invalid number of arguments specified for command");
        if (!row.KeySpecs.All(spec => spec.Fits(command)))
            return row.IsScript ? Reply.Array() : Reply.Error("ERR Invalid arguments specified for command");
        string[] variable = row.Needs(command) switch
        {
            CommandNeeds.Read => ["RO", "access"],
            CommandNeeds.Write => ["OW", "update"],
            _ => ["RW", "access", "update"],
        };
        return Reply.Array(row.KeySpecs.SelectMany(
            spec => spec.KeysOf(command), (spec, key) => describe(key, spec.Flags.Contains("variable_flags") ? variable : spec.Flags)));
    }

    private static IEnumerable<string> CategoriesOf(CommandSpec row) => Categories.Where(category => category switch
    {
        _ when row.Traits.Contains(category) => true,
        "@read" => row.Flags.Contains("readonly") && !row.IsScript,
        "@slow" => !row.Flags.Contains("fast"),
        "@dangerous" => row.Flags.Contains("admin"),
        _ => row.Flags.Contains(category[1..]),
    });

    private static Reply Info(CommandSpec row)
    {
        var ranges = Array.FindAll(row.KeySpecs, spec => spec is { Index: > 0, IsCounted: false });
        var (first, last, step) = ranges is [.., var end] ? (ranges[0].Index, end.Last < 0 ? -1 : end.Index + end.Last, end.Step) : default;
        var subcommands = CommandTable.SubcommandsOf(row.Name).Select(Info).ToArray();
        return Reply.Array(
            Reply.Bulk(row.Name), Reply.Integer(row.Arity), Words(row.Flags),
            Reply.Integer(first), Reply.Integer(last), Reply.Integer(step), Words(CategoriesOf(row)),
            Reply.Set(row.Traits.Where(trait => trait[0] == '+').Select(tip => Reply.Bulk(tip[1..]))),
            Reply.Set(row.KeySpecs.Select(Info)), subcommands.Length == 0 ? Reply.Set() : Reply.Array(subcommands));
    }

    private static Reply Info(KeySpec spec) => Fields(
        ("flags", Words(spec.Flags)),
        ("begin_search", spec.Index == 0 ? Search("unknown") : Search("index", ("index", spec.Index))),
        ("find_keys", spec.Index == 0 ? Search("unknown")
            : spec.IsCounted ? Search("keynum", ("keynumidx", 0), ("firstkey", 1), ("keystep", 1))
            : Search("range", ("lastkey", spec.Last), ("keystep", spec.Step), ("limit", 0))));

    private static Reply Search(string type, params (string Name, int Value)[] spec) =>
        Fields(("type", Reply.Bulk(type)), ("spec", Fields(spec.Select(field => (field.Name, (Reply?)Reply.Integer(field.Value))))));

    private static Reply Docs(CommandSpec row) => Fields(
        ("summary", Reply.Bulk(row.Kind switch
        {
            CommandKind.OneKey or CommandKind.EachKey => row.HasOneKeyPlace ? "Atomic on its key" : "Atomic across its keys",
            _ when row.IsScript => "Atomic across the keys that the script uses",
            _ => "Run by the node that has the connection",
        })),
        ("group", Reply.Bulk(CommandTable.Groups.First(group => group.Rows.Contains(row)).Name)),
        ("arguments", Docs(Parameter.Parse(row.Syntax))),
        ("subcommands", CommandTable.SubcommandsOf(row.Name).Any() ? ByName(CommandTable.SubcommandsOf(row.Name), Docs) : null));

    private static Reply? Docs(Parameter[] parameters) => parameters.Length == 0 ? null : Reply.Array(parameters.Select(parameter => Fields(
        ("name", Reply.Bulk(parameter.Name)),
        ("type", Reply.Bulk(parameter.Type)),
        ("token", parameter.Token is { } token ? Reply.Bulk(token) : null),
        ("flags", (parameter.IsOptional, parameter.IsRepeated) switch
        {
            (true, true) => Words("optional", "multiple"),
            (true, false) => Words("optional"),
            (false, true) => Words("multiple"),
            _ => null,
        }),
        ("arguments", Docs(parameter.Parts)))));

    private static Reply ByName(IEnumerable<CommandSpec> rows, Func<CommandSpec, Reply?> describe) =>
        Fields(rows.Select(row => (row.Name, describe(row))));

    private static Reply Words(params IEnumerable<string> words) => Reply.Set(words.Select(Reply.Simple));

    private static Reply Fields(params IEnumerable<(string Name, Reply? Value)> fields) =>
        Reply.Map(fields.SelectMany(IEnumerable<Reply> (field) => field.Value is null ? [] : [Reply.Bulk(field.Name), field.Value]));
}
