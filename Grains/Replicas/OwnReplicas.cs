using System.Collections.Concurrent;

namespace OrleansKv.Replicas;

/// <summary>The replicas that have been activated on this node: its coordinators read from them without a message.</summary>
internal sealed class OwnReplicas
{
    private readonly ConcurrentDictionary<int, Replica> _byRange = new();

    internal IEnumerable<int> Ranges => _byRange.Keys.Order();

    /// <summary>Notes a replica's activation; of two, the later one counts.</summary>
    internal void Add(int range, Replica replica) => _byRange[range] = replica;

    /// <summary>The replica of a range; null where it is not active yet.</summary>
    internal Replica? Find(int range) => _byRange.TryGetValue(range, out var replica) ? replica : null;

    /// <summary>The digest of what this node's replica holds of a key; null where there is none, or that takes more than a look.</summary>
    internal uint? FindDigest(int range, ObjectKey key) => Find(range)?.Reads.FindDigest(key);
}
