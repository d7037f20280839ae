using OrleansKv.Redis.Commands.Types;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Table;

/// <summary>Who runs a command.</summary>
internal enum CommandKind
{
    /// <summary><see cref="KeyCommands"/> if it stays on one key, and otherwise <see cref="KeySetBatch"/>.</summary>
    OneKey,

    /// <summary>The same, but a transaction can split it into a command for each key's proposer.</summary>
    EachKey,

    /// <summary>The listener.</summary>
    Server,

    /// <summary>Nobody.</summary>
    Refused,
}

/// <summary>What a command's reply discloses, and what the command may do.</summary>
[Flags]
internal enum CommandNeeds
{
    None = 0,
    Read = 1,
    Write = 2,
    Delete = 4,
}

/// <summary>What commands may do to values. Redis refuses those that grow one when it is out of memory.</summary>
[Flags]
internal enum CommandEffect { Reads = 0, Writes = 1, Grows = Writes | 2 }

/// <summary>A row of <see cref="CommandTable"/>.</summary>
internal sealed class CommandSpec
{
    private readonly CommandNeeds _needs;

    /// <param name="name">In lower case. A subcommand is "client|setname".</param>
    /// <param name="arity">The number of arguments with the name; negative for "at least".</param>
    /// <param name="traits">Redis' flags, then the ACL categories that they do not imply, then tips after a plus sign.</param>
    /// <param name="syntax">The arguments, as the manual shows them.</param>
    /// <param name="keys">Each <see cref="KeySpec"/>, separated by commas.</param>
    /// <param name="run">The function of a command on a key.</param>
    public CommandSpec(string name, int arity, string traits, string syntax = "", string? keys = null, KeyCommand? run = null)
    {
        (Name, Arity, Syntax, Run) = (name, arity, syntax, run);
        Traits = traits.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        Flags = Array.FindAll(Traits, trait => trait[0] is not ('@' or '+'));
        KeySpecs = keys is null ? [] : Array.ConvertAll(keys.Split(", "), KeySpec.Parse);
        Kind = run is null ? CommandKind.Server : CommandKind.OneKey;
        IsWrite = Flags.Contains("write");
        IsScript = name.StartsWith("eval", StringComparison.Ordinal);
        HasOneKeyPlace = KeySpecs is [{ Index: > 0, Last: 0, IsCounted: false }] && name != "move";
        _needs = UsualNeeds();
    }

    public string Name { get; }
    public int Arity { get; }
    public string Syntax { get; }
    public string[] Traits { get; }
    public string[] Flags { get; }
    public KeySpec[] KeySpecs { get; }
    public KeyCommand? Run { get; }
    public bool IsWrite { get; }
    public bool IsScript { get; }
    public bool MayWrite => IsWrite || Name is "eval" or "evalsha";
    public bool HasOneKeyPlace { get; }
    public CommandKind Kind { get; init; }

    /// <summary>Why the command is refused.</summary>
    public string? Refusal { get; init; }

    public bool Accepts(int arguments) => Arity < 0 ? arguments >= -Arity : arguments == Arity;

    /// <summary>With repeats. A command on keys that <see cref="CommandTable.Find"/> accepts has at least one.</summary>
    public byte[][] KeysOf(byte[][] command) => HasOneKeyPlace && Run is not null ? [command[KeySpecs[0].Index]] : AllKeysOf(command);

    /// <summary>With repeats, and with the key that MOVE or COPY writes in another database. Without those of SORT's patterns.</summary>
    public ScriptKey[] KeysOf(byte[][] command, int database, int databases, byte[][]? names = null) =>
        TargetDatabase(command, databases) is { } target
            ? [new(database, command[1]), new(target, command[Name == "move" ? 1 : 2])]
            : Array.ConvertAll(names ?? KeysOf(command), name => new ScriptKey(database, name));

