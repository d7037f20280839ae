using OrleansKv.Redis.Listener.Connections;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.PubSub;

namespace OrleansKv.Redis.Listener.Scripts;

/// <summary>A script that is to run on keys as a command, or one that has ended without a key.</summary>
internal sealed record PreparedScript(byte[]? Reply, ParsedCommand? Command = null)
{
    public IReadOnlyList<byte[]> Messages { get; init; } = [];

    /// <summary>Whether its reply is an error that Redis would not have given.</summary>
    public bool IsStopped { get; init; }

    /// <summary>Those that it is expected to use.</summary>
    public ScriptKey[] Keys { get; init; } = [];

    public ScriptHabit Habit { get; init; }

    /// <summary>It may use any key, so it keeps its order with all commands of its connection.</summary>
    public bool RunsAlone => Command is not null && Habit is ScriptHabit.Unknown or ScriptHabit.UndeclaredKeys;
}

/// <summary>
/// EVAL and its kin. Scripts also take their key from ARGV, or compute it. So the listener runs each up to its first command on a key.
/// Then the script takes its place in the queues of that key and of the declared ones, and starts again when it has their values.
/// </summary>
internal sealed class EvalCommands(
    ScriptCommands scripts, ScriptCache cache, ScriptLanes lanes, ScriptThreads threads, Permissions permissions, Channels channels,
    ScriptHabits habits, NodeLimits limits, RedisOptions options, ILogger<KeyStore> logger)
{
    /// <summary>After so many steps, other work gets the pool's thread.</summary>
    private const int FairSteps = 10_000;

    private readonly Func<long> _clock = threads.ReadClock;

    /// <summary>Returns the reply, or null if that is sent later.</summary>
    public async ValueTask<Reply?> StartAsync(Session session, ParsedCommand command)
    {
        var script = await PrepareAsync(session, command, isInTransaction: false);
        if (script.Command is null) return await FinishAsync(session, script);
        if (script.RunsAlone) await session.Keys.WhenIdle();
        session.Keys.Add(new(new([script.Command], script.Keys, session.IsResp3), session.ReplyLater().Send));
        if (script.RunsAlone) await session.Keys.WhenIdle();
        return null;
    }

    /// <summary>Changes no key, and publishes nothing.</summary>
    public async ValueTask<PreparedScript> PrepareAsync(Session session, ParsedCommand command, bool isInTransaction)
    {
        try
        {
            var call = await CallOfAsync(session, command.Spec, command.Words, isInTransaction);
            return await FindKeyAsync(session, call with { Database = command.Database, IsInTransaction = isInTransaction });
        }
        catch (CommandException refused)
        {
            return new(refused.Reply.Encode(session.IsResp3)) { IsStopped = refused.IsLimit };
        }
        catch (Exception exception)
        {
            logger.CommandFailed(exception);
            return Stopped("ERR The node could not run the script; its log says why.");
        }
    }

    /// <summary>For a script that has ended without a key.</summary>
    public async ValueTask<Reply> FinishAsync(Session session, PreparedScript script)
    {
        RedisMeter.CountScript(script.Reply!);
        if (script.Messages.Count > 0)
        {
            await session.Keys.WhenIdle();
            if (session.Barrier.IsClosed) return WriteBarrier.NotRun;
            await channels.PublishAsync(script.Messages);
        }
        return Reply.Encoded(script.Reply!);
    }

    private PreparedScript OnKey(ScriptCall call, ScriptKey key)
    {
        call = call with { Key = key };
        var habit = habits.Of(call);
        return new(null, new(call) { StaysOnOneKey = habit != ScriptHabit.UndeclaredKeys }) { Keys = habits.KeysOf(call), Habit = habit };
    }

    private static PreparedScript Stopped(string reason) => new(ScriptRun.Stopped(reason)) { IsStopped = true };

    private static CommandException NoScript() => new("NOSCRIPT No matching script. Please use EVAL.");

    private async ValueTask<ScriptCall> CallOfAsync(Session session, CommandSpec spec, byte[][] command, bool isInTransaction)
    {
        var (isByName, isReadOnly) = (spec.Name is "evalsha" or "evalsha_ro", spec.Name is "eval_ro" or "evalsha_ro");
        if (isByName && command[1].Length != ScriptSlot.NameLength) throw NoScript();
        var keys = Operands.Integer(command[2]);
        if (keys > command.Length - 3) throw new CommandException("ERR Number of keys can't be greater than number of args");
        if (keys < 0) throw new CommandException("ERR Number of keys can't be negative");
        var source = isByName ? await cache.FindAsync(command[1], mustKnow: isInTransaction) ?? throw NoScript() : command[1];
        if (!isByName) await scripts.RememberAsync(session, source);
        var isFlaggedReadOnly = ScriptSource.FlagsOf(source)?.Contains("no-writes");
        if (isReadOnly && isFlaggedReadOnly == false)
            throw new CommandException("ERR Can not execute a script with write flag using *_ro command.");
        return new(source, (int)keys, command[3..], permissions.RightsOfScripts(session))
        {
            IsReadOnly = isFlaggedReadOnly ?? isReadOnly,
            Limits = new(options.MaxScriptSteps, options.MaxScriptMemoryBytes),
            Seed = Random.Shared.NextInt64(),
        };
    }

    private async ValueTask<PreparedScript> FindKeyAsync(Session session, ScriptCall call)
    {
        var context = new CommandContext(Now: 0, limits.MaxValueBytes, session.IsResp3, Random.Shared) { Clock = _clock };
        var run = new ScriptRun(call, null, context, call.LimitsOfEffort);
        if (run.Steps > FairSteps) await Task.Yield();
        for (var effort = ScriptEffort.Medium; run.IsOverLimit && effort <= ScriptEffort.Large; effort++)
        {
            // The connection's later commands wait until the key is known. That is too long now, so the declared key counts.
            if (effort == ScriptEffort.Large && call.KeyCount == 1) return OnKey(call, new(call.Database, call.Arguments[0]));
            session.Keys.Start();
            using var turn = await lanes.EnterAsync(effort, caller: null);
            if (turn is null) return Stopped($"UNAVAILABLE {ScriptLanes.Busy}");
            var more = (call with { Effort = effort }).LimitsOfEffort;
            run = await threads.RunAsync(
                effort, Timeout.InfiniteTimeSpan, stop => new ScriptRun(call, null, context with { Stop = stop }, more));
        }

        if (run.Keys.Wanted is not { } key) return new(run.Reply) { Messages = run.Messages, IsStopped = run.IsStopped };
        return key.Name.Length > limits.MaxKeyBytes
            ? Stopped($"ERR the key exceeds {limits.MaxKeyBytes} bytes.")
            : OnKey(call with { FirstTime = run.FirstTime }, key);
    }
}
