using System.Text;
using OrleansKv.Redis.Listener.Scripts;

namespace OrleansKv.Redis.Listener.PubSub;

/// <summary>PUBLISH and PUBSUB. Each node runs the command for its own subscribers, and this one adds up the answers.</summary>
internal sealed class Channels
{
    /// <summary>A PUBLISH or SPUBLISH has so many words. Between nodes, one command has those of several.</summary>
    private const int MessageWords = 3;

    /// <summary>A command between nodes ends with the message at which it reaches this size.</summary>
    public const int BatchBytes = 128 * 1024;

    private readonly InterestLeases _leases;
    private readonly SubscriberTable _table = new();
    private readonly IBroadcast _broadcast;
    private readonly ScriptCommands _scripts;

    public Channels(IBroadcast broadcast, ScriptCommands scripts, TimeProvider time)
    {
        (_broadcast, _scripts, _leases) = (broadcast, scripts, new(broadcast, time));
        // In order, and off the caller's thread, which also carries the messages of consensus.
        var queue = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;
        broadcast.Listen(command => Task.Factory.StartNew(
            () => Answer(command), CancellationToken.None, TaskCreationOptions.RunContinuationsAsynchronously, queue));
    }

    public Subscriptions Open(Action<Reply> push) => new(_table, push);

    /// <summary>Runs a form of SUBSCRIBE or UNSUBSCRIBE. Its replies must be held back until the task has completed.</summary>
    public Task SubscribeAsync(Subscriptions subscriptions, byte[][] command)
    {
        lock (_table.Lock)
        {
            var names = _table.NamesAdded;
            subscriptions.Run(command);
            return _leases.RevokeAsync(hasNewName: _table.NamesAdded > names);
        }
    }

    /// <summary>Messages keep their order if each is published after the call for the one before has ended.</summary>
    public async Task<Reply> RunAsync(CommandSpec spec, byte[][] command, CancellationToken cancellationToken)
    {
        if (spec.Name == "pubsub|help") return CommandTable.Help("pubsub");
        if (spec.Name is "pubsub|channels" or "pubsub|shardchannels" && command.Length > 3)
            return Reply.Error($"ERR unknown subcommand or wrong number of arguments for '{Operands.Echo(command[1])}'. Try PUBSUB HELP.");
        if (LimitOf(command) is { } refusal) return refusal;
        if (spec.Name is "publish" or "spublish") return Reply.Integer((await PublishAsync(command).WaitAsync(cancellationToken))[0]);
        var answers = await _broadcast.SendAsync(command).WaitAsync(cancellationToken);
        if (spec.Name is "pubsub|numsub" or "pubsub|shardnumsub")
            return Reply.Array(command.Skip(2).SelectMany((channel, i) => new[] { Reply.Bulk(channel), Sum(i) }));
        if (Array.Exists(answers, static answer => answer.Names is null))
            return Reply.Error("ERR There are too many channels to list. Use a narrower or simpler pattern.");
        var names = answers.SelectMany(static answer => answer.Names!.Value.Items)
            .DistinctBy(Encoding.Latin1.GetString);
        return spec.Name == "pubsub|numpat" ? Reply.Integer(names.Count()) : Reply.Array(names.Select(static name => Reply.Bulk(name)));

        Reply Sum(int i) => Reply.Integer(answers.Sum(answer => answer.Counts.ElementAtOrDefault(i)));
    }

    /// <summary>Null if the channel's name and the message fit.</summary>
    public Reply? LimitOf(byte[][] command) => command[1].Length > SubscriberTable.MaxNameBytes ? SubscriberTable.NameTooLong
        : command.Skip(2).Sum(static argument => Math.Max(1L, argument.Length)) > _broadcast.MaxBytes
            ? Reply.Error($"ERR The message is too large: {_broadcast.MaxBytes} bytes is the limit.")
            : null;

    /// <summary>Takes the three words of each PUBLISH, which are checked. Returns the number of receivers of each.</summary>
    public async Task<long[]> PublishAsync(IEnumerable<byte[]> words)
    {
        byte[][][] messages = [.. words.Chunk(MessageWords)];
        var counts = new long[messages.Length];
        for (int first = 0, end; first < messages.Length; first = end)
        {
            var (bytes, hasBatches) = (0L, _broadcast.HasBatches);
            for (end = first; end < messages.Length && bytes < (hasBatches ? BatchBytes : 1); end++)
                bytes += ByteStrings.Of(messages[end]).Bytes();
            var batch = Enumerable.Range(first, end - first).ToArray();
            var sent = _broadcast.Others.Select(node => (Node: node, Interest: hasBatches ? _leases.Of(node) : Interest.All))
                .Select(each => (each.Node, Indexes: Array.FindAll(batch, i => each.Interest.Covers(messages[i][1]))))
                .Where(static each => each.Indexes.Length > 0)
                .Select(each => (each.Indexes, Answer: _broadcast.SendAsync(each.Node, [.. each.Indexes.SelectMany(i => messages[i])])))
                .ToList();
            Deliver(messages[first..end]).CopyTo(counts, first);
            foreach (var (indexes, answer) in sent)
                foreach (var (i, count) in indexes.Zip((await answer).Counts)) counts[i] += count;
        }

        return counts;
    }

    private long[] Deliver(IEnumerable<byte[][]> messages)
    {
        lock (_table.Lock)
        {
            return [.. messages.Select(message =>
                _table.Publish(Operands.Is(message[0], "spublish") ? ChannelKind.Shard : ChannelKind.Channel, message[1], message[2]))];
        }
    }

    private BroadcastDone Lease(byte[] node)
    {
        lock (_table.Lock)
        {
            _leases.Give(node);
            return new([1], ByteStrings.Of(_table.Summarize().Write()));
        }
    }

    private static BroadcastDone Listed(byte[][]? names) =>
        new([], names is null ? null : ByteStrings.Of(names));

    private BroadcastDone Answer(byte[][] command)
    {
        if (Operands.OneOf(command[0], "publish", "spublish") is not null) return new([.. Deliver(command.Chunk(MessageWords))], null);
        if (command[0].AsSpan().SequenceEqual(InterestLeases.AskWord)) return Lease(command[1]);
        if (command[0].AsSpan().SequenceEqual(InterestLeases.RevokeWord))
        {
            _leases.Drop(command[1]);
            return new([1], null);
        }

        var name = CommandTable.Find(command, out _)?.Name;
        if (name is "script|flush" or "script|kill") return _scripts.Answer(name);
        var kind = name is "pubsub|shardnumsub" or "pubsub|shardchannels" ? ChannelKind.Shard : ChannelKind.Channel;
        lock (_table.Lock)
        {
            return name switch
            {
                "pubsub|numsub" or "pubsub|shardnumsub" => new([.. command.Skip(2).Select(channel => _table.CountOf(kind, channel))], null),
                "pubsub|channels" or "pubsub|shardchannels" => Listed(_table.List(kind, command.ElementAtOrDefault(2))),
                "pubsub|numpat" => Listed(_table.List(ChannelKind.Pattern, pattern: null)),
                // From a node of a later release.
                _ => BroadcastDone.Nothing,
            };
        }
    }
}

internal static class PubSubServices
{
    public static IServiceCollection AddPubSub(this IServiceCollection services) => services.AddSingleton<Channels>();
}
