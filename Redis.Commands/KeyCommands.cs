using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Commands;

/// <summary>A key's value as the store keeps it.</summary>
/// <param name="Bytes">A string's own bytes, or an encoded collection.</param>
/// <param name="MediaType">Names the type of a collection. Any other, or none, means a string.</param>
/// <param name="ExpiresAt">In Unix milliseconds.</param>
internal sealed record StoredValue(byte[] Bytes, string? MediaType, long? ExpiresAt)
{
    /// <summary>The pages of a large collection; null if none can be had.</summary>
    public PageSource? Pages { get; init; }

    public bool IsPaged => PagedHead.Is(Bytes, MediaType);

    /// <summary>With all entries of a large collection.</summary>
    public long Size => IsPaged ? PagedHead.SizeOf(Bytes) : Bytes.Length;
}

/// <summary>All that a command may depend on, beside its key. The time is in Unix milliseconds.</summary>
internal readonly record struct CommandContext(long Now, int MaxValueBytes, bool IsResp3, Random Random)
{
    public bool IsInScript { get; init; }

    /// <summary>Whether a collection that grows large is stored in pages. Otherwise it has the limit of one value.</summary>
    public bool MayPage { get; init; }

    /// <summary>Whether one of the <see cref="LimitErrors"/> aborts the whole batch on a key.</summary>
    public bool IsTransaction { get; init; }

    /// <summary>For TIME in scripts, in Unix microseconds. Expiry goes by <see cref="Now"/>.</summary>
    public Func<long>? Clock { get; init; }

    public ScriptStop? Stop { get; init; }
}

/// <summary>Runs a command whose arity is right, given its first key. Throws <see cref="CommandException"/> to fail.</summary>
internal delegate Reply KeyCommand(WorkingKey key, byte[][] args);

/// <summary>The pure function from a key's value and commands to its next value and the replies.</summary>
internal static class KeyCommands
{
    /// <summary>
    /// A command that fails changes nothing, and the next one runs. <c>IsChanged</c> tells whether Redis would abort a transaction that
    /// watches the key. It may be true although the value is the same.
    /// </summary>
    /// <exception cref="PagesNeededException">The value's source lacks pages.</exception>
    public static (StoredValue? Value, bool IsChanged, byte[][] Replies) Run(
        StoredValue? value, byte[][][] commands, CommandContext context)
    {
        if (value?.ExpiresAt <= context.Now) value = null;
        var key = new WorkingKey(value, context);
        var replies = new byte[commands.Length][];
        var needsPages = false;
        for (var i = 0; i < commands.Length; i++)
        {
            try
            {
                replies[i] = RunOne(key, commands[i]);
            }
            catch (PagesNeededException)
            {
                // The others run too, so that their pages are fetched together.
                needsPages = true;
            }

            if (!needsPages && context.IsTransaction && LimitErrors.Has(replies[i])) return (value, false, LimitErrors.Abort(replies[i]));
        }

        if (needsPages) throw new PagesNeededException();
        return (key.IsChanged ? key.ToValue() : value, key.IsChanged, replies);
    }

    public static byte[] RunOne(WorkingKey key, byte[][] command)
    {
        var row = CommandTable.Find(command, out var error);
        if (row?.StaysOnOneKey(command) == false) return CommandTable.CrossSlot.Encode(key.Context.IsResp3);
        return row?.Run is { } run
            ? key.Run(run, command)
            : (error ?? Reply.Error($"ERR '{row!.Name}' is not a command on one key")).Encode(key.Context.IsResp3);
    }

    public static bool MayGrow(byte[][][] commands) => EffectOf(commands) == CommandEffect.Grows;

    public static bool OnlyRead(byte[][][] commands) => EffectOf(commands) == CommandEffect.Reads;

    /// <summary>The strongest effect of commands that came in a message.</summary>
    public static CommandEffect EffectOf(byte[][][] commands)
    {
        var most = CommandEffect.Reads;
        foreach (var command in commands)
        {
            if (ScriptCall.Is(command)) most |= ScriptCall.EffectOf(command);
            else if (CommandTable.Find(command, out _) is { } row) most |= row.EffectOf(row.Needs(command));
        }

        return most;
    }
}
