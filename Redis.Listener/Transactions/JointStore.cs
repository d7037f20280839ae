using System.Collections.Immutable;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.PubSub;
using OrleansKv.Redis.Listener.Scripts;
using OrleansKv.Transactions;

namespace OrleansKv.Redis.Listener.Transactions;

/// <summary>
/// Runs a <see cref="KeyBatch"/>. Unless that can be split, the listener locks and reads the keys, runs the commands, and commits their
/// changes. A run that needs more keys or effort rolls back, and starts again. A command that meets a limit aborts the whole batch.
/// </summary>
internal sealed class JointStore(
    KeyStore store, StoredValues stored, ScriptLanes lanes, ScriptThreads threads, ScriptHabits habits, Channels channels,
    IPageStore pageStore, NodeLimits limits, RedisOptions options, TimeProvider time, ILogger<KeyStore> logger)
{
    /// <summary>So many runs may look for keys however slow the node is. More may follow within a request's time.</summary>
    private const int AssuredRuns = 32;

    /// <summary>Changed values of up to this size take their new pages along in the transaction.</summary>
    private const int InlineBytes = 256 << 10;

    private static readonly CommandResult KeysNotFound = new(
        new RequestError(KvErrorCode.Overloaded, "Each run asked for other keys. Pass a script's keys in KEYS.").NotDone());

    /// <summary>A move between two values of the largest size always fits.</summary>
    private long MaxWrittenBytes => Math.Max(TransactionRequest.MaxBytes, 2L * limits.MaxValueBytes);

    private RequestError TooLarge => Refusal(KeyBatch.TooManyBytesOf(MaxWrittenBytes));

    public async ValueTask<CommandResult> RunAsync(KeyBatch batch, long arrivedAt, StoreCaller caller)
    {
        // One place for all runs. Otherwise each script whose keys follow from a counter would spoil the keys that the others have found.
        using var place = batch.OnlyReads ? null : await store.QueueAsync(batch, caller);
        if (place is not null) caller = caller with { Place = place };
        if (SplitBatch.Of(batch) is not { } split) return await ComputeAsync(batch, arrivedAt, caller);
        var (error, answers) = await store.RunAsync(new KeysPlan([.. split.Steps()], batch), arrivedAt, caller);
        if (error is not null) return new(error);
        return SplitBatch.LimitErrorIn(answers) is { } limit
            ? new(StoreErrors.Aborted(limit))
            : new(null, ByteStrings.Of(split.RepliesOf(answers)));
    }

    private static RequestError Refusal(string reason) => new RequestError(KvErrorCode.InvalidArgument, reason).NotDone();

    /// <summary>The batch's own keys come first, and the last step of each reads it.</summary>
    private static IEnumerable<(ScriptKey, ImmutableArray<RegisterOperation>)> ReadsOf(KeyBatch batch)
    {
        foreach (var (i, key) in batch.KeysAndWatched().Index())
        {
            ImmutableArray<RegisterOperation> steps = batch.Watched.TryGetValue(key, out var stamp)
                ? [RegisterOperation.Read with { Commands = new([], Watched: stamp) }]
                : [];
            yield return (key, i < batch.Keys.Length ? steps.Add(RegisterOperation.Read) : steps);
        }
    }

    private async Task<CommandResult> ComputeAsync(KeyBatch batch, long arrivedAt, StoreCaller caller)
    {
        var (named, began, terms) = (batch.Keys, time.GetTimestamp(), batch.FirstScript);
        KeySetBatch? earlier = null;
        using var pages = new JointPages(pageStore, store.KeyOf);
        var hasMetAbsent = false;
        // On arrival a script counted as one request, since it might use only one key.
        var paid = batch.Commands.Sum(static each => Math.Max(1, each.Names.Length));
        for (var runs = 1; ; runs++)
        {
            caller.SpendRequests?.Invoke(batch.Keys.Length - paid);
            paid = Math.Max(paid, batch.Keys.Length);
            var effort = terms?.Effort ?? ScriptEffort.Small;
            if (effort != ScriptEffort.Small)
            {
                caller.Place?.Dispose();
                await caller.Replies.WhenNotFull();
            }

            var (error, ran) = await RunOnceAsync(batch, effort, earlier, pages, arrivedAt, caller);
            if (pages.MustBecomeLarge)
            {
                caller.Place?.Dispose();
                await pages.BecomeLargeAsync();
                continue;
            }

            if (batch.OnlyReads && pages.HasAbsent && !hasMetAbsent)
            {
                pages.Forget();
                hasMetAbsent = true;
                continue;
            }

            if (terms is not null && ScriptTerms.After(terms, error, ran is { NeedsEffort: true }) is { } next)
            {
                if (ScriptTerms.MustRunSingly(terms = next, batch.Commands.Length)) return ScriptTerms.TooMuch;
                batch = ScriptTerms.Apply(next, batch);
                continue;
            }

            if (ran is null) return new(error);
            var scripts = batch.Commands.Select(static each => each.Script).OfType<ScriptCall>();
            foreach (var (script, used) in scripts.Zip(ran.KeysOfScripts)) habits.Note(script, used);
            if (!ran.NeedsKeys) return await FinishAsync(batch, ran);
            if (runs >= AssuredRuns && time.GetElapsedTime(began) > limits.RequestTimeout) return KeysNotFound;
            (batch, earlier) = (batch with { Keys = [.. ran.Keys.Union(named).Take(KeyBatch.MaxKeys)] }, ran);
        }
    }

    private async Task<CommandResult> FinishAsync(KeyBatch batch, KeySetBatch ran)
    {
        // A script on its own has the reply of one that its proposer has stopped.
        if (ran.LimitError is { } limit && batch is not { Commands.Length: 1, IsTransaction: false })
            return new(StoreErrors.Aborted(limit));
        foreach (var (each, reply) in batch.Commands.Zip(ran.Replies!))
            if (each.Script is not null) RedisMeter.CountScript(reply);
        await channels.PublishAsync(ran.Messages);
        return new(null, ByteStrings.Of(ran.Replies!));
    }

    /// <summary>Returns an error or a run. A run that has replies and met no limit has committed.</summary>
    private async Task<(RequestError? Error, KeySetBatch? Ran)> RunOnceAsync(
        KeyBatch batch, ScriptEffort effort, KeySetBatch? earlier, JointPages pages, long arrivedAt, StoreCaller caller)
    {
        using var lane = effort == ScriptEffort.Small ? null : await lanes.EnterAsync(effort, caller);
        if (lane is null && effort != ScriptEffort.Small) return (ScriptTerms.Busy.Error, null);
        (RequestError? Error, KeySetBatch? Ran) last = default;
        var plan = new KeysPlan([.. ReadsOf(batch)], batch) { Then = ThenAsync, Timeout = pages.Timeout };
        var result = await store.RunAsync(plan, arrivedAt, caller);
        return result.Error is null ? last : (result.Error, null);

        async ValueTask<ImmutableArray<KeySteps>?> ThenAsync(ImmutableArray<RegisterAnswer?> answers)
        {
            // Leaves the coordinator's turn, which other requests need meanwhile.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            try
            {
                var values = batch.Keys.Index().ToDictionary(
                    key => key.Item, key => pages.WithPages(key.Item, stored.Read(answers[key.Index]!.Steps!.Value[^1])));
                last = await RunCommandsAsync(batch, values, effort, earlier, pages);
                if (last.Ran is { IsTooLarge: true }) last = (TooLarge, null);
                if (last.Ran is not { Replies: not null, LimitError: null } ran) return null;
                var (failure, changes) = await pages.SpillAsync(ran.Changes, InlineBytes);
                if (failure is null && !pages.MustBecomeLarge && changes.Sum(static each => each.Value?.Bytes.LongLength) > MaxWrittenBytes)
                    failure = TooLarge;
                if (failure is not null || pages.MustBecomeLarge)
                {
                    last = (failure, null);
                    return null;
                }

                var mayGrow = Array.Exists(batch.Commands, static each => each.Effect == CommandEffect.Grows);
                return [.. changes.Select(to =>
                    new KeySteps(store.KeyOf(to.Key), stored.Write(values[to.Key], to.Value, mayGrow, to.HasNewPages)))];
            }
            catch (Exception exception)
            {
                // The transaction must still free its keys.
                logger.CommandFailed(exception);
                last = (Refusal("The node could not run the command, and changed nothing; its log says why."), null);
                return null;
            }
        }
    }

    /// <summary>Runs them until they have their pages. Returns neither an error nor a run if the batch must become large.</summary>
    private async ValueTask<(RequestError? Error, KeySetBatch? Ran)> RunCommandsAsync(
        KeyBatch batch, Dictionary<ScriptKey, StoredValue?> values, ScriptEffort effort, KeySetBatch? earlier, JointPages pages)
    {
        var context = new CommandContext(threads.ReadClock() / 1_000, limits.MaxValueBytes, batch.IsResp3, Random.Shared)
        {
            MayPage = pages.Allows(batch.Keys),
            Clock = threads.ReadClock,
        };
        var bounds = new KeySetLimits(options.Databases, KeyBatch.MaxKeys, limits.MaxKeyBytes);
        // With other random numbers, each run would need other pages.
        earlier ??= KeySetBatch.WithSeed(context.Random.Next());
        while (true)
        {
            try
            {
                // A long script ends early enough for its writes and the commit.
                var timeout = limits.RequestTimeout * 3 / 5;
                return (null, effort == ScriptEffort.Small ? Run(null) : await threads.RunAsync(effort, timeout, Run));
            }
            catch (PagesNeededException)
            {
                if (await pages.FetchAsync() is var error && (error is not null || pages.MustBecomeLarge)) return (error, null);
            }
        }

        KeySetBatch Run(ScriptStop? stop) => KeySetBatch.Run(values, batch.Commands, context with { Stop = stop }, bounds, earlier);
    }
}
