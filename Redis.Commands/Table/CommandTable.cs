using System.Text;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Table;

/// <summary>Every command of Redis 7.0. Dispatch, rights, COMMAND and the manual's list all come from these rows.</summary>
internal static class CommandTable
{
    /// <summary>The release whose commands and replies these are. Clients choose their commands by it.</summary>
    public const string RedisVersion = "7.0.15";

    public const int MaxChannelBytes = 1_024;

    private const int LongestName = 40;

    public static readonly Reply CrossSlot = Reply.Error("CROSSSLOT Keys in request don't hash to the same slot");

    /// <summary>The commands that run, by Redis' groups.</summary>
    public static readonly (string Name, CommandSpec[] Rows)[] Groups = [.. KeyRows.Groups, .. ServerRows.Groups];

    public static readonly CommandSpec[] All = [.. Groups.SelectMany(group => group.Rows), .. RefusedRows.All];

    private static readonly Dictionary<string, CommandSpec>.AlternateLookup<ReadOnlySpan<char>> ByName =
        All.ToDictionary(row => row.Name, StringComparer.OrdinalIgnoreCase).GetAlternateLookup<ReadOnlySpan<char>>();

    private static readonly ILookup<string, CommandSpec> Subcommands =
        All.Where(row => row.Name.Contains('|')).ToLookup(row => row.Name.Split('|')[0]);

    /// <summary>The row of a command that can run. Otherwise null, and the error to answer with.</summary>
    public static CommandSpec? Find(byte[][] command, out Reply? error)
    {
        var row = RowOf(command);
        error = row switch
        {
            null => Reply.Error(Encoding.Latin1.GetBytes(Unknown(command))),
            { Refusal: { } reason } => Reply.Error($"ERR '{row.Name}' is not supported: {reason}"),
            _ when !row.Accepts(command.Length) => ArityError(row.Name).Reply,
            _ => null,
        };
        return error is null ? row : null;
    }

    /// <summary>Answers COMMAND, or a subcommand of it that <see cref="Find"/> has accepted.</summary>
    public static Reply Describe(byte[][] command) => CommandDescriptions.Answer(command);

    /// <summary>Answers HELP for a command with subcommands, such as "client".</summary>
    public static Reply Help(string name) => Reply.Array(SubcommandsOf(name)
        .Select(row => $"{row.Name[(name.Length + 1)..].ToUpperInvariant()} {row.Syntax}".TrimEnd())
        .Prepend($"{name.ToUpperInvariant()} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:").Select(Reply.Simple));

    public static IEnumerable<CommandSpec> SubcommandsOf(string name) => Subcommands[name].Where(row => row.Refusal is null);

    public static CommandSpec? Named(ReadOnlySpan<byte> name)
    {
        if (name.Length > LongestName) return null;
        Span<char> text = stackalloc char[LongestName];
        return ByName.TryGetValue(text[..Encoding.Latin1.GetChars(name, text)], out var row) ? row : null;
    }

    /// <summary>The row of the command or its subcommand, whatever the other arguments are.</summary>
    public static CommandSpec? RowOf(ReadOnlySpan<byte[]> command)
    {
        if (command.IsEmpty || Named(command[0]) is not { } row || row.Name.Contains('|')) return null;
        if (row.Run is not null || command.Length == 1 || !Subcommands.Contains(row.Name)) return row;
        return command[1].Length > LongestName ? null : Named([.. command[0], (byte)'|', .. command[1]]);
    }

    private static string Unknown(byte[][] command)
    {
        var name = command.Length == 0 ? "" : Echo(command[0]);
        if (command.Length > 1 && RowOf(command.AsSpan(0, 1)) is not null)
            return $"ERR unknown subcommand '{Echo(command[1])}'. Try {name.ToUpperInvariant()} HELP.";
        if (RefusedRows.ModulePrefixes.Any(prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)))
            return $"ERR '{name}' is not supported: {RefusedRows.Modules}";
        var arguments = "";
        for (var i = 1; i < command.Length && arguments.Length < 128; i++) arguments += $"'{Echo(command[i], 128 - arguments.Length)}' ";
        return $"ERR unknown command '{name}', with args beginning with: {arguments}";
    }
}
