namespace OrleansKv.Redis;

/// <summary>A key's value as the store keeps it.</summary>
/// <param name="Bytes">A string's own bytes, or an encoded collection.</param>
/// <param name="MediaType">Names the type of a collection. Any other, or none, means a string.</param>
/// <param name="ExpiresAt">In Unix milliseconds.</param>
internal sealed record StoredValue(byte[] Bytes, string? MediaType, long? ExpiresAt);

/// <summary>All that a command may depend on, beside its key. The time is in Unix milliseconds.</summary>
internal readonly record struct CommandContext(long Now, int MaxValueBytes, bool IsResp3, Random Random);

/// <summary>Runs a command whose arity is right, and whose keys are all the same. Throws <see cref="CommandException"/> to fail.</summary>
internal delegate Reply KeyCommand(WorkingKey key, byte[][] args);

/// <summary>The pure function from a key's value and commands to its next value and the replies.</summary>
internal static class KeyCommands
{
    /// <summary>
    /// A command that fails changes nothing, and the next one runs. <c>IsChanged</c> tells whether Redis would abort a transaction that
    /// watches the key. It may be true although the value is the same.
    /// </summary>
    public static (StoredValue? Value, bool IsChanged, byte[][] Replies) Run(
        StoredValue? value, byte[][][] commands, CommandContext context)
    {
        if (value?.ExpiresAt <= context.Now) value = null;
        var key = new WorkingKey(value, context);
        var replies = new byte[commands.Length][];
        for (var i = 0; i < commands.Length; i++)
        {
            var row = CommandTable.Find(commands[i], out var error);
            replies[i] = row?.Run is { } run
                ? key.Run(run, commands[i])
                : (error ?? Reply.Error($"ERR '{row!.Name}' is not a command on one key")).Encode(context.IsResp3);
        }
        return (key.IsChanged ? key.ToValue() : value, key.IsChanged, replies);
    }

    /// <summary>Whether Redis would refuse one of the commands when it is out of memory.</summary>
    public static bool MayGrow(byte[][][] commands) => Array.Exists(commands, static command =>
        CommandTable.Find(command, out _) is { } row && row.Flags.Contains("denyoom") && row.Needs(command) != CommandNeeds.Read);

    /// <summary>Whether the commands leave every value as it is.</summary>
    public static bool OnlyRead(byte[][][] commands)
    {
        foreach (var command in commands)
            if (CommandTable.Find(command, out _) is { IsWrite: true } row && row.Needs(command) != CommandNeeds.Read) return false;
        return true;
    }
}
