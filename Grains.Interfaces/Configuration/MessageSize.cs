namespace OrleansKv.Configuration;

/// <summary>How large a message may be between nodes, and between a client and a node.</summary>
internal static class MessageSize
{
    /// <summary>
    /// For <c>MaxMessageBodySize</c> of silos and clients, whose default is 100 MiB. A conditional write of the largest value that can be allowed brings the key's siblings with it, and Orleans
    /// closes the connection between two nodes over a message that is too large.
    /// </summary>
    public const int Most = 256 * 1024 * 1024;
}
