namespace OrleansKv.Providers.Streams;

/// <summary>The entries of a queue that were used last, up to a size. For one caller at a time.</summary>
internal sealed class EntryCache(long maxBytes)
{
    /// <summary>What an entry or a send takes on the heap beside its stored bytes.</summary>
    private const int ObjectBytes = 160;

    private readonly Dictionary<long, LinkedListNode<QueueEntry>> _byNumber = [];
    private readonly LinkedList<QueueEntry> _byUse = new();
    private long _bytes;

    public QueueEntry? Find(long number)
    {
        if (!_byNumber.TryGetValue(number, out var node)) return null;
        _byUse.Remove(node);
        _byUse.AddLast(node);
        return node.Value;
    }

    public void Add(QueueEntry entry)
    {
        if (Find(entry.Number) is not null) return;
        _byNumber[entry.Number] = _byUse.AddLast(entry);
        for (_bytes += BytesOf(entry); _bytes > maxBytes; _byUse.RemoveFirst())
        {
            _bytes -= BytesOf(_byUse.First!.Value);
            _byNumber.Remove(_byUse.First.Value.Number);
        }
    }

    private static long BytesOf(QueueEntry entry) => entry.Bytes + (ObjectBytes * (2L + entry.Sends.Length));
}
