using System.Net;
using Microsoft.AspNetCore.Connections;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Load;
using OrleansKv.Admission.Memory;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.Server;

namespace OrleansKv.Redis.Listener.Connections;

/// <summary>The node's open connections, and the limits that time or their sum decide.</summary>
internal sealed class Sessions(
    IKeyStore store, Refusals refusals, ClientLimits limits, Permissions permissions, RedisOptions options, TimeProvider time,
    RecentOverload overload, ILogger<Sessions> logger)
{
    /// <summary>How long a client may read nothing while it has to.</summary>
    public static readonly TimeSpan Stall = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new(), _evicting = new();
    private readonly HashSet<Session> _open = [];

    /// <summary>Half of all buffers, so that clients which stop sending do not get the others disconnected.</summary>
    private readonly BufferShare _uploads = new(BufferKind.Upload, int.MaxValue, options.MaxBufferedBytes / 2, overload, time);
    private volatile bool _isStopping, _isRefusing;
    private long _growth;

    public long Accepted { get; private set; }

    public long Rejected { get; private set; }

    /// <summary>Whether the node stops, and has no time left to run the rest of the pipelines.</summary>
    public bool IsRefusing => _isRefusing;

    public Session[] All()
    {
        lock (_lock) return [.. _open];
    }

    /// <summary>Null if there are too many.</summary>
    public Session? TryOpen(ConnectionContext connection)
    {
        lock (_lock)
        {
            if (_open.Count >= options.MaxConnections)
            {
                Rejected++;
                return null;
            }

            var session = new Session(++Accepted, connection, store, limits, options, _uploads, time.GetTimestamp())
            {
                Grew = NoteGrowth,
                Refusals = refusals,
            };
            _open.Add(session);
            RedisMeter.CountConnections(1);
            if (_isStopping) session.Close();
            return session;
        }
    }

    public void Remove(Session session)
    {
        lock (_lock) _open.Remove(session);
        RedisMeter.CountConnections(-1);
    }

    public void DrainAll()
    {
        lock (_lock) _isStopping = true;
        foreach (var session in All()) session.Drain();
    }

    public void RefuseAll() => _isRefusing = true;

    public void CloseAll()
    {
        foreach (var session in All()) session.Close();
    }

    /// <summary>Hands a subscriber a message, without waiting for it.</summary>
    public void Push(Session session, Reply message)
    {
        if (session.IsClosing) return;
        if (session.IsSubscriber && !permissions.MayListen(session)) Drop(session, DropReason.Unauthenticated);
        else if (session.Replies.HeldBytes > options.MaxSubscriberBytes) Drop(session, DropReason.Output);
        else session.Replies.Add(message.Encode(session.IsResp3));
    }

    /// <summary>Closes the connections that are over a limit. Runs once a second.</summary>
    public void Sweep()
    {
        var (all, now) = (All(), time.GetTimestamp());
        foreach (var session in all)
        {
            if (permissions.IsAuthenticated(session)) session.TrustedAt = now;
            var mustRead = session.Replies.IsFull || (session.IsClosing && session.Replies.IsSending);
            if (!mustRead || session.Replies.Flushes != session.Progress.Flushes) session.Progress = (session.Replies.Flushes, now);
            else session.Replies.WidenWindow();

            var isLate = time.GetElapsedTime(session.TrustedAt, now) > options.AuthTimeout;
            if (isLate || (session.IsSubscriber && !permissions.MayListen(session))) Drop(session, DropReason.Unauthenticated);
            else if (time.GetElapsedTime(session.Progress.At, now) > Stall) Relieve(session, session.HeldBytes, DropReason.Output);
        }

        Evict();
    }

    public void Drop(Session session, string reason)
    {
        if (session.Abort()) Note(session.Remote, reason);
    }

    public void Note(EndPoint? client, string reason)
    {
        RedisMeter.Dropped.Add(1, reason);
        logger.ClientDropped(client, reason);
        if (reason is DropReason.Memory or DropReason.Connections) overload.NoteRefusal(reason);
    }

    /// <summary>A client that has written loses its large replies rather than its connection, if that frees most of its memory.</summary>
    private void Relieve(Session session, long heldBytes, string reason)
    {
        var maySpare = session is { HasWritten: true, Subscriptions: null, IsClosing: false };
        if (maySpare) session.Replies.Shed();
        if (!maySpare || session.HeldBytes > heldBytes / 2) Drop(session, reason);
    }

    /// <summary>Clients can fill the heap in less time than there is between two sweeps.</summary>
    private void NoteGrowth(long bytes)
    {
        if (bytes > 0 && Interlocked.Add(ref _growth, bytes) > options.MaxBufferedBytes / 8) Evict();
    }

    private void Evict()
    {
        Volatile.Write(ref _growth, 0);
        lock (_evicting)
        {
            // Nobody else is to pay for buffers that are being released.
            var held = All().Where(static each => !each.IsAborted)
                .Select(static each => (Session: each, Bytes: each.HeldBytes)).ToList();
            var excess = held.Sum(static each => each.Bytes) - options.MaxBufferedBytes;
            if (excess <= 0) return;
            foreach (var (session, bytes) in held.OrderBy(static each => each.Session.IsSpared).ThenByDescending(static each => each.Bytes))
            {
                if (excess <= 0 || bytes == 0) continue;
                excess -= bytes;
                Relieve(session, bytes, DropReason.Memory);
            }
        }
    }
}
