namespace OrleansKv.Storage;

/// <summary>
/// A write or a sync of the store has failed, so nobody knows what is durable: the store takes no more writes until it is
/// opened again, which finds out. Whether the write that got this exception is durable is unknown.
/// </summary>
public sealed class StoreFailedException(string message, Exception? innerException = null) : IOException(message, innerException);

/// <summary>
/// The database could not be reached, or did not do what was asked, within the time allowed. Whether a write that got this
/// is durable is unknown; reads show what the database holds. A later try may succeed.
/// </summary>
public sealed class StoreUnavailableException(string message, Exception? innerException = null) : IOException(message, innerException);

/// <summary>More bytes wait for the disk than the store lets wait. Nothing was written; a later try may succeed.</summary>
public sealed class StoreOverloadedException(string message) : IOException(message);

/// <summary>A store cannot be opened as it is. The message says what to do; nothing was changed.</summary>
public sealed class StoreUnusableException(string message, Exception? innerException = null) : IOException(message, innerException);

/// <summary>
/// What the store holds of a key is damaged or cannot be read, so it is not served. The store has begun a new epoch
/// already: a replica that counts its copy as missing may go on, minting included.
/// </summary>
public sealed class RecordDamagedException(string message, Exception? innerException = null) : IOException(message, innerException)
{
    /// <summary>The digest of the version set that the record had; null if the store does not know it.</summary>
    internal uint? Digest { get; init; }
}

/// <summary>The range may hold versions that the cluster has reaped. Nothing was read or written; a later try may succeed.</summary>
internal sealed class RangeWithheldException() : IOException("The node's store is old, and its reaped values are not removed yet.");
