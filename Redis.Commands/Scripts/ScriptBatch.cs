using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Commands.Scripts;

/// <summary>Like <see cref="KeyCommands.Run"/>, for commands among which there may be scripts. All of those have the same effort.</summary>
/// <param name="Value">The key's next value.</param>
/// <param name="IsChanged">Whether a watcher of the key must fail.</param>
/// <param name="Replies">One for each command, and then the three arguments of each PUBLISH. Null if the effort was too small.</param>
internal sealed record ScriptBatch(StoredValue? Value, bool IsChanged, byte[][]? Replies)
{
    private static readonly ScriptBatch NeedsEffort = new(null, IsChanged: false, null);

    /// <summary>
    /// A script that needs another key is not run. Nor are the commands after it, or any of its transaction. Their replies are empty,
    /// because a script could forge any error after it has written.
    /// </summary>
    public static bool IsNotRun(byte[] reply) => reply.Length == 0;

    public static ScriptBatch Run(StoredValue? value, byte[][][] commands, CommandContext context)
    {
        if (!Array.Exists(commands, ScriptCall.Is))
        {
            var plain = KeyCommands.Run(value, commands, context);
            return new(plain.Value, plain.IsChanged, plain.Replies);
        }

        var first = value?.ExpiresAt <= context.Now ? null : value;
        var key = new WorkingKey(first, context);
        var (replies, messages, isChanged, steps) = (new List<byte[]>(commands.Length), new List<byte[]>(), false, 0L);
        foreach (var command in commands)
        {
            if (!ScriptCall.Is(command))
            {
                replies.Add(KeyCommands.RunOne(key, command));
                if (context.IsTransaction && LimitErrors.Has(replies[^1])) return Aborted();
                continue;
            }

            var call = ScriptCall.Of(command);
            var left = call.LimitsAfter(steps);
            (value, isChanged) = (key.ToValue(), isChanged || key.IsChanged);
            var run = new ScriptRun(call, value, context, left);
            // A key with the time in its name, and the window has just ended. The earlier time also lies within the client's call.
            if (run.Keys is { Wanted: not null, Count: 0 } && call.FirstTime != 0)
                run = new(call, value, context with { Clock = () => call.FirstTime }, left);
            if (run.Keys.Wanted is not null)
            {
                return call.IsInTransaction
                    ? new(first, IsChanged: false, [.. NotRun(commands.Length)])
                    : new(value, isChanged, [.. replies, .. NotRun(commands.Length - replies.Count), .. messages]);
            }

            if (run.IsOverLimit && call.Effort != ScriptEffort.Large) return NeedsEffort;
            steps += Math.Min(run.Steps, left.Steps);
            var refusal = run.SpendOnReply(key.Budget);
            replies.Add(refusal ?? run.Reply);
            if (refusal is null && !run.IsStopped)
            {
                messages.AddRange(run.Messages);
                foreach (var change in run.Keys.Changes) (value, isChanged) = (change.Value, true);
            }
            else if (context.IsTransaction)
            {
                return Aborted();
            }
            key = new(value, context) { Budget = key.Budget };
        }
        return new(key.ToValue(), isChanged || key.IsChanged, [.. replies, .. messages]);

        ScriptBatch Aborted() => new(first, IsChanged: false, LimitErrors.Abort(replies[^1]));
    }

    private static IEnumerable<byte[]> NotRun(int count) => Enumerable.Repeat<byte[]>([], count);
}
