using System.Text;

namespace OrleansKv.Redis.Listener.PubSub;

/// <summary>The subscriptions of one connection.</summary>
/// <param name="table">Those of the node.</param>
/// <param name="push">Queues a confirmation, a message or an error. It is called under the table's lock, and must not block.</param>
internal sealed class Subscriptions(SubscriberTable table, Action<Reply> push) : IDisposable
{
    /// <summary>A quarter, so that one connection leaves room for others.</summary>
    private const int ShareOfNode = 4;

    private readonly HashSet<string>[] _names = [[], [], []];
    private readonly long[] _bytes = new long[3];

    public int ChannelCount => _names[(int)ChannelKind.Channel].Count;

    public int PatternCount => _names[(int)ChannelKind.Pattern].Count;

    public int ShardCount => _names[(int)ChannelKind.Shard].Count;

    public int Count => ChannelCount + PatternCount + ShardCount;

    /// <summary>Runs a form of SUBSCRIBE or UNSUBSCRIBE, under the table's lock. It pushes its replies, as for messages.</summary>
    public void Run(byte[][] command)
    {
        var verb = Operands.NameOf(command);
        var kind = verb switch
        {
            "psubscribe" or "punsubscribe" => ChannelKind.Pattern,
            "ssubscribe" or "sunsubscribe" => ChannelKind.Shard,
            _ => ChannelKind.Channel,
        };
        var names = command.Skip(1).Select(Encoding.Latin1.GetString).ToList();
        if (verb.EndsWith("unsubscribe", StringComparison.Ordinal)) Unsubscribe(verb, kind, names);
        else Subscribe(verb, kind, names);
    }

    public void Push(Reply message) => push(message);

    public void Dispose()
    {
        if (Count == 0) return;
        lock (table.Lock)
        {
            foreach (var kind in Enum.GetValues<ChannelKind>())
                foreach (var name in _names[(int)kind].ToList()) Remove(kind, name);
        }
    }

    private void Subscribe(string verb, ChannelKind kind, List<string> names)
    {
        var (own, most) = (_names[(int)kind], SubscriberTable.MaxBytesOf(kind));
        var added = names.Distinct().Where(name => !own.Contains(name)).Sum(SubscriberTable.SizeOf);
        var refusal = names.Exists(static name => name.Length > SubscriberTable.MaxNameBytes) ? SubscriberTable.NameTooLong
            : _bytes[(int)kind] + added > most / ShareOfNode ? Reply.Error("ERR This connection has too many subscriptions.")
            : table.BytesOf(kind) + added > most ? Reply.Error("ERR This node has too many subscriptions.")
            : null;
        if (refusal is not null)
        {
            push(refusal);
            return;
        }

        _bytes[(int)kind] += added;
        foreach (var name in names)
        {
            if (own.Add(name)) table.Add(kind, name, this);
            Confirm(verb, kind, name);
        }
    }

    private void Unsubscribe(string verb, ChannelKind kind, List<string> names)
    {
        if (names.Count == 0) names = [.. _names[(int)kind]];
        if (names.Count == 0) Confirm(verb, kind, name: null);
        foreach (var name in names)
        {
            Remove(kind, name);
            Confirm(verb, kind, name);
        }
    }

    private void Remove(ChannelKind kind, string name)
    {
        var own = _names[(int)kind];
        if (!own.Remove(name)) return;
        if (own.Count < own.Capacity / 8) own.TrimExcess();
        _bytes[(int)kind] -= SubscriberTable.SizeOf(name);
        table.Remove(kind, name, this);
    }

    private void Confirm(string verb, ChannelKind kind, string? name) => push(Reply.Push(
        Reply.Bulk(verb),
        name is null ? Reply.Null : Reply.Bulk(Encoding.Latin1.GetBytes(name)),
        Reply.Integer(kind == ChannelKind.Shard ? ShardCount : ChannelCount + PatternCount)));
}
