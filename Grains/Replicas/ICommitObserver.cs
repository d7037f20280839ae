namespace OrleansKv.Replicas;

/// <summary>A version set that is durable in a replica.</summary>
/// <param name="Range">The replica's key range.</param>
/// <param name="Key">The key.</param>
/// <param name="Set">All that the replica now holds of the key. It is empty after a removal.</param>
/// <param name="Digest">The digest of the new record; null if the store held this set already.</param>
/// <param name="StandIn">The nodes for which the replica keeps the write, if any.</param>
internal readonly record struct Commit(int Range, ObjectKey Key, VersionSet Set, uint? Digest, StandIn? StandIn);

/// <summary>Follows a replica. It is called in the replica's turns, before the write is acknowledged, and must not throw.</summary>
internal interface ICommitObserver
{
    /// <summary>The commits of one key come in the order in which the store took them.</summary>
    void OnCommitted(in Commit commit);

    /// <summary>Anti-entropy has brought a set that the store is about to get. No read can have seen it yet.</summary>
    void OnCopying(ObjectKey key, VersionSet set)
    {
    }

    /// <summary>A write has failed, but the store may hold it.</summary>
    void OnOutcomeUnknown()
    {
    }

    /// <summary>A read has found the key's record damaged.</summary>
    void OnDamaged(ObjectKey key)
    {
    }
}
