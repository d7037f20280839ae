namespace OrleansKv.Silo.Data.Import;

/// <summary>What became of a key that was imported.</summary>
internal enum ImportOutcome
{
    /// <summary>It was written, and the cluster has acknowledged it.</summary>
    Written,

    /// <summary>The cluster had the same already.</summary>
    Unchanged,

    /// <summary>It had another value, which was to stay.</summary>
    Kept,

    /// <summary>It had expired before it could be written.</summary>
    Expired,

    /// <summary>It was no key but the properties of a bucket, and they were changed.</summary>
    Configured,
}
