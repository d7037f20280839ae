using OrleansKv.Coordination;
using OrleansKv.Redis.Listener.Connections;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.Protocol;
using OrleansKv.Redis.Listener.Scripts;
using OrleansKv.Redis.Listener.Server;

namespace OrleansKv.Redis.Listener.Transactions;

/// <summary>
/// A connection's WATCH and MULTI. The commands on keys run as one atomic batch. Those without a key run after it, and only if it ran.
/// An error that Redis would not have given aborts all of it.
/// </summary>
internal sealed class Transaction(Session session, RedisOptions options)
{
    private static readonly Reply Queued = Reply.Simple("QUEUED");
    private static readonly Reply Aborted = Reply.Error("EXECABORT Transaction discarded because of previous errors.");

    private List<Step>? _queued;
    private Dictionary<ScriptKey, long>? _watched;
    private int _database;

    /// <summary>What EXEC will answer instead of running.</summary>
    private Reply? _refusal;

    public bool IsOpen => _queued is not null;

    /// <summary>Queued commands; -1 outside MULTI.</summary>
    public int Count => _queued?.Count ?? -1;

    public long HeldBytes { get; private set; }

    /// <summary>The database that the next command will run in.</summary>
    public int Database => IsOpen ? _database : session.Database;

    public Reply Begin()
    {
        if (IsOpen) return Reply.Error("ERR MULTI calls can not be nested");
        (_queued, _database) = ([], session.Database);
        return Reply.Ok;
    }

    /// <summary>Forgets the queued commands and the watched keys.</summary>
    public Reply Clear()
    {
        (_queued, _watched, _refusal, HeldBytes) = (null, null, null, 0);
        return Reply.Ok;
    }

    /// <summary>Notes that a command was refused, and returns its reply.</summary>
    public Reply Refuse(CommandSpec? spec, byte[][] command, Reply error)
    {
        if (Operands.Is(command[0], "exec"))
        {
            Clear();
            var reason = error.Encode(isResp3: false).AsSpan(1..^2);
            return Reply.Error([.. "EXECABORT Transaction discarded because of: "u8, .. reason[(reason.StartsWith("ERR "u8) ? 4 : 0)..]]);
        }

        // A client may send MULTI and EXEC before it reads that WATCH has failed. They must not run unguarded.
        if (IsOpen) _refusal = Aborted;
        else if (spec?.Name == "watch") _refusal = error;
        return error;
    }

    public async ValueTask<Reply> WatchAsync(byte[][] command)
    {
        if (IsOpen) return Reply.Error("ERR WATCH inside MULTI is not allowed");
        var watched = _watched ??= [];
        var keys = command.Skip(1).Select(name => new ScriptKey(session.Database, name)).Where(key => !watched.ContainsKey(key))
            .Distinct().Take(KeyBatch.MaxKeys + 1).ToList();
        if (watched.Count + keys.Count > KeyBatch.MaxKeys) return _refusal = KeyBatch.TooManyKeys;
        var results = await Task.WhenAll(keys.Select(key => session.Keys.RunAsync(new([], [key], session.IsResp3), whole: command)));
        if (Array.Find(results, static result => result.Error is not null) is { Error: { } error })
            return _refusal = StoreErrors.ReplyOf(error);
        // Clients put a connection back in their pool after a failed WATCH, without UNWATCH. Its next user must be able to start afresh.
        // Other failures stay: a correct pipeline may have read a key between the WATCH that failed and this one.
        if (watched.Count == 0 && _refusal == KeyBatch.TooManyKeys) _refusal = null;
        foreach (var (key, result) in keys.Zip(results))
        {
            watched[key] = result.Stamp;
            HeldBytes += key.Name.Length + RequestParser.ArgumentOverhead;
        }

        return Reply.Ok;
    }

    /// <exception cref="CommandException">The command cannot be part of the transaction.</exception>
    public Reply Queue(ParsedCommand parsed)
    {
        var (spec, command) = (parsed.Spec, parsed.Words);
        if (spec.Name is "auth" or "hello" or "client|reply" || CommandGroups.IsSubscription(spec))
            throw new CommandException("ERR Command not allowed inside a transaction");
        var size = RequestParser.SizeOf(command);
        if (HeldBytes + size > options.MaxRequestBytes) throw TooLarge();
        if (CommandGroups.IsKeyspace(spec)) _refusal ??= CommandTable.CrossSlot;
        if (spec.Name == "select" && Operands.TryInteger(command[1], out var index) && index >= 0 && index < options.Databases)
            _database = (int)index;
        _queued!.Add(new(parsed));
        HeldBytes += size;
        return Queued;
    }

    /// <summary>For a stopped pipeline. Writes may have been queued before the failure was known.</summary>
    public void AbortIfWrites()
    {
        if (_queued?.Exists(static step => step.MayWrite) == true) _refusal = Aborted;
    }

