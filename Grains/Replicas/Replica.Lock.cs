namespace OrleansKv.Replicas;

/// <summary>Takes a client's write through the mint lock where it needs that.</summary>
internal sealed partial class Replica
{
    /// <summary>Null for a replica without rivals.</summary>
    public IMintLock? MintLock { get; init; }

    /// <summary>
    /// Writes in a turn of this replica. It may be called on any thread. Where the store allows it, <paramref name="early"/> gets the
    /// version before it is durable.
    /// </summary>
    public Task<WriteReply> MintAsync(WriteCommand command, bool isOperation, TaskCompletionSource<WriteReply>? early) =>
        MintLock is not null && IMintLock.IsFor(command, isOperation)
            ? MintLockedAsync(command, early)
            : MintNowAsync(command, isOperation, early);

    private Task<WriteReply> MintLockedAsync(WriteCommand command, TaskCompletionSource<WriteReply>? early) =>
        MintLock!.MintAsync(command, informed => MintNowAsync(informed, isOperation: false, early));
}
