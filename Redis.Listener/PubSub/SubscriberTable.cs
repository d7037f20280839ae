using System.Text;

namespace OrleansKv.Redis.Listener.PubSub;

/// <summary>The three namespaces of subscriptions.</summary>
internal enum ChannelKind
{
    Channel,
    Pattern,
    Shard,
}

/// <summary>The subscribers of this node. Names are Latin-1 strings, one character for each byte. Use it under its lock.</summary>
internal sealed class SubscriberTable
{
    public const int MaxNameBytes = CommandTable.MaxChannelBytes;

    public static readonly Reply NameTooLong = Reply.Error($"ERR A channel or pattern may have at most {MaxNameBytes} bytes.");

    private const int NameOverhead = 128;
    private const int MaxListedBytes = 16 << 20;
    private const long MaxMatchSteps = 100_000_000;

    private readonly Dictionary<string, (byte[] Name, HashSet<Subscriptions> Subscribers)>[] _entries = [[], [], []];
    private readonly long[] _bytes = new long[3];

    public Lock Lock { get; } = new();

    /// <summary>Rises when a name gets its first subscriber.</summary>
    public long NamesAdded { get; private set; }

    /// <summary>Patterns get less room, because each message is matched against all of them.</summary>
    public static long MaxBytesOf(ChannelKind kind) => kind == ChannelKind.Pattern ? 2 << 20 : 64 << 20;

    public static long SizeOf(string name) => name.Length + NameOverhead;

    public long BytesOf(ChannelKind kind) => _bytes[(int)kind];

    public void Add(ChannelKind kind, string name, Subscriptions subscriber)
    {
        if (!_entries[(int)kind].TryGetValue(name, out var entry))
        {
            _entries[(int)kind][name] = entry = (Encoding.Latin1.GetBytes(name), []);
            NamesAdded++;
        }

        entry.Subscribers.Add(subscriber);
        _bytes[(int)kind] += SizeOf(name);
    }

    public void Remove(ChannelKind kind, string name, Subscriptions subscriber)
    {
        var subscribers = _entries[(int)kind][name].Subscribers;
        subscribers.Remove(subscriber);
        if (subscribers.Count == 0) _entries[(int)kind].Remove(name);
        _bytes[(int)kind] -= SizeOf(name);
    }

    public long CountOf(ChannelKind kind, byte[] name) => SubscribersOf(kind, name)?.Count ?? 0;

    /// <summary>Returns the number of subscriptions that got the message.</summary>
    public long Publish(ChannelKind kind, byte[] channel, byte[] message)
    {
        var count = 0L;
        if (SubscribersOf(kind, channel) is { } direct) Send(direct, Reply.Bulk(kind == ChannelKind.Shard ? "smessage" : "message"));
        if (kind == ChannelKind.Shard) return count;
        foreach (var (pattern, subscribers) in _entries[(int)ChannelKind.Pattern].Values)
            if (Glob.Matches(pattern, channel)) Send(subscribers, Reply.Bulk("pmessage"), Reply.Bulk(pattern));
        return count;

        void Send(HashSet<Subscriptions> subscribers, params Reply[] head)
        {
            var shared = new SharedReply(Reply.Push([.. head, Reply.Bulk(channel), Reply.Bulk(message)]));
            count += subscribers.Count;
            foreach (var subscriber in subscribers) subscriber.Push(shared);
        }
    }

    public Interest Summarize()
    {
        var (channels, shards) = (_entries[(int)ChannelKind.Channel].Values, _entries[(int)ChannelKind.Shard].Values);
        var patterns = _entries[(int)ChannelKind.Pattern].Values;
        return channels.Count + shards.Count > Interest.MaxChannels || patterns.Count > Interest.MaxPatterns
            ? Interest.All
            : Interest.Of(channels.Concat(shards).Select(static entry => entry.Name), [.. patterns.Select(static entry => entry.Name)]);
    }

    /// <summary>Null if the names are too many, or take too long to match.</summary>
    public byte[][]? List(ChannelKind kind, byte[]? pattern)
    {
        var steps = MaxMatchSteps;
        var names = _entries[(int)kind].Values.Select(static entry => entry.Name)
            .Where(name => pattern is null || Glob.Matches(pattern, name, ref steps)).ToArray();
        return steps < 0 || names.Sum(static name => name.Length + NameOverhead) > MaxListedBytes ? null : names;
    }

    private HashSet<Subscriptions>? SubscribersOf(ChannelKind kind, byte[] name) =>
        _entries[(int)kind].GetValueOrDefault(Encoding.Latin1.GetString(name)).Subscribers;

    /// <summary>Encodes a message once for each protocol, however many subscribers queue it.</summary>
    private sealed class SharedReply(Reply message) : Reply
    {
        private byte[]? _resp2, _resp3;

        public override long Length(bool isResp3) => message.Length(isResp3);

        public override byte[] Encode(bool isResp3) => isResp3 ? _resp3 ??= message.Encode(isResp3) : _resp2 ??= message.Encode(isResp3);

        protected override int Write(Span<byte> target, bool isResp3)
        {
            var bytes = Encode(isResp3);
            bytes.CopyTo(target);
            return bytes.Length;
        }
    }
}
