using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.Protocol;

namespace OrleansKv.Redis.Listener.Connections;

/// <summary>
/// Serves a connection: reads its commands, and waits where they come faster than they finish. After a lost connection, some clients repeat
/// their whole pipeline, and others their unanswered commands. So it closes at the end of a pipeline, when it has sent all replies.
/// </summary>
internal sealed class RedisHandler(
    Sessions sessions, Dispatcher dispatcher, Permissions permissions, RedisOptions options, TimeProvider time) : ConnectionHandler
{
    private const int MaxUntrustedOutput = 1 << 20;

    private static readonly byte[] TooMany = Reply.Error("ERR max number of clients reached").Encode(isResp3: false);

    private static readonly Reply TooSlow = Reply.Error(
        "UNAVAILABLE Unfinished commands hold as much memory as they may, and this one was the slowest. It has not run.");

    public override Task OnConnectedAsync(ConnectionContext connection)
    {
        // Kestrel's logging scope would otherwise go along with every await of every command.
        using var flow = ExecutionContext.SuppressFlow();
        return Task.Run(() => ServeAsync(connection));
    }

    private async Task ServeAsync(ConnectionContext connection)
    {
        if (sessions.TryOpen(connection) is not { } session)
        {
            sessions.Note(connection.RemoteEndPoint, DropReason.Connections);
            await connection.Transport.Output.WriteAsync(TooMany);
            return;
        }

        var isStillSending = false;
        try
        {
            isStillSending = await ReadAsync(session, connection);
            if (session.Upload.IsEnded) EndUpload(session);
        }
        catch (ProtocolException malformed)
        {
            sessions.Note(session.Remote, malformed.IsHttp ? DropReason.Http : DropReason.Protocol);
            if (!malformed.IsHttp) session.Reply(new CommandException($"ERR Protocol error: {malformed.Message}").Reply);
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            // The connection broke. That is how many clients leave.
        }
        finally
        {
            session.Close();
            session.Upload.Dispose();
            session.Subscriptions?.Dispose();
            await session.PublishAsync();
            await session.Keys.WhenIdle();
            await session.ScriptsStored;
            await session.Replies.CloseAsync();
            if (isStillSending) await DiscardAsync(connection.Transport.Input);
            sessions.Remove(session);
        }
    }

    /// <summary>Input at a closed socket resets the connection, and that can destroy the replies on their way.</summary>
    private async Task DiscardAsync(PipeReader input)
    {
        using var linger = new CancellationTokenSource(options.PipelineGap, time);
        try
        {
            for (ReadResult read = default; !read.IsCompleted; input.AdvanceTo(read.Buffer.End)) read = await input.ReadAsync(linger.Token);
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            // The client has had its time, or is gone.
        }
    }

    private void EndUpload(Session session)
    {
        sessions.Note(session.Remote, DropReason.Upload);
        // Its command may have become whole at the last moment, and has its own reply then.
        if (session.Parser.IsInCommand || session.Transaction.IsOpen) session.Reply(TooSlow);
        session.Parser.Clear();
        session.Transaction.Clear();
    }

    /// <summary>True if it has given up waiting for the end of a pipeline.</summary>
    private async Task<bool> ReadAsync(Session session, ConnectionContext connection)
    {
        var input = connection.Transport.Input;
        session.Parser.IsTrusted = permissions.IsAuthenticated(session);
        PipelineEnd? end = null;
        var delay = new CommitDelay(time);
        while (!session.IsClosing)
        {
            if (session.IsDraining) session.Replies.Pause();
            if (session.AwaitsPipelineEnd) end ??= new(options.PipelineGap, time);
            var read = end is null ? await input.ReadAsync() : await ReadUpToEndAsync(session, input, end);
            if (!session.AwaitsPipelineEnd) end = null;
            session.Keys.ArrivedAt = session.ActiveAt = time.GetTimestamp();
            var held = session.HeldBytes;
            foreach (var segment in read.Buffer)
            {
                var rest = segment;
                while (!session.IsClosing && session.Parser.Read(ref rest) is { } command)
                {
                    await dispatcher.RunAsync(session, command);
                    // The waits below are not the client's fault.
                    if (session.Upload.IsOpen) session.Upload.HoldRest(session.UnfinishedBytes, RequestParser.SizeOf(command));
                    if (!session.Parser.IsTrusted && session.Replies.HeldBytes > MaxUntrustedOutput)
                        sessions.Drop(session, DropReason.Output);
                    await session.Keys.WhenRoom();
                    if (session.Replies.WhenRoom() is not { IsCompleted: false } room) continue;
                    session.Keys.Start();
                    await session.PublishAsync();
                    await room;
                }
            }

            session.Upload.HoldRest(session.UnfinishedBytes, read.Buffer.Length);
            session.Grew(session.HeldBytes - held);
            input.AdvanceTo(read.Buffer.End);
            var waiting = options.StrictOrder && end is null ? session.Keys.NotStarted : 0;
            if (!read.IsCompleted && await delay.WaitForMoreAsync(input, waiting)) continue;
            session.Keys.Start();
            await session.PublishAsync();
            if (read.IsCompleted) return false;
            // A write may yet close the barrier, and the next read must know. What arrives meanwhile then runs together.
            if (options.StrictOrder) await delay.TimeAsync(waiting, session.Keys.WhenIdle());
        }

        return end is { IsOverdue: true };
    }

    /// <summary>
    /// At the pipeline's end, it opens the barrier, or closes a connection that drains. Without an end, only a new connection can tell new
    /// writes from old ones.
    /// </summary>
    private async Task<ReadResult> ReadUpToEndAsync(Session session, PipeReader input, PipelineEnd end)
    {
        var (read, isInCommand) = (input.ReadAsync().AsTask(), session.Parser.IsInCommand);
        if (!await end.WaitAsync(read, isInCommand))
        {
            if (end.IsOverdue && !session.IsDraining) sessions.Note(session.Remote, DropReason.Barrier);
            if (end.IsOverdue) session.Close();
        }
        else if (isInCommand)
        {
            // The pipeline goes on, but its client may be waiting for a reply.
            session.Replies.Resume();
            await read;
            session.Replies.Pause();
        }
        else if (session.IsDraining)
        {
            session.Close();
        }
        else
        {
            session.Barrier.Open();
        }

        return await read;
    }
}
