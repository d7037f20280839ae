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

    private bool HasRecent => Volatile.Read(ref _notedAt) is not long.MinValue and var latest && IsRecent(latest);

    public void Note(IEnumerable<ObjectKey> keys)
    {
        var now = time.GetTimestamp();
        foreach (var key in keys.Take(MaxNoted)) SlotOf(key) = new(key, now);
        Volatile.Write(ref _notedAt, now);
    }

    /// <summary>The index of the key to lock first; null unless two or more are contended.</summary>
    public int? FirstOf(IEnumerable<ObjectKey> keys)
    {
        if (!HasRecent) return null;
        var contended = keys.Index().Where(each => Contains(each.Item)).ToList();
        return contended.Count < 2 ? null : contended.MinBy(static each => KeyHash.Of(each.Item)).Index;
    }

    public bool ContainsAny(List<ObjectKey> keys) => HasRecent && keys.Exists(Contains);

    private bool Contains(ObjectKey key) => SlotOf(key) is { } noted && noted.Key == key && IsRecent(noted.At);

    private bool IsRecent(long at) => time.GetElapsedTime(at) < Remember;

    private ref Noted? SlotOf(ObjectKey key) => ref _slots[KeyHash.Of(key) % (ulong)_slots.Length];

    private sealed record Noted(ObjectKey Key, long At);
}
