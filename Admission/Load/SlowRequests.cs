using OrleansKv.Admission.Queue;
using OrleansKv.Traffic;

namespace OrleansKv.Admission.Load;

/// <summary>
/// The latest slow requests of a process. A request carries no trace through the node, which would slow all of them. Instead coordinators
/// note each long wait under its key, and a slow request looks there when it ends. Safe on any thread.
/// </summary>
internal sealed class SlowRequests(TimeProvider time)
{
    public const int Capacity = 128;

    public static readonly TimeSpan Threshold = TimeSpan.FromMilliseconds(100);

    /// <summary>A shorter wait explains no slow request.</summary>
    public static readonly TimeSpan LongWait = TimeSpan.FromMilliseconds(25);

    private const int Slots = 1_024, MaxKeyLength = 1_024;

    private readonly Queue<SlowRequest> _latest = new();
    private readonly Wait?[] _locks = new Wait?[Slots], _replicas = new Wait?[Slots];
    private long _count;

    /// <summary>Notes that a request has waited since a timestamp for a transaction that held the key.</summary>
    public void NoteLock(ObjectKey key, long since) => Note(_locks, key, since, null, null);

    /// <summary>Notes that a request has waited since a timestamp for a node, whose disk has this latency at present.</summary>
    public void NoteReplica(ObjectKey key, long since, string node, TimeSpan? disk) => Note(_replicas, key, since, node, disk);

    public void Add(Ticket ticket, string operation, ObjectKey? key)
    {
        var total = ticket.EndedAt - ticket.ArrivedAt;
        var (locked, replica) = (Find(_locks, key, total), Find(_replicas, key, total));
        var slow = new SlowRequest(
            0, time.GetUtcNow() - total, ticket.Control.Bounds.Node, ticket.Who.Key, ticket.Who.Address, operation, ticket.Flow.Bucket,
            key?.Key is { Length: > 0 } name ? name[..Math.Min(name.Length, MaxKeyLength)] : null, Milliseconds(total),
            Milliseconds(ticket.AdmittedAt - ticket.ArrivedAt), Milliseconds(locked?.Length), replica?.Node,
            Milliseconds(replica?.Length), Milliseconds(replica?.Disk > replica?.Length ? replica!.Length : replica?.Disk));
        lock (_latest)
        {
            if (_latest.Count == Capacity) _latest.Dequeue();
            _latest.Enqueue(slow with { Id = _count++ });
        }
    }

    /// <summary>The newest first.</summary>
    public ImmutableArray<SlowRequest> Latest()
    {
        lock (_latest) return [.. _latest.Reverse()];
    }

    public void Clear()
    {
        lock (_latest) _latest.Clear();
    }

    private static double Milliseconds(TimeSpan? span) => Math.Round(span?.TotalMilliseconds ?? 0, 1);

    private static ref Wait? SlotOf(Wait?[] waits, ObjectKey key) => ref waits[(uint)key.GetHashCode() % Slots];

    private void Note(Wait?[] waits, ObjectKey key, long since, string? node, TimeSpan? disk)
    {
        if (time.GetElapsedTime(since) is var length && length >= LongWait) SlotOf(waits, key) = new(key, since, length, node, disk);
    }

    /// <summary>A wait for the key that began during the request.</summary>
    private Wait? Find(Wait?[] waits, ObjectKey? key, TimeSpan within) =>
        key is { } known && SlotOf(waits, known) is { } wait && wait.Key == known && time.GetElapsedTime(wait.Since) <= within + LongWait
            ? wait
            : null;

    private sealed record Wait(ObjectKey Key, long Since, TimeSpan Length, string? Node, TimeSpan? Disk);
}