    /// <summary>Runs EXEC. Returns its reply, or null if that is sent later.</summary>
    public async ValueTask<Reply?> ExecuteAsync(ServerCommands server, EvalCommands eval)
    {
        if (_queued is not { } queued) return Reply.Error("ERR EXEC without MULTI");
        var isInOrder = IsOrderedByQueues(queued);
        if (!isInOrder && (options.StrictOrder || queued.Exists(static step => step.IsPublish))) await session.Keys.WhenIdle();
        if (session.Barrier.IsClosed) AbortIfWrites();
        if (!queued.TrueForAll(static step => step.HasKey)) await PrepareAsync(queued, server, eval);
        var onKeys = queued.FindAll(static step => step.HasKey);
        var (batch, refusal) = (BatchOf(onKeys), _refusal);
        Clear();
        if (batch.IsJoint) refusal ??= batch.Refusal();
        if (refusal is not null) return refusal;
        if (batch.KeysAndWatched() is []) return await FinishAsync(queued, new(Error: null), server, eval);
        if (onKeys.Exists(static step => step.RunsAlone))
        {
            await session.Keys.WhenIdle();
        }
        else if (isInOrder || onKeys.Count == queued.Count)
        {
            var later = session.ReplyLater();
            session.Keys.Add(new(batch, async result => later.Send(await FinishAsync(queued, result, server, eval)))
            {
                MessageBytes = queued.Where(static step => step.IsPublish).Sum(static step => RequestParser.SizeOf(step.Command.Words)),
            });
            return null;
        }

        return await FinishAsync(queued, await session.Keys.RunAsync(batch), server, eval);
    }

    /// <summary>
    /// Whether the transaction can wait in the key queues, and so share a commit with its neighbors. In strict order it may also publish,
    /// if it has a write that a stopped pipeline would refuse.
    /// </summary>
    private bool IsOrderedByQueues(List<Step> steps) => steps.TrueForAll(static step => step.HasKey)
        || (options.StrictOrder && steps.TrueForAll(static step => step.HasKey || step.IsPublish)
            && steps.Exists(static step => step.HasKey && step.Command.Effect != CommandEffect.Reads));

    private KeyBatch BatchOf(List<Step> steps)
    {
        var commands = steps.Select(static step => step.Script?.Command ?? step.Command);
        var keys = steps.SelectMany(step => step.Script?.Keys ?? step.Command.KeysAmong(options.Databases));
        return new([.. commands], [.. keys.Distinct().Take(KeyBatch.MaxKeys + 1)], session.IsResp3)
        {
            Watched = _watched ?? [],
            IsTransaction = true,
        };
    }

    /// <summary>Runs the commands without a key, and puts their replies among the others.</summary>
    private async ValueTask<Reply> FinishAsync(List<Step> queued, CommandResult result, ServerCommands server, EvalCommands eval)
    {
        if (FailureOf(result) is { } failure) return failure;
        var (replies, next, bytes) = (new List<Reply>(), 0, 0L);
        var tooLarge = Reply.Error($"ERR the command ran, but the replies exceed {options.MaxOutputBytes} bytes (Kv:Redis:MaxOutputBytes)");
        foreach (var step in queued)
        {
            var reply = step.HasKey ? result.Replies.Items[next++] : (await RunAsync(step)).Encode(session.IsResp3);
            replies.Add(step.HasKey || (bytes += reply.Length) <= options.MaxOutputBytes ? Reply.Encoded(reply) : tooLarge);
        }

        return Reply.Array(replies);

        ValueTask<Reply> RunAsync(Step step) =>
            step.Script is { } script ? eval.FinishAsync(session, script)
            : server.RunAsync(session, step.Command.Spec, step.Command.Words);
    }

    /// <summary>Finds the keys of each script, and the limits that commands without a key would meet after the commit.</summary>
    private async Task PrepareAsync(List<Step> queued, ServerCommands server, EvalCommands eval)
    {
        for (var i = 0; i < queued.Count && _refusal is null && !session.IsAborted; i++)
        {
            var (spec, command) = (queued[i].Command.Spec, queued[i].Command.Words);
            if (await server.FindLimitAsync(session, spec, command) is { } limit) Abort(limit.Encode(isResp3: false));
            if (!spec.IsScript) continue;
            var script = await eval.PrepareAsync(session, queued[i].Command, isInTransaction: true);
            queued[i] = queued[i] with { Script = script };
            if (script.IsStopped) Abort(script.Reply!);
            var grown = RequestParser.SizeOf(script.Command?.Words ?? [script.Reply!, .. script.Messages]) - RequestParser.SizeOf(command);
            if ((HeldBytes += grown) > options.MaxRequestBytes) _refusal = TooLarge().Reply;
            session.Grew(grown);
        }

        if (session.IsAborted) _refusal = Aborted;

        void Abort(byte[] cause) => _refusal = StoreErrors.ReplyOf(StoreErrors.Aborted(cause));
    }

    private CommandException TooLarge() => new($"ERR the transaction exceeds {options.MaxRequestBytes} bytes (Kv:Redis:MaxRequestBytes)");

    private static Reply? FailureOf(CommandResult result) => result.Error switch
    {
        null => ReferenceEquals(result, WriteBarrier.Stopped) ? Aborted : null,
        { Code: KvErrorCode.PreconditionFailed } => Reply.NullArray,
        var error => StoreErrors.ReplyOf(error),
    };

    private readonly record struct Step(ParsedCommand Command, PreparedScript? Script = null)
    {
        public bool HasKey => Command.Spec.Kind != CommandKind.Server || Script?.Command is not null;

        public bool IsPublish => CommandGroups.IsPublish(Command.Spec);

        public bool MayWrite => FailedWrites.MayWrite(Command, Command.Words);

        public bool RunsAlone => Script?.RunsAlone ?? Command.HasPattern;
    }
}
