using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Memory;
using OrleansKv.Admission.Queue;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.Protocol;
using OrleansKv.Redis.Listener.PubSub;
using OrleansKv.Redis.Listener.Server;
using OrleansKv.Redis.Listener.Transactions;

namespace OrleansKv.Redis.Listener.Connections;

/// <summary>The state of one connection. Its own commands change it, one at a time; other threads only look at it, or close it.</summary>
internal sealed class Session
{
    private readonly ConnectionContext _connection;
    private readonly ClientLimits _limits;
    private readonly CancellationTokenSource _aborted = new();
    private readonly string? _address;
    private volatile bool _isClosing, _isDraining;
    private int _isAborted;

    public Session(
        long id, ConnectionContext connection, IKeyStore store, ClientLimits limits, RedisOptions options, BufferShare uploads, long now)
    {
        (Id, _connection, _limits) = (id, connection, limits);
        (Remote, Local) = (connection.RemoteEndPoint as IPEndPoint, connection.LocalEndPoint);
        _address = Requester.Of(null, Remote?.Address).Address;
        Handle = connection.Features.Get<IConnectionSocketFeature>()?.Socket.SafeHandle.DangerousGetHandle() ?? -1;
        OpenedAt = ActiveAt = TrustedAt = now;
        Parser = new(options.MaxRequestBytes);
        Upload = new(uploads, Close);
        Replies = new(connection.Transport.Output, options);
        Transaction = new(this, options);
        Barrier = new(this, options);
        Keys = new(
            store, new(Replies, _aborted.Token) { SpendRequests = SpendRequests, Who = () => Who, IsStopped = () => Barrier.IsClosed },
            options);
    }

    public long Id { get; }
    public IPEndPoint? Remote { get; }
    public EndPoint? Local { get; }
    public nint Handle { get; }
    public RequestParser Parser { get; }

    /// <summary>Holds the <see cref="UnfinishedBytes"/>.</summary>
    public ClientBuffer Upload { get; }

    public ReplyQueue Replies { get; }
    public KeyQueues Keys { get; }
    public Transaction Transaction { get; }
    public WriteBarrier Barrier { get; }
    public Subscriptions? Subscriptions { get; set; }
    public Publishes? Publishes { get; set; }

    /// <summary>Is told by how many bytes the connection's buffers have grown. Call it under no lock.</summary>
    public Action<long> Grew { get; init; } = static _ => { };

    public Refusals? Refusals { get; init; }

    /// <summary>The command that is being dispatched. Null for a client that has not authenticated, whose errors do not count.</summary>
    public byte[][]? Command { get; set; }

    /// <summary>Completes when no reply waits for a new script to be stored.</summary>
    public Task ScriptsStored { get; set; } = Task.CompletedTask;

    public int Database { get; set; }
    public bool IsResp3 { get; set; }
    public string Name { get; set; } = "";
    public string LibraryName { get; set; } = "";
    public string LibraryVersion { get; set; } = "";
    public string LastCommand { get; set; } = "NULL";

    /// <summary>How many of the next replies CLIENT REPLY has turned off.</summary>
    public long Muted { get; set; }

    /// <summary>CLIENT NO-EVICT: where buffers take too much memory, others are closed first.</summary>
    public bool IsSpared { get; set; }

    /// <summary>The secret of the last successful AUTH. Each command checks it again.</summary>
    public string? KeyText { get; set; }

    /// <summary>Null where no key is needed.</summary>
    public AccessKey? Key { get; set; }

    public ClientBudget? Budget { get; set; }

    /// <summary>Whether a write of it may have run, which its client might repeat if the connection were lost.</summary>
    public bool HasWritten { get; set; }

    public long OpenedAt { get; }
    public long ActiveAt { get; set; }

    /// <summary>When the sweep last saw it authenticated.</summary>
    public long TrustedAt { get; set; }

    /// <summary>When the sweep last saw that it reads its replies.</summary>
    public (long Flushes, long At) Progress { get; set; } = (-1, 0);

    public string User => Key?.Name ?? "default";
    public Requester Who => new(Key?.Name, _address);
    public bool IsSubscriber => Subscriptions is { Count: > 0 };
    public bool IsClosing => _isClosing;
    public bool IsDraining => _isDraining;
    public bool AwaitsPipelineEnd => _isDraining || Barrier.IsClosed;
    public bool IsAborted => _aborted.IsCancellationRequested;

    /// <summary>What waits for more from the client: a part of a command, and a transaction before its EXEC.</summary>
    public long UnfinishedBytes => Parser.HeldBytes + Transaction.HeldBytes;

    /// <summary>An upload that was ended is about to be released, and nobody else is to pay for it.</summary>
    public long HeldBytes => (Upload.IsEnded ? 0 : UnfinishedBytes) + Keys.HeldBytes + Replies.HeldBytes;

    /// <summary>Sends the messages that wait for more of their kind.</summary>
    public Task PublishAsync() => Publishes?.FlushAsync() ?? Task.CompletedTask;

    public void Reply(Reply reply) => ReplyLater().Send(reply);

    /// <summary>Takes the current command's place among the replies.</summary>
    public LaterReply ReplyLater() => new(this, Replies.Reserve(), IsResp3, Muted > 0, Barrier.Write, Command);

    public void Spend(long bytes) => _limits.Spend(Budget, bytes);

    public void SpendRequests(int count)
    {
        if (Budget is { } budget) _limits.SpendRequests(budget, count);
    }

    /// <summary>Closes at the end of the client's pipeline. Replies are held back until then, so that it begins no other.</summary>
    public void Drain()
    {
        _isDraining = true;
        _connection.Transport.Input.CancelPendingRead();
    }

    /// <summary>Takes no more commands, and closes when those under way are answered.</summary>
    public void Close()
    {
        _isClosing = true;
        _connection.Transport.Input.CancelPendingRead();
    }

    /// <summary>Closes at once, and drops the commands that wait. False if it was aborted before.</summary>
    public bool Abort()
    {
        _isClosing = true;
        if (Interlocked.Exchange(ref _isAborted, 1) == 1) return false;
        // The caller may be a grain, or hold a lock.
        _ = _aborted.CancelAsync();
        ThreadPool.UnsafeQueueUserWorkItem(static connection => connection.Abort(), _connection, preferLocal: false);
        return true;
    }
}

/// <summary>A command's place among the replies, with the connection's settings at that point.</summary>
internal readonly struct LaterReply(
    Session session, ReplyQueue.Place place, bool isResp3, bool isMuted, byte[][]? write, byte[][]? command)
{
    public void Send(Reply reply) => Send(reply.Encode(isResp3));

    public void Send(CommandResult result) =>
        Send(result.Error is { } error ? StoreErrors.ReplyOf(error).Encode(isResp3) : result.Replies.Items[0]);

    private void Send(byte[] reply)
    {
        if (reply is [(byte)'-', ..]) RedisMeter.CountError(reply);
        if (command is not null && (reply is [(byte)'-', ..] || Operands.Is(command[0], "exec"))) session.Refusals?.Note(command, reply);
        if (write is not null) session.Barrier.Note(write, reply);
        if (write is not null) session.HasWritten = true;
        session.Spend(reply.Length);
        session.Replies.Fill(place, isMuted ? [] : reply);
        session.Grew(reply.Length);
    }
}
