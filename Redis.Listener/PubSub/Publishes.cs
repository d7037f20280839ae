using OrleansKv.Admission.Queue;
using OrleansKv.Redis.Listener.Connections;
using OrleansKv.Redis.Listener.Keyspace;

namespace OrleansKv.Redis.Listener.PubSub;

/// <summary>
/// The PUBLISH commands in a row of one connection's pipeline. They are sent together, before any other command of the connection runs,
/// and before it waits for its client.
/// </summary>
internal sealed class Publishes(Session session, Channels channels, AdmissionControl admission, Databases databases, ILogger logger)
{
    /// <summary>A subscriber gets so many messages without a chance to read.</summary>
    private const int MaxMessages = 512;

    /// <summary>So many messages cost about as much as a request for one key.</summary>
    private const int MessagesPerKey = 8;

    private static readonly Reply Failed = Reply.Error(StoreErrors.Unknown("The message could not be sent; the node's log says why."));

    private readonly List<byte[]> _words = [];
    private readonly List<LaterReply> _replies = [];
    private long _bytes;

    public Task AddAsync(byte[][] command)
    {
        _words.AddRange(command);
        _replies.Add(session.ReplyLater());
        _bytes += ByteStrings.Of(command).Bytes();
        return _replies.Count < MaxMessages && _bytes < Channels.BatchBytes ? Task.CompletedTask : FlushAsync();
    }

    public async Task FlushAsync()
    {
        if (_replies.Count == 0) return;
        var ticket = admission.Arrive(session.Who, databases.BucketOf(session.Database), _bytes, 1 + (_replies.Count / MessagesPerKey));
        ticket.Requests = _replies.Count;
        try
        {
            await ticket.WaitAsync(CancellationToken.None);
            foreach (var (reply, count) in _replies.Zip(await channels.PublishAsync(_words))) reply.Send(Reply.Integer(count));
        }
        catch (Exception exception)
        {
            logger.CommandFailed(exception);
            foreach (var reply in _replies) reply.Send(Failed);
        }
        finally
        {
            if (ticket.End()) ticket.RecordSlow("PUBLISH", null);
            _words.Clear();
            _replies.Clear();
            _bytes = 0;
        }
    }
}
