using System.Text;
using OrleansKv.Redis.Listener.Scripts;

namespace OrleansKv.Redis.Listener.PubSub;

/// <summary>PUBLISH and PUBSUB. Every node runs the command for its own subscribers, and this one adds up the answers.</summary>
internal sealed class Channels
{
    private readonly SubscriberTable _table = new();
    private readonly IBroadcast _broadcast;
    private readonly ScriptCommands _scripts;

    public Channels(IBroadcast broadcast, ScriptCommands scripts)
    {
        (_broadcast, _scripts) = (broadcast, scripts);
        // In order, and off the caller's thread, which also carries the messages of consensus.
        var queue = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;
        broadcast.Listen(command => Task.Factory.StartNew(
            () => Answer(command), CancellationToken.None, TaskCreationOptions.RunContinuationsAsynchronously, queue));
    }

    public Subscriptions Open(Action<Reply> push) => new(_table, push);

    /// <summary>Messages keep their order if each is published after the call for the one before has ended.</summary>
    public async Task<Reply> RunAsync(CommandSpec spec, byte[][] command, CancellationToken cancellationToken)
    {
        if (spec.Name == "pubsub|help") return CommandTable.Help("pubsub");
        if (spec.Name is "pubsub|channels" or "pubsub|shardchannels" && command.Length > 3)
            return Reply.Error($"ERR unknown subcommand or wrong number of arguments for '{Operands.Echo(command[1])}'. Try PUBSUB HELP.");
        if (LimitOf(command) is { } refusal) return refusal;
        var answers = await _broadcast.SendAsync(command).WaitAsync(cancellationToken);
        if (spec.Name is "publish" or "spublish") return Sum(0);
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

    /// <summary>Takes the three arguments of each PUBLISH of a script, which has checked them.</summary>
    public async Task PublishAsync(IEnumerable<byte[]> arguments)
    {
        foreach (var command in arguments.Chunk(3)) await _broadcast.SendAsync(command);
    }

    private static BroadcastDone Listed(byte[][]? names) =>
        new([], names is null ? null : ByteStrings.Of(names));

    private BroadcastDone Answer(byte[][] command)
    {
        var name = CommandTable.Find(command, out _)?.Name;
        if (name is "script|flush" or "script|kill") return _scripts.Answer(name);
        var kind = name is "spublish" or "pubsub|shardnumsub" or "pubsub|shardchannels" ? ChannelKind.Shard : ChannelKind.Channel;
        lock (_table.Lock)
        {
            return name switch
            {
                "publish" or "spublish" => new([_table.Publish(kind, command[1], command[2])], null),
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