    /// <summary>The database that MOVE or COPY names, if it exists. The caller needs the right to write there.</summary>
    public int? TargetDatabase(byte[][] command, int databases)
    {
        var at = Name switch
        {
            "move" => 2,
            "copy" when Array.FindLastIndex(command, static word => Is(word, "DB")) is >= 3 and var option => option + 1,
            _ => command.Length,
        };
        return at < command.Length && TryInteger(command[at], out var index) && index >= 0 && index < databases ? (int)index : null;
    }

    /// <summary>Whether one key's proposer can run the command, also one from before transactions.</summary>
    public bool StaysOnOneKey(byte[][] command, byte[][]? keys = null) => HasOneKeyPlace || Name switch
    {
        "move" => false,
        "copy" when Has(command.AsSpan(3), "DB") => false,
        "sort" or "sort_ro" when SortOptions.KeysOf(command).HasPattern => false,
        _ => AreSame(keys ?? KeysOf(command)),
    };

    /// <summary>In the selected database. See also <see cref="TargetDatabase"/>.</summary>
    public CommandNeeds Needs(byte[][] command) => Name switch
    {
        "set" when !Has(command.AsSpan(3), "GET") => CommandNeeds.Write,
        "zadd" when command.Skip(2).TakeWhile(IsZaddOption).Any(option => Is(option, "INCR")) => _needs | CommandNeeds.Read,
        "getex" when command.Length == 2 => CommandNeeds.Read,
        "bitfield" when !Has(command.AsSpan(2), "SET") && !Has(command.AsSpan(2), "INCRBY") => CommandNeeds.Read,
        "sort" when SortOptions.KeysOf(command).Destination is null => CommandNeeds.Read,
        "sinterstore" when StaysOnOneKey(command) => CommandNeeds.Read | CommandNeeds.Write,
        "expire" or "pexpire" or "expireat" or "pexpireat" when TryInteger(command[2], out var time) && time <= 0 =>
            _needs | CommandNeeds.Delete,
        _ => _needs,
    };

    public CommandEffect EffectOf(CommandNeeds needs) => !IsWrite || needs == CommandNeeds.Read ? CommandEffect.Reads
        : Flags.Contains("denyoom") ? CommandEffect.Grows : CommandEffect.Writes;

    /// <summary>The needs of the command's plain form, or of its widest one where options narrow them.</summary>
    public CommandNeeds UsualNeeds()
    {
        if (Name is "del" or "unlink" or "flushdb" or "flushall") return CommandNeeds.Delete;
        if (Name is "getdel" or "move") return CommandNeeds.Read | CommandNeeds.Delete;
        if (Name is "copy") return CommandNeeds.Read | CommandNeeds.Write;
        if (Traits.Contains("pubsub")) return Name.EndsWith("publish", StringComparison.Ordinal) ? CommandNeeds.Write : CommandNeeds.Read;
        if (!IsWrite) return Flags.Contains("readonly") ? CommandNeeds.Read : CommandNeeds.None;
        var flags = KeySpecs.SelectMany(key => key.Flags).ToArray();
        // A command that stores an empty result deletes its destination.
        var deletes = flags.Contains("delete") || KeySpecs.Length > 1;
        return CommandNeeds.Write | (flags.Contains("access") ? CommandNeeds.Read : 0) | (deletes ? CommandNeeds.Delete : 0);
    }

    private byte[][] AllKeysOf(byte[][] command) => Run is null && Name != "watch" ? [] : [.. KeySpecs.SelectMany(k => k.KeysOf(command))];

    private static bool AreSame(byte[][] keys) => Array.TrueForAll(keys, key => key.AsSpan().SequenceEqual(keys[0]));

    private static bool IsZaddOption(byte[] argument) => OneOf(argument, "NX", "XX", "GT", "LT", "CH", "INCR") is not null;

    private static bool Has(ReadOnlySpan<byte[]> options, string word)
    {
        foreach (var option in options)
            if (Is(option, word)) return true;
        return false;
    }
}
