using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Commands.Types;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Commands;

/// <summary>A command or a script, with all that its rights, its order and its way to the store depend on.</summary>
internal sealed class ParsedCommand
{
    private static readonly CommandSpec Eval = CommandTable.Named("eval"u8)!;

    /// <summary>Takes the row that <see cref="CommandTable.Find"/> has accepted.</summary>
    public ParsedCommand(CommandSpec spec, byte[][] words, int database)
    {
        (Spec, Words, Database) = (spec, words, database);
        Names = spec.KeysOf(words);
        Needs = spec.Needs(words);
        Effect = spec.EffectOf(Needs);
        StaysOnOneKey = spec.StaysOnOneKey(words, Names);
    }

    public ParsedCommand(ScriptCall script)
    {
        (Spec, Words, Database, Script) = (Eval, script.ToCommand(), script.Database, script);
        Effect = ScriptCall.EffectOf(Words);
    }

    public CommandSpec Spec { get; }
    public byte[][] Words { get; }
    public int Database { get; }
    public ScriptCall? Script { get; }
    public CommandNeeds Needs { get; }
    public CommandEffect Effect { get; }

    /// <summary>Of its keys, with repeats. Empty for a script.</summary>
    public byte[][] Names { get; } = [];

    /// <summary>For a script, this is a guess.</summary>
    public bool StaysOnOneKey { get; init; }

    /// <summary>Whether it reads keys that only values tell.</summary>
    public bool HasPattern => Spec.Name is "sort" or "sort_ro" && SortOptions.KeysOf(Words).HasPattern;

    public ScriptKey[] KeysAmong(int databases) => Spec.KeysOf(Words, Database, databases, Names);
}
