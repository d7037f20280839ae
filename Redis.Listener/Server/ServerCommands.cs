using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Queue;
using OrleansKv.Coordination;
using OrleansKv.Redis.Listener.Connections;
using OrleansKv.Redis.Listener.Keyspace;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.PubSub;
using OrleansKv.Redis.Listener.Scripts;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Listener.Server;

/// <summary>How many nodes the ring has now.</summary>
internal delegate int RingSize();

/// <summary>The commands without a key.</summary>
internal sealed class ServerCommands(
    Permissions permissions, ClientCommands clients, ServerInfo info, KeyspaceCommands keyspace, Channels channels, Databases databases,
    ServerConfig config, ICoordinatorGrain coordinator, RingSize ringSize, RedisOptions options, TimeProvider time,
    ScriptCommands scripts, SlowLog slowLog, AdmissionControl admission, IAuditTrail audit, ILogger<KeyStore> logger)
{
    private static readonly Reply Pong = Reply.Simple("PONG");

    public ValueTask<Reply> RunAsync(Session session, CommandSpec spec, byte[][] command) =>
        ChangeOf(session, spec) is { } change ? RunAuditedAsync(session, spec, command, change) : ReplyAsync(session, spec, command);

    /// <summary>
    /// For a command of a transaction, before any key changes: the error that it would get here, and not from Redis. Null for none.
    /// </summary>
    public async ValueTask<Reply?> FindLimitAsync(Session session, CommandSpec spec, byte[][] command)
    {
        try
        {
            if (CommandGroups.IsPublish(spec)) return channels.LimitOf(command);
            if (spec.Name == "config|set") config.Set(session, command);
            // It is also loaded for an EVALSHA after it. Its reply comes from a second run, in its turn.
            return spec.Name == "script|load" && await scripts.RunAsync(session, spec.Name, command) is { IsError: true } failure
                ? failure
                : null;
        }
        catch (CommandException refused)
        {
            return refused.IsLimit ? refused.Reply : null;
        }
    }

    /// <summary>What the audit trail says of an administrative command; null for any other.</summary>
    private string? ChangeOf(Session session, CommandSpec spec) => spec.Name switch
    {
        "flushdb" => $"FLUSHDB: delete all keys of the bucket '{databases.BucketOf(session.Database)}'",
        "flushall" => "FLUSHALL: delete all keys of all Redis databases",
        "script|flush" or "script|kill" or "client|kill" or "slowlog|reset" => spec.Name.Replace('|', ' ').ToUpperInvariant(),
        _ => null,
    };

    private async ValueTask<Reply> RunAuditedAsync(Session session, CommandSpec spec, byte[][] command, string change)
    {
        var (who, reply) = (session.Who, await ReplyAsync(session, spec, command));
        var text = reply.Encode(false);
        if (text is not [(byte)'-', ..] || text.AsSpan().StartsWith("-UNKNOWN"u8)) await audit.RecordAsync(who, change, text[0] != '-');
        return reply;
    }

    /// <summary>For the commands without a key that work on data.</summary>
    private async Task<Reply> RunInTurnAsync(Session session, CommandSpec spec, byte[][] command)
    {
        var ticket = admission.Arrive(session.Who, databases.BucketOf(session.Database), ByteStrings.Of(command).Bytes());
        try
        {
            await ticket.WaitAsync(CancellationToken.None);
            return await (CommandGroups.IsPublish(spec)
                ? channels.RunAsync(spec, command, CancellationToken.None)
                : keyspace.RunAsync(spec, command, session.Database, ticket, CancellationToken.None));
        }
        finally
        {
            if (ticket.End()) ticket.RecordSlow(spec.Name.ToUpperInvariant(), null);
        }
    }

    private async ValueTask<Reply> ReplyAsync(Session session, CommandSpec spec, byte[][] command)
    {
        try
        {
            // What these show must include the connection's earlier writes. A PUBLISH comes from a transaction, which keeps that order.
            if (CommandGroups.IsKeyspace(spec) || spec.Name is "wait" or "info") await session.Keys.WhenIdle();
            if (spec.Name is "flushdb" or "flushall")
                return await keyspace.RunAsync(spec, command, session.Database, null, CancellationToken.None);
            if (CommandGroups.IsKeyspace(spec) || CommandGroups.IsPublish(spec)) return await RunInTurnAsync(session, spec, command);
            return spec.Name switch
            {
                "watch" => await session.Transaction.WatchAsync(command),
                "auth" when command.Length > 3 => throw SyntaxError(),
                "auth" => await permissions.AuthenticateAsync(session, command.Length == 3 ? command[1] : null, command[^1]) ?? Reply.Ok,
                "hello" => await HelloAsync(session, command),
                "info" => await info.InfoAsync(session, command),
                "wait" => await WaitAsync(session, command),
                _ when CommandGroups.IsChannelQuery(spec) => await channels.RunAsync(spec, command, CancellationToken.None),
                _ when CommandGroups.IsAboutScripts(spec) => await scripts.RunAsync(session, spec.Name, command),
                _ => Run(session, spec.Name, command),
            };
        }
        catch (CommandException refused)
        {
            return refused.Reply;
        }
        catch (Exception exception)
        {
            logger.CommandFailed(exception);
            const string Reason = "The call to the cluster failed; the node's log says why.";
            var mayHaveRun = spec.IsWrite || CommandGroups.IsPublish(spec);
            return Reply.Error(mayHaveRun ? StoreErrors.Unknown(Reason) : StoreErrors.Unavailable(Reason));
        }
    }

    private Reply Run(Session session, string name, byte[][] command) => name switch
    {
        "ping" when command.Length > 2 => throw ArityError(name),
        "ping" when !session.IsResp3 && session.IsSubscriber =>
            Reply.Array(Reply.Bulk("pong"), command.Length == 2 ? Reply.Bulk(command[1]) : Reply.Bulk("")),
        "ping" or "echo" => command.Length == 2 ? Reply.Bulk(command[1]) : Pong,
        "multi" => session.Transaction.Begin(),
        "discard" when !session.Transaction.IsOpen => Reply.Error("ERR DISCARD without MULTI"),
        "discard" or "unwatch" => session.Transaction.Clear(),
        "select" => Select(session, Integer(command[1])),
        "quit" => Quit(session),
        "reset" => Reset(session),
        "time" => Time(),
        "role" => Reply.Array(Reply.Bulk("master"), Reply.Integer(0), Reply.Array()),
        "acl|whoami" => Reply.Bulk(session.User),
        "function|flush" when command.Length > 3 =>
            throw new CommandException($"ERR unknown subcommand or wrong number of arguments for '{Echo(command[1])}'. Try FUNCTION HELP."),
        "function|flush" when command is [_, _, var mode] && OneOf(mode, "SYNC", "ASYNC") is null =>
            Reply.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option"),
        // Test harnesses send it to get a server without functions, which this is.
        "function|flush" => Reply.Ok,
        "config|get" => config.Get(session, command),
        "config|set" => config.Set(session, command),
        _ => name.Split('|') switch
        {
            ["cluster" or "readonly" or "readwrite" or "asking", ..] => Reply.Error("ERR This instance has cluster support disabled"),
            [var parent, "help"] => CommandTable.Help(parent),
            ["slowlog", var subcommand] => slowLog.Run(session, subcommand, command),
            ["command", ..] => CommandTable.Describe(command),
            ["client", var subcommand] => clients.Run(session, subcommand, command),
            _ => throw new NotSupportedException($"The listener does not run '{name}'."),
        },
    };

    private async Task<Reply> HelloAsync(Session session, byte[][] command)
    {
        var version = session.IsResp3 ? 3L : 2L;
        if (command.Length > 1) version = Integer(command[1], "ERR Protocol version is not an integer or out of range");
        if (version is not (2 or 3)) return Reply.Error("NOPROTO unsupported protocol version");
        // As in Redis 7.0, each option takes effect even if a later one fails.
        for (var i = 2; i < command.Length; i++)
        {
            if (Is(command[i], "setname") && i + 1 < command.Length) session.Name = ClientCommands.LabelOf(command[++i], "Client names");
            else if (!Is(command[i], "auth") || i + 2 >= command.Length)
                throw new CommandException($"ERR Syntax error in HELLO option '{Echo(command[i])}'");
            else if (await permissions.AuthenticateAsync(session, command[++i], command[++i]) is { } refusal) return refusal;
        }

        if (!permissions.IsAuthenticated(session))
        {
            return Reply.Error(
                "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be "
                + "used to authenticate the client and select the RESP protocol version at the same time");
        }

        session.IsResp3 = version == 3;
        return Reply.Map(
            Reply.Bulk("server"), Reply.Bulk("redis"),
            Reply.Bulk("version"), Reply.Bulk(CommandTable.RedisVersion),
            Reply.Bulk("proto"), Reply.Integer(version),
            Reply.Bulk("id"), Reply.Integer(session.Id),
            Reply.Bulk("mode"), Reply.Bulk("standalone"),
            Reply.Bulk("role"), Reply.Bulk("master"),
            Reply.Bulk("modules"), Reply.Array());
    }

    /// <summary>Each acknowledged write is on a majority. That is all the node knows, so there is nothing to wait for.</summary>
    private async Task<Reply> WaitAsync(Session session, byte[][] command)
    {
        Integer(command[1]);
        if (Integer(command[2], "ERR timeout is not an integer or out of range") < 0) return Reply.Error("ERR timeout is negative");
        var bucket = await coordinator.GetBucketAsync(databases.BucketOf(session.Database), CancellationToken.None);
        if (bucket.Error is { } error) return StoreErrors.ReplyOf(error.NotDone());
        return Reply.Integer(Math.Min(bucket.Properties!.N, ringSize()) / 2);
    }

    private Reply Select(Session session, long index)
    {
        if (index != (int)index) return Reply.Error($"ERR value is out of range, value must between {int.MinValue} and {int.MaxValue}");
        if (index < 0 || index >= options.Databases) return Reply.Error("ERR DB index is out of range");
        session.Database = (int)index;
        return Reply.Ok;
    }

    private static Reply Quit(Session session)
    {
        session.Close();
        return Reply.Ok;
    }

    private Reply Reset(Session session)
    {
        session.Transaction.Clear();
        session.Subscriptions?.Dispose();
        (session.Subscriptions, session.Database, session.IsResp3, session.Name) = (null, 0, false, "");
        // As in Redis, this ends CLIENT REPLY OFF, but a SKIP still applies to its own reply.
        if (session.Muted == long.MaxValue) session.Muted = 0;
        permissions.LogOut(session);
        return Reply.Simple("RESET");
    }

    private Reply Time()
    {
        var (seconds, ticks) = Math.DivRem((time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks, TimeSpan.TicksPerSecond);
        return Reply.Array(Reply.Bulk(Digits(seconds)), Reply.Bulk(Digits(ticks / TimeSpan.TicksPerMicrosecond)));
    }
}
