using System.Collections.Immutable;
using OrleansKv.Consensus;
using OrleansKv.Redis.Listener.Pipelines;

namespace OrleansKv.Redis.Listener.Transactions;

/// <summary>A batch in which no data flows between keys. Each key's proposer runs its own commands, so no value has to travel.</summary>
internal sealed class SplitBatch(KeyBatch batch)
{
    private readonly OrderedDictionary<ScriptKey, List<(byte[][] Words, CommandEffect Effect)>> _ofKeys = new(batch.Keys.Length);

    /// <summary>For each command, where its parts are.</summary>
    private readonly List<(CommandSpec Spec, (int Key, int Index)[] Parts)> _commands = new(batch.Commands.Length);

    /// <summary>Null if a command needs the values of several keys.</summary>
    public static SplitBatch? Of(KeyBatch batch)
    {
        var split = new SplitBatch(batch);
        foreach (var command in batch.Commands)
        {
            if (command.Script is not null) return null;
            if (command.StaysOnOneKey)
                split._commands.Add((command.Spec, [split.Add(command, command.Names[0], command.Words)]));
            else if (PartsOf(command) is { } parts)
                split._commands.Add((command.Spec, [.. parts.Select(part => split.Add(command, part[1], part))]));
            else return null;
        }

        foreach (var key in batch.Watched.Keys) split._ofKeys.TryAdd(key, []);
        return split;
    }

    public IEnumerable<(ScriptKey Key, ImmutableArray<RegisterOperation> Steps)> Steps()
    {
        foreach (var (key, parts) in _ofKeys)
        {
            var own = CommandBatch.Of([.. parts.Select(static part => part.Words)], batch.IsResp3, batch.StampOf(key));
            var onlyReads = parts.TrueForAll(static part => part.Effect == CommandEffect.Reads);
            yield return (key, [new(onlyReads ? RegisterAction.Read : RegisterAction.Commands) { Commands = own }]);
        }
    }

    /// <summary>One for each command, from the answers to <see cref="Steps"/>.</summary>
    public byte[][] RepliesOf(ImmutableArray<RegisterAnswer?> answers)
    {
        return [.. _commands.Select(each => Join(each.Spec, Array.ConvertAll(each.Parts, ReplyOf)))];

        byte[] ReplyOf((int Key, int Index) part) => answers[part.Key]!.Steps!.Value[0].Replies!.Value.Items[part.Index];
    }

    /// <summary>The first of the <see cref="LimitErrors"/> in the answers to <see cref="Steps"/>; null for none.</summary>
    public static byte[]? LimitErrorIn(ImmutableArray<RegisterAnswer?> answers) =>
        answers.SelectMany(static answer => answer?.Steps!.Value[0].Replies!.Value.Items ?? []).FirstOrDefault(LimitErrors.Has);

    /// <summary>The same command for each of its keys. Null if it has no such form, as an MSET that lacks a value.</summary>
    private static IEnumerable<byte[][]>? PartsOf(ParsedCommand command)
    {
        var (words, step) = (command.Words, command.Spec.Name == "mset" ? 2 : 1);
        return command.Spec.Kind == CommandKind.EachKey && (words.Length - 1) % step == 0
            ? words.Skip(1).Chunk(step).Select(byte[][] (arguments) => [words[0], .. arguments])
            : null;
    }

    private byte[] Join(CommandSpec spec, byte[][] parts) => Array.Find(parts, static part => part[0] == '-') ?? spec.Name switch
    {
        _ when parts.Length == 1 => parts[0],
        "mset" => parts[0],
        "mget" => Reply.Array(parts.Select(static part => Reply.Encoded(part["*1\r\n".Length..]))).Encode(batch.IsResp3),
        _ => Reply.Integer(parts.Sum(static part => Operands.Integer(part.AsSpan(1..^2)))).Encode(batch.IsResp3),
    };

    private (int Key, int Index) Add(ParsedCommand command, byte[] name, byte[][] part)
    {
        _ofKeys.TryAdd(new(command.Database, name), [], out var index);
        var commands = _ofKeys.GetAt(index).Value;
        commands.Add((part, command.Effect));
        return (index, commands.Count - 1);
    }
}
