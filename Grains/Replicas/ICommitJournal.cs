namespace OrleansKv.Replicas;

internal enum CommitCause
{
    Write,

    /// <summary>A copy that anti-entropy has brought.</summary>
    Exchange,

    /// <summary>The key is reaped or handed over. Its state in the cluster stays the same.</summary>
    Removal,

    /// <summary>A value has expired. Nothing is written.</summary>
    Expiry,
}

/// <summary>
/// Numbers the commits of a node. Unlike an <see cref="ICommitObserver"/>, it hears of a commit before the store does, so that the
/// number becomes durable with it.
/// </summary>
internal interface ICommitJournal
{
    bool Follows(string bucket);

    /// <summary>Null if the commit gets no number. <paramref name="held"/> is the durable set that it replaces, if that is known.</summary>
    /// <exception cref="IOException">Too many numbers wait for the store.</exception>
    INumberedCommit? Begin(int range, ObjectKey key, VersionSet? held, VersionSet set, CommitCause cause);
}

/// <summary>The node's history for backups, and its cuts. Like a journal, it hears of a commit before the store does.</summary>
internal interface ICommitHistory
{
    bool IsKept { get; }

    /// <summary>True while a cut needs the states that commits replace.</summary>
    bool HasCut { get; }

    /// <summary>Completes when no present cut holds the node's votes.</summary>
    Task Released { get; }

    /// <inheritdoc cref="ICommitJournal.Begin"/>
    INumberedCommit? Begin(int range, ObjectKey key, VersionSet? held, VersionSet set, CommitCause cause);
}

internal interface INumberedCommit
{
    /// <summary>Lets readers see the number.</summary>
    void End(bool isStored);
}
