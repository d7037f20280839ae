using OrleansKv.Coordination;

namespace OrleansKv.Client;

/// <summary>What a bucket promises its readers: <c>bucket with { Consistency = KvConsistency.Strong }</c>.</summary>
public static class KvConsistency
{
    /// <summary>A read may miss a recent write while nodes fail.</summary>
    public const Consistency Eventual = Consistency.Eventual;

    /// <summary>A read sees all writes acknowledged before it, or fails.</summary>
    public const Consistency Strong = Consistency.Strong;
}
