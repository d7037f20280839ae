using OrleansKv.Redis.Listener.Connections;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.Server;

namespace OrleansKv.Redis.Listener.Scripts;

/// <summary>SCRIPT and its subcommands.</summary>
internal sealed class ScriptCommands(
    ScriptCache cache, ScriptThreads threads, IBroadcast broadcast, RingSize ringSize, TimeProvider time)
{
    /// <summary>Up to this size, a script is compiled on the pool's thread, and its connection goes on while it is stored.</summary>
    private const int SmallBytes = 4 * 1024;

    public async ValueTask<Reply> RunAsync(Session session, string name, byte[][] command)
    {
        if (name == "script|help") return CommandTable.Help("script");
        if (name == "script|load") return await LoadAsync(await CheckAsync(command[2]), command[2]);
        if (name == "script|flush") return await FlushAsync(session, command);
        if (name == "script|kill")
        {
            var killed = (await broadcast.SendAsync(command)).Sum(static answer => answer.Counts.Sum());
            return killed > 0 ? Reply.Ok : Reply.Error("NOTBUSY No scripts in execution right now.");
        }

        var found = new List<Reply>();
        foreach (var sha1 in command.Skip(2)) found.Add(Reply.Integer(await cache.FindAsync(sha1) is not null));
        return Reply.Array(found);
    }

    /// <summary>SCRIPT LOAD outside a transaction. The loads of a pipeline share their writes.</summary>
    public async ValueTask StartLoadAsync(Session session, byte[] source)
    {
        var loading = LoadAsync(await CheckAsync(source), source);
        await GoOnAsync(session, source, SendAsync(session.ReplyLater()));

        async Task SendAsync(LaterReply reply) => reply.Send(await loading);
    }

    /// <summary>For EVAL, which also runs if its script cannot be stored. Its reply waits, so that EVALSHA then works anywhere.</summary>
    public async ValueTask RememberAsync(Session session, byte[] source)
    {
        var storing = cache.AddAsync(await CheckAsync(source), source, isLoaded: false);
        if (!storing.IsCompleted) await GoOnAsync(session, source, ReleaseAsync(session.Replies.Reserve()));

        async Task ReleaseAsync(ReplyQueue.Place place)
        {
            await storing;
            session.Replies.Fill(place, []);
        }
    }

    /// <summary>This node's part of a SCRIPT KILL or SCRIPT FLUSH from any node.</summary>
    public BroadcastDone Answer(string name)
    {
        if (name == "script|kill") return new([threads.Kill()], null);
        cache.Doubt();
        return new([1], null);
    }

    private static Task GoOnAsync(Session session, byte[] source, Task storing)
    {
        if (source.Length > SmallBytes) return storing;
        session.ScriptsStored = session.ScriptsStored.IsCompleted ? storing : Task.WhenAll(session.ScriptsStored, storing);
        return Task.CompletedTask;
    }

    /// <summary>Returns the name of a script that compiles.</summary>
    private async ValueTask<string> CheckAsync(byte[] source)
    {
        if (source.Length > ScriptSource.MaxBytes)
            throw new CommandException($"ERR the script exceeds {ScriptSource.MaxBytes} bytes") { IsLimit = true };
        var name = ScriptSource.Sha1Of(source);
        await cache.RefreshAsync();
        if (cache.Holds(name)) return name;
        if (source.Length <= SmallBytes) ScriptSource.Compile(source);
        else await threads.RunAsync(ScriptEffort.Medium, Timeout.InfiniteTimeSpan, _ => ScriptSource.Compile(source));
        return name;
    }

    private async Task<Reply> LoadAsync(string name, byte[] source) =>
        await cache.AddAsync(name, source, isLoaded: true) is { } error ? StoreErrors.ReplyOf(error.NotDone()) : Reply.Bulk(name);

    private async Task<Reply> FlushAsync(Session session, byte[][] command)
    {
        if (command.Length > 3 || (command is [_, _, var mode] && Operands.OneOf(mode, "SYNC", "ASYNC") is null))
            return Reply.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        await session.ScriptsStored;
        if (await cache.FlushAsync() is { } error) return StoreErrors.ReplyOf(error);
        var told = (await broadcast.SendAsync(command)).Sum(static answer => answer.Counts.Sum());
        if (told < ringSize()) await Task.Delay(ScriptCache.Trust, time);
        return Reply.Ok;
    }
}
