using OrleansKv.Admission.Queue;
using OrleansKv.Redis.Listener.Keyspace;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.Protocol;
using OrleansKv.Redis.Listener.PubSub;
using OrleansKv.Redis.Listener.Scripts;
using OrleansKv.Redis.Listener.Server;

namespace OrleansKv.Redis.Listener.Connections;

/// <summary>Checks a command, and hands it to whatever runs it.</summary>
internal sealed class Dispatcher(
    Permissions permissions, ServerCommands server, ServerInfo info, Sessions sessions, Channels channels, NodeLimits limits,
    EvalCommands eval, ScriptCommands scripts, AdmissionControl admission, Databases databases, RedisOptions options,
    ILogger<KeyStore> logger)
{
    private static readonly Reply Stopping = Reply.Error(StoreErrors.Unavailable("The node is stopping."));

    /// <summary>Returns when the next command may begin. A command on a key is only queued by then.</summary>
    public async ValueTask RunAsync(Session session, byte[][] command)
    {
        info.CountCommand();
        var spec = CommandTable.Find(command, out var refusal);
        if (command == RequestParser.TooLarge)
            refusal = Reply.Error($"ERR the command exceeds {options.MaxRequestBytes} bytes (Kv:Redis:MaxRequestBytes)");
        var parsed = spec is null ? null : new ParsedCommand(spec, command, session.Transaction.Database);
        session.Command = session.Parser.IsTrusted && command.Length > 0 ? command : null;
        if (spec is null || !CommandGroups.IsPublish(spec)) await session.PublishAsync();
        // The queues keep the order of commands on keys, and of transactions. Others run here.
        var onlyPrepares = OnlyPrepares(session, spec, command);
        if (options.StrictOrder && !onlyPrepares && spec is { Kind: CommandKind.Server, IsScript: false }) await session.Keys.WhenIdle();
        Reply? reply = null;
        try
        {
            if (await session.Barrier.CheckAsync(parsed, command) is { } stopped)
            {
                refusal = stopped;
            }
            else if (sessions.IsRefusing)
            {
                refusal = Stopping;
            }
            else if (parsed is not null && (refusal = await permissions.CheckAsync(session, parsed)) is null)
            {
                session.LastCommand = parsed.Spec.Name;
                reply = await StartAsync(session, parsed);
            }
        }
        catch (CommandException refused)
        {
            refusal = refused.Reply;
        }

        if (refusal is not null) reply = session.Transaction.Refuse(spec, command, refusal);
        // An error may stop the pipeline, but not its earlier writes.
        if (options.StrictOrder && reply is not null && (!onlyPrepares || reply.IsError)) await session.Keys.WhenIdle();
        if (reply is not null) session.Reply(reply);
        session.Command = null;
        if (session.Muted is > 0 and < long.MaxValue) session.Muted--;
    }

    /// <summary>Whether it changes nothing that earlier commands could notice. Some clients repeat SELECT after each transaction.</summary>
    private static bool OnlyPrepares(Session session, CommandSpec? spec, byte[][] command) => spec?.Name switch
    {
        "reset" or "quit" => false,
        "multi" => true,
        "select" when Operands.TryInteger(command[1], out var index) && index == session.Database => true,
        _ => session.Transaction.IsOpen,
    };

    /// <summary>Returns the reply, or null if that is sent in another way.</summary>
    private async ValueTask<Reply?> StartAsync(Session session, ParsedCommand parsed)
    {
        var (spec, command, transaction) = (parsed.Spec, parsed.Words, session.Transaction);
        if (!session.IsResp3 && session.IsSubscriber && !CommandGroups.IsSubscription(spec)
            && spec.Name is not ("ping" or "quit" or "reset"))
        {
            throw new CommandException(
                $"ERR Can't execute '{spec.Name}': "
                + "only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
        }

        foreach (var key in parsed.Names) Check(key);
        if (transaction.IsOpen && spec.Name is not ("exec" or "discard" or "multi" or "watch" or "quit" or "reset"))
            return transaction.Queue(parsed);

        if (spec.Kind != CommandKind.Server) return await QueueAsync(session, parsed);
        if (CommandGroups.IsSubscription(spec)) await SubscribeAsync(session, command);
        else if (CommandGroups.IsPublish(spec)) return await PublishAsync(session, command);
        else if (spec.IsScript) return await eval.StartAsync(session, parsed);
        else if (spec.Name == "script|load") await scripts.StartLoadAsync(session, command[2]);
        else if (spec.Name == "exec") return await transaction.ExecuteAsync(server, eval);
        else return await server.RunAsync(session, spec, command);
        return null;
    }

    internal async ValueTask<Reply?> QueueAsync(Session session, ParsedCommand command)
    {
        var batch = BatchOf(session, command);
        if (!command.StaysOnOneKey && batch.Refusal() is { } refusal) return refusal;
        var isAlone = command.HasPattern;
        if (isAlone) await session.Keys.WhenIdle();
        session.Keys.Add(new(batch, session.ReplyLater().Send));
        if (isAlone) await session.Keys.WhenIdle();
        return null;
    }

    private KeyBatch BatchOf(Session session, ParsedCommand command) => new(
        [command], command.StaysOnOneKey ? [new(command.Database, command.Names[0])] : [.. command.KeysAmong(options.Databases).Distinct()],
        session.IsResp3);

    private async Task SubscribeAsync(Session session, byte[][] command)
    {
        await session.Keys.WhenIdle();
        session.Subscriptions ??= channels.Open(message => sessions.Push(session, message));
        // It holds the confirmations back until the publishers on other nodes know of them.
        var gate = session.Replies.Reserve();
        await channels.SubscribeAsync(session.Subscriptions, command);
        session.Replies.Fill(gate, []);
    }

    private async ValueTask<Reply?> PublishAsync(Session session, byte[][] command)
    {
        if (channels.LimitOf(command) is { } refusal) return refusal;
        await session.Keys.WhenIdle();
        await (session.Publishes ??= new(session, channels, admission, databases, logger)).AddAsync(command);
        return null;
    }

    /// <summary>The store checks this too, but a transaction is to fail when the command is queued.</summary>
    private void Check(byte[] key)
    {
        if (!KeyNames.Fits(key, limits.MaxKeyBytes))
            throw new CommandException($"ERR the key exceeds {limits.MaxKeyBytes} bytes; a byte that is not UTF-8 counts as 3");
    }
}

/// <summary>Commands without a key that are treated alike.</summary>
internal static class CommandGroups
{
    public static bool IsKeyspace(CommandSpec spec) => spec.Name is "scan" or "keys" or "dbsize" or "randomkey" or "flushdb" or "flushall";

    public static bool IsSubscription(CommandSpec spec) => spec.Name.EndsWith("subscribe", StringComparison.Ordinal);

    public static bool IsAboutScripts(CommandSpec spec) => spec.Name.StartsWith("script|", StringComparison.Ordinal);

    public static bool IsPublish(CommandSpec spec) => spec.Name is "publish" or "spublish";

    public static bool IsChannelQuery(CommandSpec spec) => spec.Name.StartsWith("pubsub|", StringComparison.Ordinal);
}
