namespace OrleansKv.Coordination.Transactions;

/// <summary>
/// The keys of transactions that have lately had to wait. Transactions that ask for several of those at once would each get some, and
/// abort each other. So they take the lowest one first, and queue at its proposer. It is only a hint. Safe on any thread.
/// </summary>
internal sealed class ContendedKeys(TimeProvider time)
{
    /// <summary>A transaction with more keys would displace all others.</summary>
    private const int MaxNoted = 16;

    private static readonly TimeSpan Remember = TimeSpan.FromSeconds(5);

    private readonly Noted?[] _slots = new Noted?[1_024];
    private long _notedAt = long.MinValue;

    public void Note(IEnumerable<ObjectKey> keys)
    {
        var now = time.GetTimestamp();
        foreach (var key in keys.Take(MaxNoted)) SlotOf(key) = new(key, now);
        Volatile.Write(ref _notedAt, now);
    }

    /// <summary>The index of the key to lock first; null unless two or more are contended.</summary>
    public int? FirstOf(IEnumerable<ObjectKey> keys)
    {
        if (Volatile.Read(ref _notedAt) is var latest && (latest == long.MinValue || !IsRecent(latest))) return null;
        var contended = keys.Index().Where(each => SlotOf(each.Item) is { } noted && noted.Key == each.Item && IsRecent(noted.At)).ToList();
        return contended.Count < 2 ? null : contended.MinBy(static each => KeyHash.Of(each.Item)).Index;
    }

    private bool IsRecent(long at) => time.GetElapsedTime(at) < Remember;

    private ref Noted? SlotOf(ObjectKey key) => ref _slots[KeyHash.Of(key) % (ulong)_slots.Length];

    private sealed record Noted(ObjectKey Key, long At);
}
