using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.PubSub;
using OrleansKv.Redis.Listener.Transactions;

namespace OrleansKv.Redis.Listener.Scripts;

/// <summary>Whether all nodes know <see cref="CommandBatch.IsTransaction"/>.</summary>
internal delegate bool ProposersAbort();

/// <summary>
/// Sends a batch with scripts again until it runs, and then publishes its messages. Earlier attempts changed nothing. A script that asks
/// for a second key moves to the <see cref="JointStore"/>.
/// </summary>
internal sealed class ScriptKeyStore(
    KeyStore store, JointStore joint, ScriptLanes lanes, ScriptHabits habits, Channels channels, ProposersAbort proposersAbort) : IKeyStore
{
    public int MaxValueBytes => store.MaxValueBytes;

    public ValueTask<CommandResult> RunAsync(KeyBatch batch, long arrivedAt, StoreCaller caller) =>
        (batch.IsJoint && !UsesFirstKey(batch)) || (batch.IsTransaction && !proposersAbort())
            ? joint.RunAsync(batch, arrivedAt, caller)
            : RunOnOneKeyAsync(batch, arrivedAt, caller);

    private static CommandResult? AbortOf(CommandResult result) =>
        result.Error is null && LimitErrors.CauseOfAbort(result.Replies.Items) is { } cause ? new(StoreErrors.Aborted(cause)) : null;

    /// <summary>Scripts that declare several keys but use one need no transaction.</summary>
    private bool UsesFirstKey(KeyBatch batch) => batch is { Watched.Count: 0, IsChain: false } && Array.TrueForAll(
        batch.Commands, each => each.Script is { } call && call.Key == batch.Keys[0] && habits.Of(call) <= ScriptHabit.OneKey);

    private ValueTask<CommandResult> RunOnOneKeyAsync(KeyBatch batch, long arrivedAt, StoreCaller caller) =>
        batch.FirstScript is { } first ? RunScriptsAsync(batch, first, arrivedAt, caller)
        : batch.IsTransaction ? RunTransactionAsync(batch, arrivedAt, caller)
        : store.RunAsync(batch, arrivedAt, caller);

    private async ValueTask<CommandResult> RunTransactionAsync(KeyBatch batch, long arrivedAt, StoreCaller caller)
    {
        var result = await store.RunAsync(batch, arrivedAt, caller);
        return AbortOf(result) ?? result;
    }

    private async ValueTask<CommandResult> RunScriptsAsync(KeyBatch batch, ScriptCall first, long arrivedAt, StoreCaller caller)
    {
        var result = await store.RunAsync(batch, arrivedAt, caller);
        while (ScriptTerms.After(first, result.Error, result.NeedsEffort) is { } next)
        {
            if (ScriptTerms.MustRunSingly(first = next, batch.Commands.Length)) return ScriptTerms.TooMuch;
            await caller.Replies.WhenNotFull();
            using var turn = first.Effort == ScriptEffort.Small ? null : await lanes.EnterAsync(first.Effort, caller);
            if (turn is null && first.Effort != ScriptEffort.Small) return ScriptTerms.Busy;
            result = await store.RunAsync(ScriptTerms.Apply(next, batch), arrivedAt, caller);
        }

        if (result.Error is not null) return result;
        if (AbortOf(result) is { } aborted) return aborted;
        var (count, ran) = (batch.Commands.Length, 0);
        var replies = result.Replies.Items[..count];
        for (; ran < count && !ScriptBatch.IsNotRun(replies[ran]); ran++)
        {
            if (batch.Commands[ran].Script is not { } call) continue;
            RedisMeter.CountScript(replies[ran]);
            habits.Note(call, ScriptHabit.OneKey);
        }

        if (result.Replies.Items.Length > count) await channels.PublishAsync(result.Replies.Items[count..]);
        if (ran == 0 && (count == 1 || first.IsInTransaction)) return await joint.RunAsync(Widen(batch), arrivedAt, caller);
        // The rest of a pipeline. Each command has an outcome of its own.
        for (; ran < count; ran++)
        {
            var own = await RunOnOneKeyAsync(batch with { Commands = [batch.Commands[ran]] }, arrivedAt, caller);
            replies[ran] = own.Error is { } error ? StoreErrors.ReplyOf(error).Encode(batch.IsResp3) : own.Replies.Items[0];
        }

        return result with { Replies = ByteStrings.Of(replies) };
    }

    private KeyBatch Widen(KeyBatch batch) =>
        batch with { Keys = [.. batch.Commands.SelectMany(each => each.Script is { } call ? habits.KeysOf(call) : []).Distinct()] };
}
