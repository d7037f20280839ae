namespace OrleansKv.Client.Api.Objects;

/// <summary>The headers that are OrleansKv's own.</summary>
internal static class HeaderNames
{
    /// <summary>The opaque causal context that goes from a read to the write that replaces what was read.</summary>
    public const string Context = "X-Kv-Context";

    /// <summary>The name of an operation, under which it counts once however often it is sent.</summary>
    public const string IdempotencyKey = "Idempotency-Key";

    /// <summary>The client has just made the idempotency key, so the cluster need not look for an earlier attempt.</summary>
    public const string FirstAttempt = "X-Kv-First-Attempt";

    /// <summary>In a linearizable bucket: a number that rises with each write of the key.</summary>
    public const string Revision = "X-Kv-Revision";

    /// <summary>When the value begins to read as deleted; absent for one that lives for ever.</summary>
    public const string Expires = "X-Kv-Expires";

    /// <summary>
    /// When the coordinator read a value that expires, by its clock: with <see cref="Expires"/> it tells how long the value still lives.
    /// </summary>
    public const string ReadAt = "X-Kv-Read-At";

    /// <summary>When a value that expires was written, to the millisecond.</summary>
    public const string WrittenAt = "X-Kv-Written-At";

    /// <summary>The version of the ring that the coordinator goes by: a client that knows an older one is told so by it.</summary>
    public const string RingVersion = "X-Kv-Ring-Version";

    /// <summary>The node that this front door is part of, percent-encoded. Clients learn from it where to send a key.</summary>
    public const string Node = "X-Kv-Node";

    /// <summary>In the answer of a health check: the node's id in the ring. Clients check an advertised URL with it.</summary>
    public const string NodeId = "X-Kv-Node-Id";

    /// <summary>In a part of a <c>multipart/mixed</c> answer: the sibling's id.</summary>
    public const string Sibling = "X-Kv-Sibling";
}
